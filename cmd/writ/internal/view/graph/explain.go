package graph

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// Answer says whether a workload can reach a target, and why.
type Answer struct {
	From    string   `json:"from"`
	To      string   `json:"to"`
	Verdict Verdict  `json:"verdict"`
	Reasons []string `json:"reasons"`
}

// add records one way to the target. The most permissive one decides.
func (a *Answer) add(v Verdict, format string, args ...any) {
	if a.Verdict != Allowed && v != Denied {
		a.Verdict = v
	}
	if reason := fmt.Sprintf(format, args...); !slices.Contains(a.Reasons, reason) {
		a.Reasons = append(a.Reasons, reason)
	}
}

func (m *Model) explain(from Node, to target) *Graph {
	a := &Answer{From: from.ID, To: strings.TrimSuffix(to.ID+":"+to.port.String(), ":"), Verdict: Denied}
	implicit := m.listImplicit(from)
	edges := filter(slices.Concat(m.edges, implicit), func(e Edge) bool { return e.From == from.ID && m.leadsTo(e, to.Node) })
	var otherPorts []string
	for _, e := range edges {
		switch possibly, certainly := e.Port.covers(to.port); {
		case e.Undeclared: // a past attempt
		case e.NetworkPolicy != "": // see explainPolicies
		case !possibly:
			otherPorts = append(otherPorts, e.formatLabel())
		case !certainly && e.Verdict == Allowed:
			a.add(Unknown, "%s; whether that includes port %s is not readable", e.Reason, to.port)
		default:
			a.add(e.Verdict, "%s: %s", e.formatLabel(), e.Reason)
		}
	}
	if m.kube != nil {
		m.explainPolicies(a, from, to)
	}
	switch {
	case len(a.Reasons) > 0:
	case !m.cluster.canList(api.DependencyKind, from.Namespace):
		a.add(Unknown, "the Dependencies of namespace %s are not readable", from.Namespace)
	case len(otherPorts) > 0:
		a.add(Denied, "port %s is not declared, only %s", to.port, strings.Join(otherPorts, ", "))
	case m.kube == nil && m.isOwnService(from, to.Node):
		a.add(Unknown, "a workload needs no Dependency for its own Service; that is decided when it has pods")
	default:
		a.add(Denied, "%s declares no Dependency that leads to %s", from.ID, to.ID)
		if path := m.findPath(from, to.Node); len(path) > 0 {
			var chain strings.Builder
			chain.WriteString(from.ID)
			for _, e := range path {
				chain.WriteString(" → " + e.To)
			}
			a.add(Denied, "access is not transitive: %s does not let %s reach %s", chain.String(), from.Name, to.Name)
			edges = append(edges, path...)
		}
	}
	namespace, _ := m.state.Get(api.Namespace.Key("", from.Namespace))
	if a.Verdict == Denied && m.kube == nil && m.options.Observes(namespace) && (len(implicit) == 0 || !m.cluster.canRead(to.Namespace)) {
		a.add(Unknown, "namespace %s is in observe mode, which may allow it", from.Namespace)
	}
	g := m.assemble(edges)
	if len(edges) == 0 {
		g = m.assemble(nil, from, to.Node)
	}
	if g.Answer = a; a.Verdict == Denied && m.kube != nil {
		g.Notes = append(g.Notes, "this assumes that the cluster has no other NetworkPolicy for these pods")
	} else if a.Verdict == Denied && !m.cluster.canList(api.GrantKind, "") {
		g.Notes = append(g.Notes, "this assumes that the server does not run with --observe")
	}
	return g
}

func (m *Model) isOwnService(from, to Node) bool {
	return from.ID == to.ID || to.Kind == api.Service.Kind &&
		slices.ContainsFunc(m.listBackends(to.Namespace+"/"+to.Name), func(n Node) bool { return n.ID == from.ID })
}

// listImplicit returns what a workload's pods may reach without a Dependency.
func (m *Model) listImplicit(from Node) (edges []Edge) {
	for _, r := range m.implicit {
		if !slices.ContainsFunc(r.Spec.From, func(s api.GrantSource) bool { return m.owners[s.PodUID].ID == from.ID }) {
			continue
		}
		e := Edge{From: from.ID, Alias: r.Spec.Alias, Verdict: Allowed, Reason: "it is itself a backend of this Service"}
		if r.Spec.Observed {
			e.Reason = "namespace " + from.Namespace + " is in observe mode"
		}
		r.Spec.Consumer = from.Kind + "/" + from.Name
		edges = append(edges, filter(m.addConnections(e, m.outlook.ListConnections(r)), func(e Edge) bool { return r.Spec.Observed || e.To == from.ID })...)
	}
	return edges
}

// findPath returns a shortest chain of Dependencies, or nil.
func (m *Model) findPath(from, to Node) []Edge {
	paths := map[string][]Edge{from.ID: {}}
	for _, e := range m.traverse(filter(m.edges, func(e Edge) bool { return e.From == from.ID }), edgeSource, edgeTarget) {
		if e.Undeclared {
			continue
		}
		path := append(slices.Clone(paths[e.From]), e)
		if m.leadsTo(e, to) {
			return path
		}
		if paths[e.To] == nil {
			paths[e.To] = path
		}
	}
	return nil
}
