package graph

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func (e *Edge) block(policy string) {
	e.Verdict, e.Reason = Denied, e.Reason+"; but NetworkPolicy "+policy+" blocks it"
}

// findClosingPolicy names the NetworkPolicies that close an edge for all of its
// pods. Pod templates decide if either end has no pods.
func (m *Model) findClosingPolicy(e Edge, sources []api.GrantSource, p *api.GrantPort) (by string) {
	for _, end := range slices.Concat(p.Endpoints, p.NotReady) {
		for _, source := range sources {
			if m.owners[source.PodUID].ID != e.From || m.owners[end.PodUID].ID != e.To {
				continue
			}
			if by = p.ClosedBy(source.PodUID, end.PodUID); by == "" {
				return ""
			}
		}
	}
	if by != "" {
		return by
	}
	outlook, from := m.outlook, m.nodes[e.From]
	if len(m.listSelected(e.Service)) > 1 {
		outlook = access.NewOutlook(pairState{m.state, e.From, e.To})
	}
	namespace, name, _ := strings.Cut(e.Service, "/")
	for _, declared := range outlook.Ports(from.Namespace, &api.Dependency{Spec: api.DependencySpec{
		Consumer: api.WorkloadReference{Kind: from.Kind, Name: from.Name},
		Target:   api.DependencyTarget{Service: &api.ServiceTarget{Namespace: namespace, Name: name}},
	}}) {
		if declared.Port.Name == p.Name && declared.Port.Port == p.Port {
			return declared.ClosedBy
		}
	}
	return ""
}

// pairState lists only two workloads, so that an Outlook evaluates one backend of several.
type pairState struct {
	access.State
	from, to string
}

func (s pairState) List(group, kind, namespace string) iter.Seq[object.Object] {
	if !isWorkload(kind) {
		return s.State.List(group, kind, namespace)
	}
	return slices.Values(slices.DeleteFunc(slices.Collect(s.State.List(group, kind, namespace)), func(o object.Object) bool {
		id := newNode(o.Namespace(), kind, o.Name()).ID
		return id != s.from && id != s.to
	}))
}

func isWorkload(kind string) bool {
	return slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == kind })
}

// findEgressLimits returns what NetworkPolicies leave a workload of the outside.
// Package access computes that only for pods, so it gets one made from the template.
func (m *Model) findEgressLimits(n Node) []api.EgressLimit {
	objects := slices.Collect(m.state.List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, n.Namespace))
	i := slices.IndexFunc(m.workloads[n.Namespace], func(w object.Object) bool { return w.Kind() == n.Kind && w.Name() == n.Name })
	if len(objects) == 0 || i < 0 {
		return nil
	}
	pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "any"}, Status: corev1.PodStatus{PodIP: "0.0.0.0"}}
	pod.Namespace, pod.Name, pod.UID = n.Namespace, n.Name, "template"
	if t, _ := api.PodTemplate(m.workloads[n.Namespace][i]); t != nil {
		pod.Labels = t.Labels
	}
	source, _ := api.Encode(api.Pod, pod) // both values are well-formed
	dependency, _ := api.Encode(api.DependencyKind, &api.Dependency{ObjectMeta: pod.ObjectMeta, Spec: api.DependencySpec{
		Consumer: api.WorkloadReference{Kind: api.Pod.Kind, Name: pod.Name},
		Target:   api.DependencyTarget{External: &api.ExternalTarget{Host: "*"}},
	}})
	return access.Resolve(access.NewObjects(append(objects, source, dependency)), n.Namespace).Edges[0].Spec.Limits
}

// limitEgress applies egress policies to an external edge. cidr is empty for a host name.
func (m *Model) limitEgress(e *Edge, cidr string) {
	if e.Verdict != Allowed {
		return
	}
	const everywhere = "0.0.0.0/0"
	prefix, _ := netip.ParsePrefix(cmp.Or(cidr, everywhere))
	to := netip.AddrPortFrom(prefix.Addr(), uint16(e.Port.Number))
	for _, limit := range m.findEgressLimits(m.nodes[e.From]) {
		var whole, partial api.EgressLimit // the rules that cover all of prefix, and some of it
		for _, r := range limit.Allow {
			block, _ := netip.ParsePrefix(r.CIDR)
			if prefix.IsSingleIP() || block.Bits() <= prefix.Bits() && len(r.Except) == 0 {
				whole.Allow = append(whole.Allow, r)
			} else if block.Overlaps(prefix) {
				r.CIDR, r.Except = everywhere, nil
				partial.Allow = append(partial.Allow, r)
			}
		}
		switch {
		case whole.Allows(to, e.Port.Protocol):
		case partial.Allows(to, e.Port.Protocol) || e.Port.Number == 0 && len(limit.Allow) > 0:
			e.Verdict, e.Reason = Unknown, e.Reason+"; NetworkPolicy "+limit.By+" allows only some addresses or ports"
		default:
			e.block(limit.By)
		}
	}
}
