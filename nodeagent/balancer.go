package nodeagent

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// balancer chooses the endpoints of one Service port for all pods of this node. Each
// consumer has its own Grant, and those change one after another.
type balancer struct {
	// ready has the endpoints that any Grant lists as ready.
	ready map[netip.AddrPort]bool
	// grants counts the Grants of this node's consumers, and allowedBy how many of them
	// list each endpoint.
	grants    int
	allowedBy map[netip.AddrPort]int
}

// findBalancedPort returns the port by which a balancer knows a Service or an endpoint.
// All ports of a headless Service share one balancer for each protocol, with the port 0.
func findBalancedPort(g *api.GrantSpec, port uint16) uint16 {
	if g.Headless {
		return 0
	}
	return port
}

// balance adds a port of a Grant, with its ready endpoints, to a balancer.
func (b *builder) balance(to *balancer, g *api.GrantSpec, p api.GrantPort, ready []netip.AddrPort) {
	for _, end := range ready {
		to.ready[netip.AddrPortFrom(end.Addr(), findBalancedPort(g, end.Port()))] = true
	}

	// A workload's Grant for its own Service lists only its own pods.
	isOwnService := g.Dependency == "" && !g.Observed
	if isOwnService || !slices.ContainsFunc(g.From, b.isLocal) {
		return
	}

	to.grants++
	for _, e := range slices.Concat(p.Endpoints, p.NotReady) {
		if end, ok := b.endpoint(p, e); ok {
			to.allowedBy[netip.AddrPortFrom(end.Addr(), findBalancedPort(g, end.Port()))]++
		}
	}
}

// isLocal reports whether a source is a pod of this node.
func (b *builder) isLocal(source api.GrantSource) bool {
	ip, err := netip.ParseAddr(source.IP)
	here, ok := b.pods.holds(ip, source.PodUID)
	return err == nil && here && ok
}

// listEndpoints returns the ready endpoints that every consumer may reach, or all ready
// ones if there is no such endpoint.
func (b *balancer) listEndpoints() []netip.AddrPort {
	ready := slices.Collect(maps.Keys(b.ready))
	common := slices.DeleteFunc(slices.Clone(ready), func(end netip.AddrPort) bool { return b.allowedBy[end] < b.grants })
	if len(common) == 0 {
		return ready
	}
	return common
}
