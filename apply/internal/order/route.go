package order

import (
	"slices"

	"github.com/writ-dev/writ/cluster/reference"
)

// replacesRoute reports whether a route gets requests that succeed now: its own, the requests of
// a pruned route, or a part of another route's. A new route changes together with a pruned route
// that does not stay, because a controller may refuse two routes for one host.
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

		if n.isCreated() && other.isDeleted() && !other.IsDeferred && other.Key.Namespace == n.Key.Namespace {
			n.goWith(other)
			isServing = true
		}
		isServing = isServing || mayShareHost(hosts, reference.ListRouteHosts(other.Live))
	}
	return isServing
}

// keepRoutes keeps a pruned route until the release is ready, if a route of another kind takes
// over a host. Those two do not conflict, and the new one may never be accepted.
func (g *graph) keepRoutes() {
	hasHosts := func(n *node) bool { return reference.IsRoute(n.Key) && len(reference.ListHostFields(n.Key)) > 0 }
	for _, old := range g.nodes {
		if !old.isDeleted() || old.MakesWayFor.Name != "" || !hasHosts(old) {
			continue
		}

		hosts := reference.ListRouteHosts(old.Live)
		takesOver := func(n *node) bool {
			isAlternative := hasHosts(n) && n.Key.Kind != old.Key.Kind && n.Key.Namespace == old.Key.Namespace
			return isAlternative && !n.Desired.IsZero() && mayShareHost(hosts, reference.ListRouteHosts(n.Desired))
		}
		old.IsDeferred = old.IsDeferred || slices.ContainsFunc(g.nodes, takesOver)
	}
}

// mayShareHost takes a route without known hosts to serve any host.
func mayShareHost(a, b []string) bool {
	covers := func(patterns, hosts []string) bool {
		return len(patterns) == 0 || slices.ContainsFunc(hosts, func(host string) bool { return coversHost(patterns, host) })
	}
	return covers(a, b) || covers(b, a)
}
