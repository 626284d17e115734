package lower

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

var apiService = api.Service.Key(api.APIServiceNamespace, api.APIServiceName)

// edge is a Dependency that gives access.
type edge struct {
	*api.Dependency
	access.Destination
}

// edgeResolver decides what each Dependency leads to.
type edgeResolver struct {
	*compiler
	services *serviceLoader
	edges    []edge
	// closed are the Dependencies that give no access for now, or are not resolved.
	closed []*api.Dependency
	// unresolved are those that need a cluster, which a prediction lacks.
	unresolved []*api.Dependency
}

func (r *edgeResolver) resolveEdges() {
	for o := range r.state.List(api.Group, api.DependencyKind.Kind, "") {
		d, err := api.Decode[api.Dependency](o)
		if err != nil {
			r.reject(o.Key(), "", "%v", err)
		} else if r.Settings.IsEnforced() || isBound(d) {
			r.resolveEdge(o, d)
		}
	}
}

// resolveBoundEdges resolves only what changes pods, in a release that skips Dependencies.
func (r *edgeResolver) resolveBoundEdges() {
	for o := range r.state.List(api.Group, api.DependencyKind.Kind, "") {
		switch d, _ := api.Decode[api.Dependency](o); {
		case d == nil:
		case d.Spec.Target.Class != "" && d.Spec.HasVariables():
			r.report(o.Key(), api.Problem{
				Code: codeCompile, Path: ".spec.env", Message: "its variables need an instance of " + d.Spec.Target.Class + ", but Dependencies are skipped",
				Hint: "remove kubernetes.dependencies from " + render.ProjectFile + ", or give the environment a provider",
			})
		case d.Spec.Target.Class == "" && isBound(d):
			r.resolveEdge(o, d)
		}
	}
}

func (r *edgeResolver) resolveEdge(o object.Object, d *api.Dependency) {
	k := o.Key()
	if !r.has(access.ConsumerKey(d)) {
		r.reject(k, "move the Dependency to its consumer's release", "its consumer %s is not among the documents", access.NameConsumer(d))
		return
	}
	// The second lookup is for the Service that an ExternalName stands for.
	for range 2 {
		if d.TargetService() == nil || d.Spec.Target.Provisions() {
			break
		}
		service := access.FindDestination(r.state, d).Key
		if r.services.needsCluster(service) {
			r.unresolved = append(r.unresolved, d)
			r.closed = append(r.closed, d)
			return
		}
		if !r.services.loadService(k, service) {
			return
		}
	}
	if problems := access.Check(r.state, o); len(problems) > 0 {
		r.reportClassProblems(k, problems)
		return
	}
	// Nothing records the choice, so a second candidate could move the consumer to other data.
	if d.Spec.Target.Instance == api.InstanceAny && len(access.ListCandidates(r.state, d)) != 1 {
		r.reject(k, "narrow it with where, or name the Offer", "on Kubernetes, instance: any must match exactly one Offer among the documents")
		return
	}
	d, refusal := access.Decide(r.state, d)
	if refusal != nil {
		r.reject(k, refusal.Hint, "%s", refusal.Message)
		return
	}
	for _, service := range access.ListForeignServices(r.state, d) {
		if offer := access.FindOffer(r.state, service.Namespace, service.Name); offer != nil && offer.Spec.Approval == api.ApprovalManual && !slices.Contains(listApproved(offer), access.NameConsumer(d)) {
			r.warn("%s stays closed until Offer %s/%s lists %s in the annotation %s; then apply again", k, offer.Namespace, offer.Name, access.NameConsumer(d), annotationApproved)
			r.closed = append(r.closed, d)
			return
		}
	}
	e := edge{d, access.FindDestination(r.state, d)}
	if d.TargetService() != nil && e.Service == nil {
		r.warn("%s stays closed, because %s does not exist; apply again when it does", k, e.Key)
		r.closed = append(r.closed, d)
		return
	}
	r.edges = append(r.edges, e)
}

