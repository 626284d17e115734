package lower

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// annotationGrants says what a policy was compiled from, so that plans, rollbacks
// and deletions can list access without the Dependencies.
const annotationGrants = "writ.dev/access"

// grant is one declaration that a policy was compiled from. Target is spelled as in a plan.
type grant struct {
	Namespace string `json:"namespace"`
	Consumer  string `json:"consumer"`
	Target    string `json:"target"`
}

// ListConnections returns what a generated policy allows, and nothing for another
// object. The policy's own selector and ports decide, since Kubernetes enforces them
// whatever has become of the Service. s has the workloads of outlook, and Services.
func ListConnections(s access.State, outlook *access.Outlook, o object.Object) (all []access.Connection) {
	var grants []grant
	if IsPolicy(o) {
		_ = json.Unmarshal([]byte(o.Meta().Annotations[annotationGrants]), &grants) // if it is damaged, the plan lists its access as new
	}
	// An egress policy has a grant for each port, and an Offer's one for each consumer.
	for len(grants) > 0 {
		base := access.Connection{Namespace: grants[0].Namespace, Consumer: grants[0].Consumer, Source: o.Key(), Admitted: strings.HasPrefix(o.Name(), offerPolicy)}
		var to access.Destination
		var declared []api.PortName
		for ; len(grants) > 0 && grants[0].Namespace == base.Namespace && grants[0].Consumer == base.Consumer; grants = grants[1:] {
			declared = append(declared, parseTarget(grants[0].Target, &to)...)
		}
		if to.Key.Name != "" {
			rebuildService(&to, o, access.Find[corev1.Service](s, to.Key), declared, outlook)
		}
		all = append(all, outlook.Connect(base, declared, to)...)
	}
	return dropOtherNumbers(all, o)
}

// dropOtherNumbers removes the backends on which a named port has a number that a policy lacks.
func dropOtherNumbers(connections []access.Connection, policy object.Object) []access.Connection {
	_, _, ports := readRule(policy)
	if followsService(ports) {
		return connections
	}
	return slices.DeleteFunc(connections, func(c access.Connection) bool {
		mayBeOpen := func(p port) bool {
			return p.Port == nil || p.Port.IntVal == c.TargetPort
		}
		return c.TargetPort != 0 && !slices.ContainsFunc(ports, mayBeOpen)
	})
}

// ListAdmittedNamespaces returns the namespaces whose pods a generated policy admits by name.
func ListAdmittedNamespaces(o object.Object) (namespaces []string) {
	p, err := api.Decode[networkingv1.NetworkPolicy](o)
	if err != nil || !api.NetworkPolicy.Is(o) {
		return nil
	}

	for _, rule := range p.Spec.Ingress {
		for _, from := range rule.From {
			if from.NamespaceSelector != nil {
				namespaces = append(namespaces, from.NamespaceSelector.MatchLabels[corev1.LabelMetadataName])
			}
		}
	}
	return namespaces
}

// parseTarget adds a grant's target to a destination, and returns the port of a Service.
func parseTarget(target string, to *access.Destination) []api.PortName {
	target, isUDP := strings.CutSuffix(target, "/UDP")
	address, port, _ := strings.Cut(target, ":")
	namespace, name, hasSlash := strings.Cut(address, "/")
	_, err := netip.ParsePrefix(address)
	switch service, isAlias := access.ParseServiceHost(address); {
	case isAlias:
		to.Key = service
	case hasSlash && err != nil:
		to.Key = api.Service.Key(namespace, name)
	default:
		t := api.ExternalTarget{Host: address}
		if hasSlash {
			t = api.ExternalTarget{CIDR: address}
		}
		if number := intstr.Parse(port).IntVal; number != 0 {
			t.Ports = []int32{number}
		}
		if isUDP {
			t.Protocol = "UDP"
		}
		to.External = append(to.External, t)
		return nil
	}
	if port == "" {
		return nil
	}
	return []api.PortName{api.PortName(port)}
}

// readRule returns the pods and the ports that a generated NetworkPolicy opens.
func readRule(o object.Object) (namespace string, pods map[string]string, ports []port) {
	p, err := api.Decode[networkingv1.NetworkPolicy](o)
	switch {
	case err != nil || !api.NetworkPolicy.Is(o) || o.Meta().Annotations[annotationGrants] == "":
	case len(p.Spec.Egress) == 0 && len(p.Spec.Ingress) > 0:
		return p.Namespace, p.Spec.PodSelector.MatchLabels, p.Spec.Ingress[0].Ports
	case len(p.Spec.Egress) > 0 && len(p.Spec.Egress[0].To) > 0:
		if to := p.Spec.Egress[0].To[0]; to.PodSelector != nil && to.NamespaceSelector != nil {
			return to.NamespaceSelector.MatchLabels[corev1.LabelMetadataName], to.PodSelector.MatchLabels, p.Spec.Egress[0].Ports
		}
	}
	return "", nil, nil
}

// FindBackendNamespace returns the namespace of the pods that a generated policy opens, or "".
func FindBackendNamespace(policy object.Object) string {
	namespace, _, _ := readRule(policy)
	return namespace
}

