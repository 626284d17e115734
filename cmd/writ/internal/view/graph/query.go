package graph

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// Query selects dependencies (From), dependents (To), an explanation (both) or
// everything. Namespace restricts the last, and is searched first for names.
type Query struct {
	From, To, Namespace string
}

// target is a destination. It need not be in the graph.
type target struct {
	Node
	port Port
}

// Select answers a query.
func (m *Model) Select(q Query) (*Graph, error) {
	from, err := m.findNode(q.From, q.Namespace)
	if err != nil {
		return nil, err
	}
	if q.From != "" && !IsWorkload(from.Kind) {
		return nil, fmt.Errorf("%q is not a workload in the graph", q.From)
	}
	name, port := splitPort(q.To)
	if name != q.To && (name == "" || port.Number == 0 && (len(validation.IsDNS1123Label(port.Name)) > 0 || strings.Trim(port.Name, "0123456789") == "")) {
		return nil, fmt.Errorf("invalid target %q; use NAME, NAME:PORT or NAME:PORT/UDP", q.To)
	}
	to, err := m.findNode(name, cmp.Or(q.Namespace, from.Namespace))
	switch {
	case err != nil:
		return nil, err
	case q.From != "" && q.To != "" && m.live != nil:
		return m.explainLive(from, m.preferService(name, target{to, port})), nil
	case q.From != "" && q.To != "":
		return m.explain(from, target{to, port}), nil
	case q.From != "":
		return m.assemble(m.traverse(filter(m.edges, func(e Edge) bool { return e.From == from.ID }), edgeSource, edgeTarget), from), nil
	case q.To != "":
		direct := filter(m.edges, func(e Edge) bool {
			possibly, _ := e.Port.covers(port)
			return possibly && m.leadsTo(e, to)
		})
		if len(direct) == 0 {
			return m.assemble(nil, to), nil
		}
		return m.assemble(m.traverse(direct, edgeTarget, edgeSource)), nil
	}
	inside := func(n Node) bool { return q.Namespace == "" || n.Namespace == q.Namespace }
	edges := filter(m.edges, func(e Edge) bool { return inside(m.nodes[e.From]) || inside(m.nodes[e.To]) })
	return m.assemble(edges, filter(slices.Collect(maps.Values(m.nodes)), inside)...), nil
}

func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, x := range list {
		if keep(x) {
			kept = append(kept, x)
		}
	}
	return kept
}

func splitPort(text string) (name string, port Port) {
	name, rest, _ := strings.Cut(text, ":")
	rest, udp := strings.CutSuffix(rest, "/UDP")
	if port = newPort(strings.TrimSuffix(rest, "/TCP")); udp {
		port.Protocol = "UDP"
	}
	return name, port
}