// declaresResolver reports whether a workload has a Dependency on any port 53.
func (r *edgeResolver) declaresResolver(w workload) bool {
	isExternal := func(t api.ExternalTarget) bool { return t.AllPorts || slices.Contains(t.Ports, dnsPort) }
	isService := func(p corev1.ServicePort) bool { return p.Port == dnsPort }
	isUnresolved := func(d *api.Dependency) bool { return access.ConsumerKey(d) == w.key }

	return slices.ContainsFunc(r.unresolved, isUnresolved) || slices.ContainsFunc(r.edges, func(e edge) bool {
		return access.ConsumerKey(e.Dependency) == w.key && (slices.ContainsFunc(e.External, isExternal) || slices.ContainsFunc(e.Ports, isService))
	})
}

func listApproved(offer *api.Offer) []string {
	return strings.Fields(strings.ReplaceAll(offer.Annotations[annotationApproved], ",", " "))
}

// serviceLoader finds the Services that the documents lack.
type serviceLoader struct {
	*compiler
	// described has the Services of the settings and of operators, by "namespace/name".
	described map[string]render.ForeignService
}

// describeOperators describes the Services that operators will create, unless the settings do.
func (l *serviceLoader) describeOperators() {
	l.described = map[string]render.ForeignService{}
	for _, d := range access.ListDependencies(l.state, "") {
		target := d.Spec.Target.Service
		if d.Spec.Binding == nil || d.Spec.Binding.Operator == nil || target == nil || len(target.Ports) != 1 {
			continue
		}

		instance := d.Spec.Binding.Operator
		port := render.ForeignPort{Port: string(target.Ports[0]), Target: fmt.Sprint(instance.TargetPort), Protocol: "TCP"}
		l.described[d.Namespace+"/"+target.Name] = render.ForeignService{Selector: instance.Selector, Ports: []render.ForeignPort{port}}
	}

	maps.Copy(l.described, l.Settings.Services)
}

// mayHaveOffer reports whether the Service of a Dependency may belong to another release.
func (l *serviceLoader) mayHaveOffer(d *api.Dependency, service object.Key) bool {
	described, _ := l.findDescription(service)
	isOfOperator := d.Spec.Binding != nil && d.Spec.Binding.Operator != nil
	return service.Name != "" && !l.has(service) && service != apiService && len(described.CIDRs) == 0 && !isOfOperator
}

// needsCluster reports whether a prediction must do without a Service.
func (l *serviceLoader) needsCluster(service object.Key) bool {
	if !l.predicts || l.has(service) {
		return false
	}
	_, described := l.findDescription(service)
	return !described
}

var errOffline = errors.New("there is no cluster to read it from")

// loadService finds a Service that the documents lack, in the settings or in the
// cluster. It returns false after reporting an error.
func (l *serviceLoader) loadService(user, k object.Key) bool {
	if _, loaded := l.foreign[k]; loaded || l.has(k) {
		return true
	}
	o, err := object.Object{}, errOffline
	if described, ok := l.findDescription(k); ok {
		o, err = api.Encode(api.Service, buildService(k, described))
	} else if l.GetService != nil {
		o, err = l.GetService(k)
	}
	if err != nil {
		hint := ""
		if errors.Is(err, errOffline) || apierrors.IsForbidden(err) {
			hint = suggestDescription(k, k == apiService)
		}
		l.reject(user, hint, "%s is not among the documents: %v", k, err)
		return false
	}
	if l.foreign[k] = o; !o.IsZero() {
		l.loadOffer(user, o)
	}
	return true
}

// loadOffer reads the Offer that another release has published on its Service.
func (l *serviceLoader) loadOffer(user object.Key, service object.Object) {
	annotations := service.Meta().Annotations
	if text := annotations[annotationOffer]; text == noOffer {
		l.warn("%s is in another release, which admits other releases only through an Offer, and it has none; unless its kubernetes.callers names the consumer, the connection fails", service.Key())
	} else if text != "" {
		offer := &api.Offer{Namespace: service.Namespace(), Name: service.Name(), Annotations: annotations}
		err := json.Unmarshal([]byte(text), &offer.Spec)
		if err == nil {
			l.foreign[api.OfferKind.Key(offer.Namespace, offer.Name)], err = api.Encode(api.OfferKind, offer)
		}
		if err != nil {
			l.reject(user, "apply the provider's release again", "%s has an invalid annotation %s: %v", service.Key(), annotationOffer, err)
		}
	}
}

