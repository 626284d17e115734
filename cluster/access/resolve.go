package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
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
	var p Policy
	for _, ns := range r.namespaces(namespace) {
		consumers := r.consumers(ns)
		for o := range s.List(api.Group, api.DependencyKind.Kind, ns) {
			if d, err := api.Decode[api.Dependency](o); err == nil {
				p.Edges = append(p.Edges, r.declared(o, d, consumers))
			}
		}
		p.Edges = append(p.Edges, r.own(ns, consumers)...)
		p.Edges = append(p.Edges, r.resolveObserved(ns, options)...)
	}
	for i := range p.Edges {
		p.Edges[i].Spec.Nodes = r.listNodes(&p.Edges[i].Spec)
	}
	slices.SortFunc(p.Edges, func(a, b Edge) int { return strings.Compare(a.Grant, b.Grant) })
	return p
}

// listNodes returns the nodes of a Grant's pods.
func (r *resolver) listNodes(g *api.GrantSpec) []string {
	var nodes []string
	for uid := range g.Pods {
		if pod := cmp.Or(r.pods[g.ConsumerNamespace][uid].pod, r.pods[g.ServiceNamespace][uid].pod); pod != nil {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// resolver remembers, per namespace, the pods by UID, the EndpointSlices by
// Service, and what NetworkPolicies say.
type resolver struct {
	s        State
	pods     map[string]map[string]backend
	slices   map[string]map[string][]*discoveryv1.EndpointSlice
	policies map[string][]*restriction
	parties  map[string]*party // by UID
}

func newResolver(s State) *resolver {
	return &resolver{
		s: s, pods: map[string]map[string]backend{}, slices: map[string]map[string][]*discoveryv1.EndpointSlice{},
		policies: map[string][]*restriction{}, parties: map[string]*party{},
	}
}

// backend is a live pod.
type backend struct {
	ip       string
	workload Workload
	pod      *corev1.Pod
}

// consumer is a workload and its live pods.
type consumer struct {
	workload Workload
	from     []api.GrantSource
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

// live returns the live pods of a namespace by UID.
func (r *resolver) live(namespace string) map[string]backend {
	if m, ok := r.pods[namespace]; ok {
		return m
	}
	m := map[string]backend{}
	for o := range r.s.List("", api.Pod.Kind, namespace) {
		pod, err := api.Decode[corev1.Pod](o)
		if err != nil || !Live(pod) {
			continue
		}
		w, _ := WorkloadOf(r.s, o)
		m[o.Meta().UID] = backend{ip: pod.Status.PodIP, workload: w, pod: pod}
	}
	r.pods[namespace] = m
	return m
}

// consumers groups the live pods of a namespace by workload.
func (r *resolver) consumers(namespace string) map[string]consumer {
	out := map[string]consumer{}
	for uid, b := range r.live(namespace) {
		if b.workload == (Workload{}) {
			continue
		}
		c := out[b.workload.String()]
		c.workload = b.workload
		c.from = append(c.from, api.GrantSource{IP: b.ip, PodUID: uid})
		out[b.workload.String()] = c
	}
	for _, c := range out {
		slices.SortFunc(c.from, compareSources)
	}
	return out
}

// declared resolves a Dependency.
func (r *resolver) declared(o object.Object, d *api.Dependency, consumers map[string]consumer) Edge {
	name := d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name
	e := Edge{
		Grant:      "d-" + o.Meta().UID,
		Dependency: o,
		Start:      d.Spec.Start,
		Spec: api.GrantSpec{
			Dependency: o.Namespace() + "/" + o.Name(), DependencyUID: o.Meta().UID,
			ConsumerNamespace: o.Namespace(), Consumer: name,
			From: consumers[name].from,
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
	case len(e.Spec.External) > 0 && len(missing) == 0:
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

// own resolves the workloads' use of Services that their own pods are behind.
// Only the workload's own pods count, so that nobody gains access to others by
// giving their pods the labels that a Service selects.
func (r *resolver) own(namespace string, consumers map[string]consumer) []Edge {
	var out []Edge
	live := r.live(namespace)
	for o := range r.s.List("", api.Service.Kind, namespace) {
		members := map[string]Workload{}
		for _, slice := range r.endpointSlices(namespace)[o.Name()] {
			for i := range slice.Endpoints {
				if b, ok := live[podUID(&slice.Endpoints[i])]; ok && b.workload != (Workload{}) {
					members[b.workload.String()] = b.workload
				}
			}
		}
		for name, w := range members {
			e := Edge{
				Grant: "s-" + w.UID + "-" + o.Meta().UID,
				Phase: Ready,
				Spec: api.GrantSpec{
					ConsumerNamespace: namespace, Consumer: name,
					ServiceNamespace: namespace, ServiceName: o.Name(),
					From: consumers[name].from,
				},
			}
			r.target(&e.Spec, nil, &w)
			r.narrow(&e.Spec)
			out = append(out, e)
		}
	}
	return out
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
