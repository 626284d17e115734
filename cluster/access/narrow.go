package access

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// narrow fills in what NetworkPolicies close of a grant: its ports and endpoints
// are those that were declared.
func (r *resolver) narrow(g *api.GrantSpec) {
	if len(r.restrictions(g.ServiceNamespace)) == 0 && len(r.restrictions(g.ConsumerNamespace)) == 0 {
		return
	}
	if len(g.ListExternal()) > 0 {
		r.limitEgress(g)
		return
	}
	var from []string
	for _, f := range g.From {
		from = append(from, f.PodUID)
	}
	for i := range g.Ports {
		g.Ports[i].Closed = r.closures(g, from, &g.Ports[i])
	}
}

// alike are pods that all policies in question see alike.
type alike struct {
	one  *party
	uids []string
}

// closures judges each kind of source with each kind of endpoint once, so that
// the work is that of the policies and not of the pods' square.
func (r *resolver) closures(g *api.GrantSpec, from []string, p *api.GrantPort) []api.GrantClosure {
	targets := map[int32][]string{} // pods may have a named port at different numbers
	var to []string
	for _, e := range slices.Concat(p.Endpoints, p.NotReady) {
		targets[e.Port] = append(targets[e.Port], e.PodUID)
		to = append(to, e.PodUID)
	}
	out, in := r.restricting(egress, g.ConsumerNamespace, from), r.restricting(ingress, g.ServiceNamespace, to)
	if len(out)+len(in) == 0 {
		return nil
	}
	sources := r.group(g.ConsumerNamespace, from, func(one *party) string { return r.look(one, out, in, egress, nil) })
	var closed []api.GrantClosure
	for _, port := range slices.Sorted(maps.Keys(targets)) {
		at := func(one *party) destination {
			return destination{party: one, protocol: corev1.Protocol(p.Protocol), port: port}
		}
		ends := r.group(g.ServiceNamespace, targets[port], func(one *party) string {
			to := at(one)
			return r.look(one, in, out, ingress, &to)
		})
		for _, s := range sources {
			for _, e := range ends {
				by := r.closedBy(s.one, at(e.one))
				if by == "" {
					continue
				}
				c := api.GrantClosure{By: by}
				if len(sources) > 1 {
					c.From = s.uids
				}
				if len(ends) > 1 || len(targets) > 1 {
					c.To = e.uids
				}
				closed = append(closed, c)
			}
		}
	}
	return closed
}

// restricting lists the policies that restrict any of some pods in a direction.
func (r *resolver) restricting(d direction, namespace string, uids []string) []*restriction {
	var out []*restriction
	for _, uid := range uids {
		for _, p := range r.party(namespace, uid).policies {
			if p.restricts[d] && !slices.Contains(out, p) {
				out = append(out, p)
			}
		}
	}
	return out
}

// group sorts pods of a namespace by their look.
func (r *resolver) group(namespace string, uids []string, look func(*party) string) []alike {
	byLook := map[string]*alike{}
	for _, uid := range uids {
		one := r.party(namespace, uid)
		seen := look(one)
		if byLook[seen] == nil {
			byLook[seen] = &alike{one: one}
		}
		byLook[seen].uids = append(byLook[seen].uids, uid)
	}
	var out []alike
	for _, a := range byLook {
		slices.Sort(a.uids)
		a.uids = slices.Compact(a.uids)
		out = append(out, *a)
	}
	slices.SortFunc(out, func(a, b alike) int { return cmp.Compare(a.uids[0], b.uids[0]) })
	return out
}

// look writes down all that decides about a pod at its end of a connection, which
// d restricts: which of own, the policies there, select it, which peers it is of
// others, those of the other end, and, where to is its port, which rules are about
// that.
func (r *resolver) look(one *party, own, others []*restriction, d direction, to *destination) string {
	var seen []byte
	mark := func(is bool) {
		if is {
			seen = append(seen, '1')
		} else {
			seen = append(seen, '0')
		}
	}
	for _, p := range own {
		mark(slices.Contains(one.policies, p))
		for _, a := range p.rules[d] {
			mark(to != nil && a.has(*to))
		}
	}
	for _, p := range others {
		for _, a := range p.rules[1-d] {
			mark(to != nil && a.has(*to))
			for _, peer := range a.peers {
				mark(r.isPeer(peer, one))
			}
		}
	}
	return string(seen)
}

// isShut reports whether none of the pods may connect to any endpoint that is
// ready.
func isShut(from []api.GrantSource, p *api.GrantPort) bool {
	if len(p.Closed) == 0 || len(from) == 0 || len(p.Endpoints) == 0 {
		return false
	}
	for _, f := range from {
		for _, e := range p.Endpoints {
			if p.ClosedBy(f.PodUID, e.PodUID) == "" {
				return false
			}
		}
	}
	return true
}
