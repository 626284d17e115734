package render

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"
)

// The values of Kubernetes.Dependencies and Kubernetes.Hosts.
const (
	DependenciesEnforce   = "enforce"
	DependenciesProvision = "provision"
	DependenciesSkip      = "skip"

	HostsCilium     = "cilium"
	HostsAnyAddress = "any-address"
)

// Kubernetes is the kubernetes section of writ.yaml. It says how Dependencies
// compile to Kubernetes objects, and has no effect on Writ's cluster.
type Kubernetes struct {
	// Dependencies is enforce, provision (all but the policies) or skip. Empty
	// means skip, with a warning.
	Dependencies string
	// Hosts says how an external host name is enforced: cilium or any-address.
	Hosts string
	// ClusterCIDRs are left out of every external range.
	ClusterCIDRs []netip.Prefix
	// DNS is the "namespace/name" of the cluster's DNS Service.
	DNS string
	// Services describes Services outside the documents, by "namespace/name".
	Services map[string]ForeignService
	// Callers are the sources outside the documents that may connect, by a name of the user's choice.
	Callers map[string]Caller `json:",omitempty"`
	// Prometheus is nil if Monitors are left out.
	Prometheus *Prometheus
	// Gateway serves the option ingress of the library's apps. If it is zero, they get Ingresses.
	Gateway Gateway `json:",omitzero"`
	// Facts states what a plan cannot find out about the cluster.
	Facts Facts `json:",omitzero"`
}

// ForeignService says where a Service leads: to pods, to addresses, or to both.
type ForeignService struct {
	Selector map[string]string
	CIDRs    []netip.Prefix
	Ports    []ForeignPort
}

// ForeignPort maps a Service port to its target. Each is a number or a name.
type ForeignPort struct {
	Port, Target, Protocol string
}

// Override returns the settings with those of an environment on top. Either may be nil.
func (k *Kubernetes) Override(over *Kubernetes) *Kubernetes {
	if k == nil || over == nil {
		return cmp.Or(over, k)
	}
	merged := *over
	merged.Dependencies, merged.Hosts, merged.DNS = cmp.Or(over.Dependencies, k.Dependencies), cmp.Or(over.Hosts, k.Hosts), cmp.Or(over.DNS, k.DNS)
	merged.Prometheus = cmp.Or(over.Prometheus, k.Prometheus)
	merged.Gateway = cmp.Or(over.Gateway, k.Gateway)
	merged.Facts = k.Facts.override(over.Facts)
	if over.ClusterCIDRs == nil {
		merged.ClusterCIDRs = k.ClusterCIDRs
	}
	merged.Services = map[string]ForeignService{}
	maps.Copy(merged.Services, k.Services)
	maps.Copy(merged.Services, over.Services)
	merged.Callers = map[string]Caller{}
	maps.Copy(merged.Callers, k.Callers)
	maps.Copy(merged.Callers, over.Callers)
	return &merged
}

func (r *projectReader) readKubernetes(n *yaml.Node, at string) *Kubernetes {
	k := &Kubernetes{Services: map[string]ForeignService{}}
	r.fields(n, at, []string{"dependencies", "hosts", "clusterCIDRs", "dns", "services", "callers", "prometheus", "gateway", "facts"}, func(key string, v *yaml.Node) {
		switch at := at + "." + key; key {
		case "dependencies":
			k.Dependencies = r.readChoice(v, at, DependenciesEnforce, DependenciesProvision, DependenciesSkip)
		case "hosts":
			k.Hosts = r.readChoice(v, at, HostsCilium, HostsAnyAddress)
		case "clusterCIDRs":
			k.ClusterCIDRs = r.readCIDRs(v, at)
		case "dns":
			k.DNS = r.text(v, at)
			r.checkServiceName(k.DNS, v, at)
		case "callers":
			k.Callers = r.readCallers(v, at)
		case "prometheus":
			k.Prometheus = r.readPrometheus(v, at)
		case "gateway":
			k.Gateway = r.readGateway(v, at)
		case "facts":
			k.Facts = r.readFacts(v, at)
		case "services":
			r.fields(v, at, nil, func(name string, v *yaml.Node) {
				r.checkServiceName(name, v, at+"."+name)
				k.Services[name] = r.readForeignService(v, at+"."+name)
			})
		}
	})
	return k
}