// rebuildService gives a destination the Service that a policy was compiled from.
// known is its present version, or nil, and only supplies the names of the ports.
func rebuildService(to *access.Destination, policy object.Object, known *corev1.Service, declared []api.PortName, outlook *access.Outlook) {
	namespace, pods, targets := readRule(policy)
	if len(pods) == 0 {
		return
	}
	to.Service = &corev1.Service{Namespace: namespace, Name: to.Key.Name, Spec: corev1.ServiceSpec{Selector: pods}}
	if known != nil && followsService(targets) {
		to.Ports = access.SelectPorts(known, declared)
		return
	}

	for _, t := range targets {
		if t.Protocol == nil || t.EndPort != nil {
			continue
		}
		if t.Port == nil {
			to.Ports = append(to.Ports, corev1.ServicePort{Protocol: *t.Protocol})
			continue
		}
		p := corev1.ServicePort{TargetPort: *t.Port, Protocol: *t.Protocol}
		if len(declared) == 1 {
			p.Name = string(declared[0])
		}
		if known != nil {
			for _, candidate := range slices.Backward(access.SelectPorts(known, declared)) {
				if leadsTo(outlook, to.Service, candidate, t) {
					p = candidate
				}
			}
		}
		if !slices.Contains(to.Ports, p) {
			to.Ports = append(to.Ports, p)
		}
	}
}

// leadsTo reports whether a port of a Service has a policy's port as its target on any backend.
func leadsTo(outlook *access.Outlook, service *corev1.Service, p corev1.ServicePort, target port) bool {
	own := listTargetPorts([]corev1.ServicePort{p})[0]
	if *own.Protocol != *target.Protocol || *own.Port == *target.Port {
		return *own.Protocol == *target.Protocol
	}

	endpoints := outlook.ListEndpoints(service, []corev1.ServicePort{p})
	return slices.ContainsFunc(endpoints, func(c access.Connection) bool { return c.TargetPort == target.Port.IntVal })
}

// IsPolicy reports whether o is a generated policy.
func IsPolicy(o object.Object) bool {
	return !o.IsZero() && (api.NetworkPolicy.Is(o) || CiliumPolicyKind.Is(o)) && o.Meta().Labels[labelRelease] != ""
}

// IsDefaultPolicy reports whether o is the policy that isolates the pods of a workload.
func IsDefaultPolicy(o object.Object) bool {
	return IsPolicy(o) && strings.HasPrefix(o.Name(), defaultPolicy)
}

func listGrants(s access.State, d *api.Dependency) (grants []grant) {
	var targets []string
	for _, e := range access.ExternalTargets(s, d) {
		targets = append(targets, e.Destinations()...)
	}
	if t := d.TargetService(); len(targets) == 0 && t != nil {
		service := cmp.Or(t.Namespace, d.Namespace) + "/" + t.Name
		for _, port := range t.Ports {
			targets = append(targets, service+":"+string(port))
		}
		if len(t.Ports) == 0 {
			targets = []string{service}
		}
	}
	for _, target := range targets {
		grants = append(grants, grant{d.Namespace, d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name, target})
	}
	return grants
}

// LabelUnenforced marks a workload that has no policies, and lists its Dependencies on other
// releases in an annotation instead. The plans of those releases then know that it calls them.
const LabelUnenforced = "writ.dev/workload-dependencies"

// UnenforcedKinds can have LabelUnenforced. A Job cannot, since a change would run it again.
var UnenforcedKinds = []api.Kind{api.Deployment, api.StatefulSet, api.DaemonSet, api.CronJob}

func markUnenforced(c *compiler) {
	grants := map[object.Key][]grant{}
	for _, d := range access.ListDependencies(c.state, "") {
		if service := access.FindDestination(c.state, d).Key; service.Name != "" && !c.has(service) {
			grants[access.ConsumerKey(d)] = append(grants[access.ConsumerKey(d)], listGrants(c.state, d)...)
		}
	}

	for _, kind := range UnenforcedKinds {
		for o := range c.state.List(kind.Group, kind.Kind, "") {
			if len(grants[o.Key()]) == 0 {
				continue
			}

			text, _ := json.Marshal(grants[o.Key()]) // strings always encode
			c.edit(o.Key(), func(tree map[string]any) {
				descend(tree, "metadata.labels")[LabelUnenforced] = "unenforced"
				descend(tree, "metadata.annotations")[annotationGrants] = string(text)
			})
		}
	}
}

func readUnenforced(workload object.Object) (grants []grant) {
	if !workload.IsZero() && workload.Meta().Labels[LabelUnenforced] != "" {
		_ = json.Unmarshal([]byte(workload.Meta().Annotations[annotationGrants]), &grants) // a damaged one declares nothing
	}
	return grants
}

// ListUnenforced returns the connections that a workload with LabelUnenforced declares.
func ListUnenforced(s access.State, outlook *access.Outlook, workload object.Object) (all []access.Connection) {
	for _, g := range readUnenforced(workload) {
		var to access.Destination
		declared := parseTarget(g.Target, &to)
		to.Service = access.Find[corev1.Service](s, to.Key)
		if to.Service != nil {
			to.Ports = access.SelectPorts(to.Service, declared)
		}

		base := access.Connection{Namespace: workload.Namespace(), Consumer: workload.Kind() + "/" + workload.Name(), Source: workload.Key()}
		all = append(all, outlook.Connect(base, declared, to)...)
	}
	return all
}
