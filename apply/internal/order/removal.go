package order

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
)

// findRemovals reports what the desired version removes although it is still asked for.
func (g gapFinder) findRemovals() {
	for _, n := range g.nodes {
		for _, c := range n.nextCalls {
			g.findRemovedService(c)
		}
		if n.IsWritten {
			g.findRemovedHosts(n)
			g.findLostAddress(n)
			g.findDeadBackends(n)
			g.findStoppedJob(n)
		}
	}

	for _, s := range g.serviceList {
		stays := func(v *version) bool { return !v.workload.isDeleted() }
		if !s.isDeleted() && len(g.listProviders(s.final)) == 0 && !slices.ContainsFunc(g.listReady(s.live), stays) {
			g.findEmptied(s)
		}
	}

	for _, doc := range g.Declarations { // a policy may have left them out
		if c, isKnown := g.readRule(nil, doc); isKnown {
			g.findRemovedService(c)
		}
	}
}

// findStoppedJob reports a Job or CronJob whose running pods the apply deletes.
func (g gapFinder) findStoppedJob(n *node) {
	isJob := n.is(api.Job) || n.is(api.CronJob)
	if !isJob || !HasPods(n.Live) || n.Recorded.IsZero() || n.Live.Meta().Annotations[api.AnnotationHookRun] != "" {
		return
	}

	if n.isDeleted() {
		g.interrupt(n, ReasonRemoved, "it is running, and is stopped before it has finished", "apply again when it has finished")
	}
}

// findRemovedService reports a pruned Service that a desired call goes to.
func (g gapFinder) findRemovedService(c call) {
	if s := g.services[c.service]; s != nil && s.isDeleted() && !c.caller.isDeleted() {
		g.interruptService(s, ReasonRemoved, fmt.Sprintf("it is deleted, and %s still uses it", c.caller.Key), "also remove the Dependency or the route that names it")
	}
}

// findRemovedHosts reports the hosts that a route serves now, and that no desired route has.
func (g gapFinder) findRemovedHosts(route *node) {
	hosts := reference.ListRouteHosts(route.Live)
	if len(hosts) == 0 || !slices.ContainsFunc(route.liveCalls, g.isAnswered) {
		return
	}

	// A route without hosts, or one whose hosts Writ cannot read, may serve any.
	for _, n := range g.nodes {
		if n.Desired.IsZero() || !n.isRoute {
			continue
		}

		if len(n.hosts) == 0 && n.IsWritten {
			return
		}
		hosts = slices.DeleteFunc(hosts, func(host string) bool { return coversHost(n.hosts, host) })
	}

	if len(hosts) > 0 {
		g.addInterruption(Interruption{
			Key: route.Key, Reason: ReasonRemoved, Hosts: hosts,
			Why:  "the release no longer serves " + strings.Join(hosts, ", "),
			Hint: "keep each old host until its clients have moved",
		}, nil)
	}
}

// findDeadBackends reports a route that takes requests from a backend that answers, and has a new
// backend that does not exist.
func (g gapFinder) findDeadBackends(route *node) {
	if !reference.IsRoute(route.Key) {
		return
	}

	for _, c := range route.nextCalls {
		problem := g.explainDeadBackend(c)
		if problem == "" || slices.ContainsFunc(route.liveCalls, c.hasSameTarget) {
			continue
		}

		hosts := route.hosts
		losesRequests := func(old *node) bool {
			isDropped := func(c call) bool { return g.isAnswered(c) && !slices.ContainsFunc(old.nextCalls, c.hasSameTarget) }
			return reference.IsRoute(old.Key) && mayShareHost(hosts, reference.ListRouteHosts(old.Live)) && slices.ContainsFunc(old.liveCalls, isDropped)
		}
		if slices.ContainsFunc(g.nodes, losesRequests) {
			g.addInterruption(Interruption{
				Key: route.Key, Reason: ReasonRemoved, Hosts: hosts,
				Why: "its requests go to " + problem, Hint: "correct the backend, or create it first",
			}, nil)
		}
	}
}

// explainDeadBackend describes the target of a desired call if that is known not to exist, or returns "".
func (g gapFinder) explainDeadBackend(c call) string {
	if slices.Contains(g.MissingServices, c.service) {
		return c.service.String() + ", which does not exist"
	}

	f := g.findService(c).final
	if f != nil && f.Spec.ExternalName == "" && len(c.ports) > 0 && len(f.selectPorts(c.ports)) == 0 {
		return fmt.Sprintf("%s, which has no port %s", c.service, c.ports[0])
	}
	return ""
}

// coversHost reports whether any of patterns, which may begin with "*.", matches a host.
func coversHost(patterns []string, host string) bool {
	_, domain, _ := strings.Cut(host, ".")
	return slices.Contains(patterns, host) || slices.Contains(patterns, "*."+domain) || slices.Contains(patterns, "*")
}

// mayShareHost takes a route without known hosts to serve any host.
func mayShareHost(a, b []string) bool {
	covers := func(patterns, hosts []string) bool {
		return len(patterns) == 0 || slices.ContainsFunc(hosts, func(host string) bool { return coversHost(patterns, host) })
	}
	return covers(a, b) || covers(b, a)
}
