package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// The phases of a Dependency.
const (
	Pending  = "Pending"
	Ready    = "Ready"
	Degraded = "Degraded"
)

// The reasons for a phase.
const (
	ReasonReady           = "EndpointsReady"
	ReasonNoEndpoints     = "NoReadyEndpoints"
	ReasonServiceMissing  = "ServiceMissing"
	ReasonConsumerMissing = "ConsumerMissing"
	ReasonPortMissing     = "PortMissing"
	ReasonClosed          = api.ReasonClosed
)

// Edge is one consumer's use of one Service, resolved.
type Edge struct {
	// Grant is the name of the Grant object: made of UIDs, so that an object
	// made again under an old name never revives a right.
	Grant string
	Spec  api.GrantSpec
	// Dependency is the declaration; zero for a workload's use of a Service that
	// its own pods are behind.
	Dependency object.Object
	// Start is the declaration's: "none" or "ready".
	Start string
	// Phase, Reason and Message say whether the target can be used now.
	Phase, Reason, Message string
	// Consent and Offer are for the Dependency's status.
	Consent *api.Consent
	Offer   *api.PinnedOffer
	// Unbound says that the consumer's pods wait for their credentials.
	Unbound bool
}

// Policy is who may reach what: what is in no edge is refused. Edges are
// sorted by Grant.
type Policy struct {
	Edges []Edge
}

// Resolve works out the policy for the consumers of one namespace, or of all
// when it is empty. It is deterministic.
func Resolve(s State, namespace string) Policy { return Options{}.Resolve(s, namespace) }

// Resolve is the package's Resolve with these options.
func (options Options) Resolve(s State, namespace string) Policy {
	r := newResolver(s)
	var edges []Edge
	for _, ns := range r.namespaces(namespace) {
		for c := range r.listConsumers(ns) {
			edges = append(edges, r.resolveConsumer(ns, c)...)
		}
		edges = append(edges, r.resolveObserved(ns, options)...)
	}
	return r.finishPolicy(edges)
}

// finishPolicy adds the nodes of each edge's pods, and sorts the edges.
func (r *resolver) finishPolicy(edges []Edge) Policy {
	for i := range edges {
		g := &edges[i].Spec
		for uid := range g.Pods {
			if pod := cmp.Or(r.pods[podID{g.ConsumerNamespace, uid}].pod, r.pods[podID{g.ServiceNamespace, uid}].pod); pod != nil {
				g.Nodes = append(g.Nodes, pod.Spec.NodeName)
			}
		}
		slices.Sort(g.Nodes)
		g.Nodes = slices.Compact(g.Nodes)
	}
	slices.SortFunc(edges, func(a, b Edge) int { return strings.Compare(a.Grant, b.Grant) })
	return Policy{edges}
}

// resolver remembers the pods that it has read, and what NetworkPolicies say.
type resolver struct {
	s        State
	finder   index.Finder
	pods     map[podID]backend
	policies map[string][]*restriction // by namespace
	parties  map[string]*party         // by UID
	// selecting indexes policies.
	selecting map[policyTerm][]*restriction
}

func newResolver(s State) *resolver {
	return &resolver{s: s, finder: index.NewFinder(s), pods: map[podID]backend{}, policies: map[string][]*restriction{}, parties: map[string]*party{}}
}

