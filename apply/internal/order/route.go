package order

import (
	"slices"

	"github.com/writ-dev/writ/cluster/reference"
)

// replacesRoute reports whether a route gets requests that succeed now: its own, the requests of
// a pruned route, or a part of another route's. A new route changes together with a pruned route,
// because a controller may refuse two routes for one host.
func (g *graph) replacesRoute(n *node) (isServing bool) {
	isServing = slices.ContainsFunc(n.liveCalls, g.isAnswered)
	if isServing || !reference.IsRoute(n.Key) {
		return isServing
	}

	hosts := reference.ListRouteHosts(n.Desired)
	for _, other := range g.nodes {
		if !reference.IsRoute(other.Key) || !slices.ContainsFunc(other.liveCalls, g.isAnswered) {
			continue
		}

		if n.isCreated() && other.isDeleted() && other.Key.Namespace == n.Key.Namespace {
			n.goWith(other)
			isServing = true
		}
		isServing = isServing || mayShareHost(hosts, reference.ListRouteHosts(other.Live))
	}
	return isServing
}

// mayShareHost takes a route without known hosts to serve any host.
func mayShareHost(a, b []string) bool {
	covers := func(patterns, hosts []string) bool {
		return len(patterns) == 0 || slices.ContainsFunc(hosts, func(host string) bool { return coversHost(patterns, host) })
	}
	return covers(a, b) || covers(b, a)
}
