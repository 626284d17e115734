package order

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render/annotation"
)

// serviceSwitch is the move of one Service from its live backends to its final ones.
type serviceSwitch struct {
	*service
	graph *graph
	// served are the versions that answer now.
	served []*version
}

// orderSwitches keeps a ready backend behind each Service that has one.
func orderSwitches(g *graph) {
	for _, service := range g.serviceList {
		s := serviceSwitch{service, g, g.listReady(service.live)}
		if s.offer != nil && s.offer.IsWritten && s.live != nil && !s.isDeleted() {
			s.goWith(s.offer)
		}

		if s.isCreated() && slices.ContainsFunc(g.callers[s.Key], call.holdsBackPods) {
			s.delayCreation()
		}
		if len(s.served) == 0 || s.isDeleted() && !s.IsDeferred {
			continue
		}

		s.delaySwitch()
		for _, workload := range listWorkloads(s.served) {
			s.keepBackend(workload)
		}
	}
}

// holdsBackPods reports whether Writ's server replaces serving pods as soon as the missing target of
// a live call exists, because their variables then have a value.
func (c call) holdsBackPods() bool {
	if c.rule == nil || !c.caller.hasReadyPods() {
		return false
	}

	d := decode[api.Dependency](api.DependencyKind, c.rule.Live)
	return d != nil && d.Spec.HasVariables()
}

// delayCreation lets a new Service wait for its backends.
func (s serviceSwitch) delayCreation() {
	starting := s.graph.listStarting(s.final)
	if slices.ContainsFunc(starting, s.final.isForDiscovery) {
		return
	}

	for _, provider := range starting {
		s.isDelayed = true
		rollout{s.node, s.graph}.awaitProvider(provider)
	}
	if s.offer != nil {
		s.goWith(s.offer)
	}
}

func listWorkloads(versions []*version) (workloads []*node) {
	for _, v := range versions {
		if !slices.Contains(workloads, v.workload) {
			workloads = append(workloads, v.workload)
		}
	}
	return workloads
}

// delaySwitch lets a Service that leaves ready pods wait for its new backends.
func (s serviceSwitch) delaySwitch() {
	if !s.isChanged() || s.isDeleted() || !slices.ContainsFunc(s.live.addUpcoming(s.served), s.leaves) {
		return
	}

	starting := s.graph.listStarting(s.final)
	if s.graph.IsUnordered && len(starting) > 0 {
		s.graph.interruptService(s.service, ReasonUnordered, "it leaves its ready pods before the new pods are ready", "apply the other changes first")
		return
	}
	if len(s.graph.listProviders(s.final)) == 0 {
		s.graph.findEmptied(s.service)
	}
	if slices.ContainsFunc(starting, s.final.isForDiscovery) {
		return
	}

	for _, provider := range starting {
		s.isDelayed = true
		rollout{s.node, s.graph}.awaitProvider(provider)
		if annotation.SkipsWait(provider.Desired) {
			s.graph.warn(`%s leaves its old pods whether or not %s is ready, because of %s: "false"`, s.Key, provider.Key, api.AnnotationWait)
		}
	}
}

// leaves reports whether the final form of a Service no longer gets an answer from a version.
func (s *service) leaves(v *version) bool {
	if !s.final.selects(v) {
		return true
	}

	for _, port := range s.live.Spec.Ports {
		if next, stays := s.final.findPort(port); stays && s.isServedBy(v, port) && !s.isServedBy(v, next) {
			return true
		}
	}
	return false
}

// keepBackend keeps the rollout of a workload from emptying a Service that leads to it now.
func (s serviceSwitch) keepBackend(workload *node) {
	isEnding := func(v *version) bool { return v.workload == workload && !v.outlastsRollout }
	if !slices.ContainsFunc(s.served, isEnding) || !workload.IsWritten && !workload.rolls() {
		return
	}

	staysBehind := s.final.selects(workload.next) || s.isDeleted()
	switch {
	case workload.wantsPods() && staysBehind && s.live.selects(workload.next):
	case workload.wantsPods() && staysBehind && s.bridge == nil:
		s.buildBridge()
	case workload.wantsPods() && staysBehind:
	case workload.wantsPods() && !workload.rolls():
	case workload.isDeleted(): // see findRemovals
	default:
		s.holdBackend(workload)
	}
}

// holdBackend lets the change that takes a workload out of a Service wait until nothing needs it there.
func (s serviceSwitch) holdBackend(workload *node) {
	if s.isDelayed {
		workload.follow(s.node, edge{isOptional: true})
		return
	}

	for _, provider := range s.graph.listStarting(s.final) {
		workload.follow(provider, edge{isStrict: true, isOptional: true})
	}
	if len(s.graph.listProviders(s.final)) > 0 {
		return
	}

	for _, c := range s.graph.callers[s.Key] {
		if c.isRunning() && c.isEnding() && c.caller != workload && !c.caller.isDeleted() {
			workload.outlast(c.caller)
		}
	}
	s.graph.findEmptied(s.service)
}

// findEmptied reports a Service that keeps its callers and is left without pods.
func (g *graph) findEmptied(s *service) {
	isMoved := s.final != nil && s.isChanged() && slices.ContainsFunc(g.listSelected(s.final), (*version).isNext)
	staysCalled := slices.ContainsFunc(g.callers[s.Key], func(c call) bool {
		return c.isRunning() && slices.ContainsFunc(c.caller.nextCalls, func(next call) bool { return next.service == s.Key })
	})

	if isMoved || staysCalled {
		g.interruptService(s, ReasonRemoved, "it is left without pods, so all requests to it will fail", "give its workload replicas, or remove its callers first")
	}
}