func (r *resolver) namespaces(only string) []string {
	if only != "" {
		return []string{only}
	}
	var out []string
	add := func(ns string) {
		if len(out) == 0 || out[len(out)-1] != ns {
			out = append(out, ns)
		}
	}
	for o := range r.s.List("", api.Pod.Kind, "") {
		add(o.Namespace())
	}
	for o := range r.s.List(api.Group, api.DependencyKind.Kind, "") {
		add(o.Namespace())
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// listLive returns the live pods of a namespace.
func (r *resolver) listLive(namespace string) (live []backend) {
	for o := range r.s.List("", api.Pod.Kind, namespace) {
		if b, ok := r.addPod(o); ok {
			live = append(live, b)
		}
	}
	return live
}

// listConsumers returns the workloads of a namespace with a live pod or a Dependency.
func (r *resolver) listConsumers(namespace string) map[api.WorkloadReference]bool {
	consumers := map[api.WorkloadReference]bool{}
	for _, b := range r.listLive(namespace) {
		if b.workload != (Workload{}) {
			consumers[api.WorkloadReference{Kind: b.workload.Kind, Name: b.workload.Name}] = true
		}
	}
	for _, d := range ListDependencies(r.s, namespace) {
		consumers[d.Spec.Consumer] = true
	}
	return consumers
}

// NameGrant returns the name of a Dependency's Grant.
func NameGrant(dependency object.Object) string { return "d-" + dependency.Meta().UID }

// declared resolves a Dependency.
func (r *resolver) declared(o object.Object, d *api.Dependency, from []api.GrantSource) Edge {
	name := d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name
	e := Edge{
		Grant:      NameGrant(o),
		Dependency: o,
		Start:      d.Spec.Start,
		Spec: api.GrantSpec{
			Dependency: o.Namespace() + "/" + o.Name(), DependencyUID: o.Meta().UID,
			ConsumerNamespace: o.Namespace(), Consumer: name,
			From: from,
		},
	}
	d, refusal := Decide(r.s, d)
	e.Consent, e.Offer = d.Status.Consent, d.Status.Offer
	binding := FindBinding(r.s, d)
	e.Unbound = d.Spec.Target.Class != "" && (binding == nil || binding.Spec.Active == 0)
	if refusal != nil {
		if t := d.TargetService(); t != nil {
			e.Spec.Denied = cmp.Or(t.Namespace, d.Namespace) + "/" + t.Name
		}
		e.Phase, e.Reason, e.Message = refusal.Phase, refusal.Reason, refusal.Message+"; "+refusal.Hint
		return e
	}
	var missing []string
	if t := d.TargetService(); t != nil {
		e.Spec.ServiceNamespace, e.Spec.ServiceName = cmp.Or(t.Namespace, o.Namespace()), t.Name
		r.followAlias(&e.Spec)
		missing = r.target(&e.Spec, t.Ports, nil)
	} else if t := d.Spec.Target.External; t != nil && t.Host == api.AnyPublicHost {
		e.Spec.Public = ExternalTargets(r.s, d)
	} else {
		e.Spec.External = ExternalTargets(r.s, d)
	}
	r.narrow(&e.Spec)
	r.judge(&e, d, missing)
	return e
}

// judge sets the phase. missing are the ports that the Service lacks.
func (r *resolver) judge(e *Edge, d *api.Dependency, missing []string) {
	service := e.Spec.ServiceNamespace + "/" + e.Spec.ServiceName
	ready, all := 0, 0
	unready := ""
	var shut *api.GrantPort
	for i := range e.Spec.Ports {
		p := &e.Spec.Ports[i]
		if shut == nil && isShut(e.Spec.From, p) {
			shut = p
		}
		ready += len(p.Endpoints)
		all += len(p.Endpoints) + len(p.NotReady)
		if len(p.Endpoints) == 0 && unready == "" {
			unready = cmp.Or(p.Name, strconv.Itoa(int(p.Port)))
		}
	}
	switch {
	case !consumerExists(r.s, e.Spec.ConsumerNamespace, d.Spec.Consumer):
		e.Phase, e.Reason = Degraded, ReasonConsumerMissing
		e.Message = fmt.Sprintf("%s %s/%s does not exist", d.Spec.Consumer.Kind, e.Spec.ConsumerNamespace, d.Spec.Consumer.Name)
	case e.Unbound:
		e.Phase, e.Reason, e.Message = Pending, ReasonNotBound, "waiting for "+service+" to learn the new credentials"
	case len(e.Spec.ListExternal()) > 0 && len(missing) == 0:
		e.Phase, e.Reason, e.Message = Ready, ReasonExternal, "access is granted; the destination is not probed"
	case getService(r.s, e.Spec.ServiceNamespace, e.Spec.ServiceName) == nil:
		e.Phase, e.Reason = Pending, ReasonServiceMissing
		e.Message = fmt.Sprintf("Service %s does not exist", service)
	case len(missing) > 0:
		e.Phase, e.Reason = Degraded, ReasonPortMissing
		e.Message = fmt.Sprintf("Service %s has no port %s", service, strings.Join(missing, ", "))
	case len(e.Spec.Ports) == 0 || unready != "":
		e.Phase, e.Reason = Pending, ReasonNoEndpoints
		e.Message = fmt.Sprintf("%d/%d endpoints of Service %s ready", ready, all, service)
	case shut != nil:
		e.Phase, e.Reason = Degraded, ReasonClosed
		e.Message = fmt.Sprintf("NetworkPolicy %s blocks port %d of Service %s for %s", shut.Closed[0].By, shut.Port, service, e.Spec.Consumer)
	default:
		e.Phase, e.Reason = Ready, ReasonReady
		e.Message = fmt.Sprintf("%d/%d endpoints of Service %s ready", ready, all, service)
	}
}

func consumerExists(s State, namespace string, c api.WorkloadReference) bool {
	k, ok := workloadKind(c.Kind)
	if !ok {
		return false
	}
	_, ok = s.Get(k.Key(namespace, c.Name))
	return ok
}

func workloadKind(kind string) (api.Kind, bool) {
	i := slices.IndexFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == kind })
	if i < 0 {
		return api.Kind{}, false
	}
	return api.Workloads[i], true
}

func compareSources(a, b api.GrantSource) int {
	return cmp.Or(compareIPs(a.IP, b.IP), strings.Compare(a.PodUID, b.PodUID))
}

func compareIPs(a, b string) int {
	x, errX := netip.ParseAddr(a)
	y, errY := netip.ParseAddr(b)
	if errX != nil || errY != nil {
		return strings.Compare(a, b)
	}
	return x.Compare(y)
}