// findNode resolves [NAMESPACE/][KIND/]NAME. It prefers the given namespace, and then workloads.
func (m *Model) findNode(name, namespace string) (Node, error) {
	if name == "" {
		return Node{}, nil
	}
	all := maps.Clone(m.nodes)
	for o := range m.state.List("", api.Service.Kind, "") {
		n := newNode(o.Namespace(), o.Kind(), o.Name())
		all[n.ID] = n
	}
	var found, names []string
	for _, id := range slices.Sorted(maps.Keys(all)) {
		n := all[id]
		spellings := []string{n.Name, n.Kind + "/" + n.Name, n.Namespace + "/" + n.Name, id}
		if names = append(names, spellings...); slices.ContainsFunc(spellings, func(s string) bool { return strings.EqualFold(s, name) }) {
			found = append(found, id)
		}
	}
	for _, prefer := range []func(string) bool{
		func(id string) bool { return namespace != "" && all[id].Namespace == namespace },
		func(id string) bool { return IsWorkload(all[id].Kind) },
	} {
		if slices.ContainsFunc(found, prefer) {
			found = filter(found, prefer)
		}
	}
	switch parts := strings.Split(name, "/"); {
	case len(found) == 1:
		return all[found[0]], nil
	case len(found) > 1:
		return Node{}, fmt.Errorf("%q is ambiguous; use one of %s", name, strings.Join(found, ", "))
	case len(parts) == 3 && strings.EqualFold(parts[1], api.Service.Kind):
		return newNode(parts[0], api.Service.Kind, parts[2]), nil
	case len(parts) == 3 && IsWorkload(parts[1]) && m.live != nil && !m.live.CanRead(parts[0]):
		return newNode(parts[0], parts[1], parts[2]), nil
	case len(parts) == 1 && strings.Contains(name, "."):
		dns := strings.Split(name, ".")
		if service := newNode(dns[1], api.Service.Kind, dns[0]); api.IsClusterName(name) || len(dns) == 2 && all[service.ID].ID != "" {
			return service, nil
		}
		if address, err := netip.ParseAddr(name); err == nil {
			if r, reserved := api.DefaultNetworks().FindReserved(netip.PrefixFrom(address, 32)); reserved && m.live == nil {
				return Node{}, fmt.Errorf("%s is reserved for %s; name a workload, a Service or an external address", name, r.Use)
			}
		}
		return newNode("", kindExternal, name), nil
	}
	hint := "name a Service outside the graph as NAMESPACE/Service/NAME"
	if near := api.Nearest(name, names); near != "" {
		hint = api.DidYouMean(near)
	}
	return Node{}, fmt.Errorf("the graph has no workload or Service %q; %s", name, hint)
}

func (m *Model) leadsTo(e Edge, n Node) bool {
	switch to := m.nodes[e.To]; {
	case e.To == n.ID:
		return true
	case n.Kind == api.Service.Kind:
		return e.Service == n.Namespace+"/"+n.Name || e.Alias == n.Namespace+"/"+n.Name
	case n.Kind == kindExternal && to.Kind == kindExternal && !e.Undeclared:
		target := api.ExternalTarget{Host: to.Name, CIDR: to.Name}
		if to.Name == anyPublicHost {
			target = api.ExternalTarget{Host: api.AnyPublicHost}
		}
		if address, err := netip.ParseAddr(n.Name); err == nil {
			return target.MatchesAddress(address)
		}
		return target.MatchesHost(n.Name)
	}
	return false
}

func edgeSource(e Edge) string { return e.From }
func edgeTarget(e Edge) string { return e.To }

// traverse extends edges at their far ends, breadth first. An undeclared attempt
// is no dependency, so it ends a path.
func (m *Model) traverse(edges []Edge, near, far func(Edge) string) []Edge {
	unvisited := map[string][]Edge{}
	for _, e := range m.edges {
		if !slices.Contains(edges, e) {
			unvisited[near(e)] = append(unvisited[near(e)], e)
		}
	}
	for i := 0; i < len(edges); i++ {
		if e := edges[i]; !e.Undeclared {
			edges = append(edges, unvisited[far(e)]...)
			delete(unvisited, far(e))
		}
	}
	return edges
}

// assemble returns a sorted graph of edges, their ends and further nodes.
func (m *Model) assemble(edges []Edge, nodes ...Node) *Graph {
	g := &Graph{Nodes: append([]Node{}, nodes...), Edges: append([]Edge{}, edges...), Notes: slices.Clone(m.notes)}
	for _, e := range edges {
		g.Nodes = append(g.Nodes, m.nodes[e.From], m.nodes[e.To])
	}
	slices.SortFunc(g.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	g.Nodes = slices.CompactFunc(g.Nodes, func(a, b Node) bool { return a.ID == b.ID })
	g.Notes = slices.Concat(g.Notes, m.describeUnenforced(g.Nodes), m.DescribeCoverage(g.Nodes...))
	slices.SortStableFunc(g.Edges, func(a, b Edge) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Dependency, b.Dependency))
	})
	return g
}
