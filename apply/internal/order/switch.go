package order

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render/annotation"
)

// orderSwitches keeps a ready backend behind each Service that has one.
func (g *graph) orderSwitches() {
	for _, s := range g.serviceList {
		if s.offer != nil && s.offer.IsWritten && s.live != nil && !s.isDeleted() {
			s.goWith(s.offer)
		}

		if s.isCreated() && slices.ContainsFunc(g.callers[s.Key], call.holdsBackPods) {
			g.delayCreation(s)
		}

		served := g.listReady(s.live)
		if len(served) == 0 || s.isDeleted() && !s.IsDeferred {
			continue
		}

		g.delaySwitch(s, served)
		for _, workload := range listWorkloads(served) {
			g.keepBackend(s, workload, served)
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
func (g *graph) delayCreation(s *service) {
	starting := g.listStarting(s.final)
	if slices.ContainsFunc(starting, s.final.isForDiscovery) {
		return
	}

	for _, provider := range starting {
		s.isDelayed = true
		g.awaitProvider(s.node, provider)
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
func (g *graph) delaySwitch(s *service, served []*version) {
	if !s.isChanged() || s.isDeleted() || !slices.ContainsFunc(s.live.addUpcoming(served), s.leaves) {
		return
	}

	starting := g.listStarting(s.final)
	if g.IsUnordered && len(starting) > 0 {
		g.interruptService(s, ReasonUnordered, "it leaves its ready pods before the new pods are ready", "apply the other changes first")
		return
	}
	if len(g.listProviders(s.final)) == 0 {
		g.findEmptied(s)
	}
	if slices.ContainsFunc(starting, s.final.isForDiscovery) {
		return
	}

	for _, provider := range starting {
		s.isDelayed = true
		g.awaitProvider(s.node, provider)
		if annotation.SkipsWait(provider.Desired) {
			g.warn(`%s leaves its old pods whether or not %s is ready, because of %s: "false"`, s.Key, provider.Key, api.AnnotationWait)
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
func (g *graph) keepBackend(s *service, workload *node, served []*version) {
	isEnding := func(v *version) bool { return v.workload == workload && !v.outlastsRollout }
	if !slices.ContainsFunc(served, isEnding) || !workload.IsWritten && !workload.rolls() {
		return
	}

	staysBehind := s.final.selects(workload.next) || s.isDeleted()
	switch {
	case workload.wantsPods() && staysBehind && s.live.selects(workload.next):
	case workload.wantsPods() && staysBehind && s.bridge == nil:
		g.buildBridge(s, served)
	case workload.wantsPods() && staysBehind:
	case workload.wantsPods() && !workload.rolls():
	case workload.isDeleted(): // see findRemovals
	default:
		g.holdBackend(s, workload)
	}
}

// holdBackend lets the change that takes a workload out of a Service wait until nothing needs it there.
func (g *graph) holdBackend(s *service, workload *node) {
	if s.isDelayed {
		workload.follow(s.node, edge{isOptional: true})
		return
	}

	for _, provider := range g.listStarting(s.final) {
		workload.follow(provider, edge{isStrict: true, isOptional: true})
	}
	if len(g.listProviders(s.final)) > 0 {
		return
	}

	for _, c := range g.callers[s.Key] {
		if c.isRunning() && c.isEnding() && c.caller != workload && !c.caller.isDeleted() {
			workload.outlast(c.caller)
		}
	}
	g.findEmptied(s)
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