func (r *projectReader) readLabels(n *yaml.Node, at, hint string) map[string]string {
	labels := map[string]string{}
	r.fields(n, at, nil, func(name string, v *yaml.Node) {
		labels[name] = r.text(v, at+"."+name)
		if problems := append(content.IsLabelKey(name), content.IsLabelValue(labels[name])...); len(problems) > 0 {
			r.fail(nodePos(v), at+"."+name, "is not a valid label: "+problems[0], hint)
		}
	})
	return labels
}

func isPort(s string) bool {
	number, err := strconv.ParseUint(s, 10, 16)
	return err == nil && number > 0 || len(validation.IsValidPortName(s)) == 0
}

func (r *projectReader) readChoice(n *yaml.Node, at string, choices ...string) string {
	s := r.readNonEmpty(n, at)
	if s != "" && !slices.Contains(choices, s) {
		r.fail(nodePos(n), at, fmt.Sprintf("unknown value %q", s), "use one of: "+strings.Join(choices, ", "))
	}
	return s
}

func (r *projectReader) checkServiceName(s string, n *yaml.Node, at string) {
	if namespace, name, _ := strings.Cut(s, "/"); !projectName.MatchString(namespace) || !projectName.MatchString(name) {
		r.fail(nodePos(n), at, fmt.Sprintf("%q does not name a Service", s), "write NAMESPACE/NAME")
	}
}

func (r *projectReader) readCIDRs(n *yaml.Node, at string) []netip.Prefix {
	list := []netip.Prefix{}
	for i, item := range r.items(n, at) {
		prefix, err := netip.ParsePrefix(resolved(item).Value)
		if err != nil || prefix != prefix.Masked() {
			r.fail(nodePos(item), fmt.Sprintf("%s[%d]", at, i), "must be a CIDR without host bits", "write a range such as 192.0.2.0/24, or 192.0.2.7/32 for one address")
		}
		list = append(list, prefix)
	}
	return list
}

func (r *projectReader) readForeignService(n *yaml.Node, at string) ForeignService {
	s, before := ForeignService{Selector: map[string]string{}}, len(r.errs)
	r.fields(n, at, []string{"selector", "cidrs", "ports"}, func(key string, v *yaml.Node) {
		switch at := at + "." + key; key {
		case "selector":
			s.Selector = r.readLabels(v, at, "copy the Service's spec.selector")
		case "cidrs":
			s.CIDRs = r.readCIDRs(v, at)
		case "ports":
			for i, item := range r.items(v, at) {
				s.Ports = append(s.Ports, r.readForeignPort(item, fmt.Sprintf("%s[%d]", at, i)))
			}
		}
	})
	if len(r.errs) == before && (len(s.Selector)+len(s.CIDRs) == 0 || len(s.Ports) == 0) {
		r.fail(nodePos(n), at, "needs ports, and a selector or cidrs", `write {selector: {app: db}, ports: ["5432"]}`)
	}
	return s
}

func (r *projectReader) readForeignPort(n *yaml.Node, at string) ForeignPort {
	ports, protocol, _ := strings.Cut(resolved(n).Value, "/")
	port, target, _ := strings.Cut(ports, ":")
	p := ForeignPort{port, cmp.Or(target, port), cmp.Or(protocol, "TCP")}
	if !isPort(p.Port) || !isPort(p.Target) || !slices.Contains([]string{"TCP", "UDP", "SCTP"}, p.Protocol) {
		r.fail(nodePos(n), at, "must have the form PORT[:TARGET][/PROTOCOL]", `write "5432", "80:http" or "53:5353/UDP"`)
	}
	return p
}