func suggestDescription(k object.Key, byAddress bool) string {
	where := "selector: {LABEL: VALUE}"
	if byAddress {
		where = "cidrs: [ADDRESS/32]"
	}
	return fmt.Sprintf(`describe it in %s: kubernetes: {services: {%s/%s: {%s, ports: ["PORT:TARGET"]}}}`, render.ProjectFile, k.Namespace, k.Name, where)
}

// findDescription returns what the settings say of a Service, or what is usual.
func (l *serviceLoader) findDescription(k object.Key) (render.ForeignService, bool) {
	name := k.Namespace + "/" + k.Name
	if described, ok := l.described[name]; ok {
		return described, true
	}
	if k == apiService && l.namesAPIAsEntity() {
		return render.ForeignService{Ports: []render.ForeignPort{{Port: "443", Target: "443"}, {Port: "https", Target: "443"}, {Port: "443", Target: "6443"}, {Port: "https", Target: "6443"}}}, true
	}
	if usual, ok := usualDNS[name]; ok {
		return usual, true
	}

	identity, ok := cloudIdentities[name]
	return identity, ok
}

// namesAPIAsEntity reports whether the cluster has Cilium, with which no address range matches the API.
func (l *serviceLoader) namesAPIAsEntity() bool {
	_, isDescribed := l.described[apiService.Namespace+"/"+apiService.Name]
	return l.Settings.Hosts == render.HostsCilium || !isDescribed && l.Facts.Serves(CiliumPolicyKind.Group, CiliumPolicyKind.Kind).Value
}

// cloudIdentities are the agents from which pods get credentials for a cloud. They are
// declared like Services, because a Dependency cannot name their link-local addresses.
var cloudIdentities = map[string]render.ForeignService{
	"cloud-identity/eks": {
		CIDRs: []netip.Prefix{netip.MustParsePrefix("169.254.170.23/32"), netip.MustParsePrefix("fd00:ec2::23/128")},
		Ports: []render.ForeignPort{{Port: "80", Target: "80"}},
	},
	// Dataplane V2 sees the first address and two ports. Calico sees the others, after translation.
	"cloud-identity/gke": {
		CIDRs: []netip.Prefix{netip.MustParsePrefix("169.254.169.254/32"), netip.MustParsePrefix("169.254.169.252/32")},
		Ports: []render.ForeignPort{{Port: "80", Target: "80"}, {Port: "80", Target: "8080"}, {Port: "80", Target: "987"}, {Port: "80", Target: "988"}},
	},
}

// FindCloudIdentity returns the Service and port that declare the identity agent at an address.
func FindCloudIdentity(address netip.Addr, port int32) (service object.Key, servicePort int32, ok bool) {
	for name, agent := range cloudIdentities {
		hasAddress := slices.ContainsFunc(agent.CIDRs, func(p netip.Prefix) bool { return p.Contains(address) })
		i := slices.IndexFunc(agent.Ports, func(p render.ForeignPort) bool { return p.Target == strconv.Itoa(int(port)) })
		if !hasAddress || i < 0 {
			continue
		}

		number, _ := strconv.Atoi(agent.Ports[i].Port) // they are constants
		return parseServiceName(name), int32(number), true
	}
	return object.Key{}, 0, false
}

func buildService(k object.Key, described render.ForeignService) *corev1.Service {
	service := &corev1.Service{Namespace: k.Namespace, Name: k.Name, Spec: corev1.ServiceSpec{Selector: described.Selector}}
	for _, p := range described.Ports {
		port := intstr.Parse(p.Port)
		service.Spec.Ports = append(service.Spec.Ports, corev1.ServicePort{Name: port.StrVal, Port: port.IntVal, TargetPort: intstr.Parse(p.Target), Protocol: corev1.Protocol(p.Protocol)})
	}
	return service
}
