package graph

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// preferService returns the Service that shares its name with a workload, if it has the
// target's port or a Dependency says so. name is the target as the user spelled it.
func (m *Model) preferService(name string, to target) target {
	hasKind := strings.HasSuffix(strings.ToLower("/"+name), strings.ToLower("/"+to.Kind+"/"+to.Name))
	if hasKind || !IsWorkload(to.Kind) || to.port == (Port{}) {
		return to
	}

	service := target{newNode(to.Namespace, api.Service.Kind, to.Name), to.port}
	isDeclared := slices.ContainsFunc(m.edges, func(e Edge) bool {
		hasPort := e.Port != (Port{}) && e.Port.String() == to.port.String()
		return hasPort && e.Dependency != "" && m.leadsTo(e, service.Node)
	})
	if isDeclared || len(m.listBackendPorts(access.Connection{}, service)) > 0 {
		return service
	}
	return to
}

// explainLive answers from all policies of a Kubernetes cluster, and adds what was observed.
func (m *Model) explainLive(from Node, to target) *Graph {
	a := &Answer{From: from.ID, To: strings.TrimSuffix(to.ID+":"+to.port.String(), ":"), Verdict: Denied}
	edges := filter(m.edges, func(e Edge) bool {
		possibly, _ := e.Port.covers(to.port)
		return possibly && e.From == from.ID && m.leadsTo(e, to.Node)
	})

	for _, e := range edges {
		if _, certainly := e.Port.covers(to.port); e.Dependency != "" && (certainly || e.Verdict != Allowed) {
			a.add(e.Verdict, "%s: %s", e.formatLabel(), e.Reason)
		}
	}
	if a.Verdict != Allowed {
		m.explainLivePolicies(a, from, to)
	}

	isDeclared := slices.ContainsFunc(edges, func(e Edge) bool { return e.Dependency != "" })
	if a.Verdict == Denied && !isDeclared {
		a.add(Denied, "%s declares no Dependency that leads to %s", from.ID, a.To)
	}
	for _, e := range edges {
		if e.Observed && e.Dependency == "" {
			a.add(Denied, "%s: %s", e.formatLabel(), e.Reason) // evidence changes no verdict
		}
	}

	g := m.assemble(edges, from, to.Node)
	g.Answer = a
	g.Notes = append(g.Notes, "this assumes that the network plugin enforces NetworkPolicies, and has no policies of its own kinds")
	return g
}

func (m *Model) explainLivePolicies(a *Answer, from Node, to target) {
	if !m.live.CanRead(from.Namespace) {
		a.add(Unknown, "you may not read namespace %s", from.Namespace)
		return
	}

	consumer := access.Connection{Namespace: from.Namespace, Consumer: from.Kind + "/" + from.Name}
	isReadable := to.Namespace == "" || m.live.CanRead(to.Namespace)
	backends := m.listBackendPorts(consumer, to)
	_, hasService := m.state.Get(api.Service.Key(to.Namespace, to.Name))
	switch {
	case isReadable && to.Kind == api.Service.Kind && !hasService:
		a.add(Denied, "%s does not exist", to.ID)
	case isReadable && len(backends) > 0:
		for _, backend := range backends {
			m.explainBackend(a, consumer.FindConsumer(), backend, to.port)
		}
	case isReadable && len(m.listBackendPorts(consumer, target{Node: to.Node})) > 0:
		a.add(Denied, "%s has no port %s", to.ID, to.port)
	default:
		m.explainEgress(a, from, to, isReadable)
	}
}

// explainBackend evaluates both ends. backend has the port of the pods, unless any will do.
func (m *Model) explainBackend(a *Answer, consumer object.Key, backend access.Connection, port Port) {
	connections, isKnown := m.live.Policies.Connect(consumer, backend.Backend)
	if backend.TargetPort != 0 {
		connections = filter(connections, func(c access.Connection) bool { return c.HasTargetPort(backend.TargetPort, backend.Protocol) })
	}

	for _, c := range connections {
		e := m.describeLiveOpening(c)
		if backend.TargetPort == 0 && port.Name != "" && c.Protocol != "" {
			a.add(Unknown, "%s: %s; name the port by its number", e.formatLabel(), e.Reason)
		} else {
			a.add(e.Verdict, "%s: %s", e.formatLabel(), e.Reason)
		}
	}
	if len(connections) > 0 {
		return
	}

	if isKnown && backend.TargetPort == 0 {
		a.add(Denied, "the NetworkPolicies of the two workloads have no port in common")
		return
	}
	verdict, reason := m.live.EvaluatePort(consumer, backend.Backend, backend.TargetPort, backend.Protocol)
	if !slices.ContainsFunc(a.Reasons, func(given string) bool { return strings.HasSuffix(given, reason) }) {
		a.add(verdict, "%s", reason)
	}
}

func (m *Model) describeLiveOpening(c access.Connection) Edge {
	e := m.describeOpening(c)
	_, isLimited := m.live.Policies.IsIsolated(c.FindConsumer())
	isGuarded, _ := m.live.Policies.IsIsolated(c.Backend)
	if c.OpenedBy == "" && c.Verdict == Allowed && (isLimited || isGuarded) {
		e.Reason = "the generated NetworkPolicies allow it"
	}
	return e
}

// explainEgress evaluates the consumer's end alone, for a target without known workloads.
func (m *Model) explainEgress(a *Answer, from Node, to target, isReadable bool) {
	switch v := m.evaluateEgress(from, to); {
	case v == Denied && a.Verdict == Denied:
		a.add(Denied, "the NetworkPolicies for connections from %s do not allow it", from.ID)
	case !isReadable:
		a.add(Unknown, "you may not read namespace %s", to.Namespace)
	case to.Kind != kindExternal:
		a.add(Unknown, "no workload is known behind %s", to.ID)
	case v == Allowed:
		a.add(Allowed, "the NetworkPolicies for connections from %s allow it, or there are none", from.ID)
	default:
		a.add(Unknown, "a NetworkPolicy of %s may allow it, depending on the address and the port", from.ID)
	}
}

func (m *Model) evaluateEgress(from Node, to target) Verdict {
	r := liveaccess.Record{Namespace: from.Namespace,
		Workload: api.WorkloadReference{Kind: from.Kind, Name: from.Name}}
	consumer := access.FindWorkloadKey(from.Namespace, r.Workload)
	if _, isLimited := m.live.Policies.IsIsolated(consumer); !isLimited {
		return Allowed
	}

	if to.port.Number == 0 || IsWorkload(to.Kind) {
		mayLeadThere := func(e Edge) bool {
			return e.From == from.ID && e.Dependency != "" && m.nodes[e.To].Namespace == to.Namespace
		}
		if m.live.Policies.IsConfined(consumer) && !slices.ContainsFunc(m.edges, mayLeadThere) {
			return Denied
		}
		return Unknown
	}

	r.Port = to.port.Number
	r.Protocol = corev1.Protocol(cmp.Or(to.port.Protocol, "TCP"))
	if _, err := netip.ParseAddr(to.Name); to.Kind != kindExternal {
		r.Peer = api.ObservedPeer{Namespace: to.Namespace, Service: to.Name}
	} else if err == nil {
		r.Peer.Address = to.Name
	} else {
		r.Peer.Host = to.Name
	}
	return m.live.Evaluate(r)
}
