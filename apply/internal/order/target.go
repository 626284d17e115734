package order

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// orderTargets handles the ports of Services whose target the new pods lack. It needs all other edges.
func (g *graph) orderTargets() {
	for _, s := range g.serviceList {
		if len(g.listReady(s.live)) == 0 || (s.isDeleted() && !s.IsDeferred) {
			continue
		}

		for _, port := range s.live.Spec.Ports {
			if slices.Contains(g.result.KeptPorts[s.Key], port.Port) {
				g.holdKeptPort(s, port)
			} else if _, stays := s.final.findPort(port); stays || s.isDeleted() {
				g.findTargetConflicts(s, port)
				g.findLostTarget(s, port)
			}
		}
	}
}

// holdKeptPort lets the pods that lack a kept port wait until its callers have ended.
func (g *graph) holdKeptPort(s *service, port corev1.ServicePort) {
	calls := slices.DeleteFunc(g.listPortCalls(s, port), func(c call) bool { return !c.isEnding() || c.isByName() })

	for _, workload := range g.listProviders(s.final) {
		held := workload
		if !workload.isStarting() && !s.live.selects(workload.next) {
			held = s.node
		}
		if s.isServedBy(workload.next, port) || (held == workload && !workload.isStarting()) {
			continue
		}

		if slices.ContainsFunc(calls, func(c call) bool { return !g.mayEndBefore(c.caller, held) }) {
			g.interruptPort(s, port, workload, calls)
			continue
		}
		for _, c := range calls {
			held.outlast(c.caller)
		}
	}
}

// mayEndBefore reports whether the running version of a caller can end before a node changes.
func (g *graph) mayEndBefore(caller, n *node) bool {
	isUnmet := func(c call) bool { return !g.isMet(c) && g.findService(c).final.selects(n.next) }
	isRetiring := slices.ContainsFunc(caller.running, func(v *version) bool { return v.outlastsRollout || caller.isDeleted() })
	return !n.isPrepared && !isRetiring && !caller.reaches(n, map[*node]bool{}) && !slices.ContainsFunc(caller.nextCalls, isUnmet)
}

// findTargetConflicts reports a port that stays, if no target fits both versions of its pods.
func (g *graph) findTargetConflicts(s *service, port corev1.ServicePort) {
	final, stays := s.final.findPort(port)
	for _, next := range g.listSelected(s.widen()) {
		isBackend := next.isNext() && next.workload.isStarting() && (s.isDeleted() || s.final.selects(next))
		if !isBackend || s.isServedBy(next, port) {
			continue
		}

		if stays {
			target := findTarget(final)
			g.result.Unreachable[next.workload.Key] = fmt.Sprintf("%s leads to their port %s only afterwards", s.Key, target.String())
		}

		isUnserved := func(v *version) bool { return !s.isServedBy(v, final) }
		if !stays || s.isDelayed || slices.ContainsFunc(g.listReady(s.live), isUnserved) {
			g.interruptPort(s, port, next.workload, g.listPortCalls(s, port))
		}
	}
}

// findLostTarget reports a port that answers now, and whose final target no desired pod has.
func (g *graph) findLostTarget(s *service, port corev1.ServicePort) {
	final, stays := s.final.findPort(port)
	target := findTarget(final)
	providers := g.listProviders(s.final)
	if !stays || len(providers) == 0 {
		return
	}

	// A container need not declare a number, so only pods that declare their ports can lack one.
	isName := target.Type == intstr.String
	answersNow := func(v *version) bool { return v.declaresPort(findTarget(port)) || isName && s.isServedBy(v, port) }
	mayAnswer := func(n *node) bool { return n.next.declaresPort(target) || !isName && len(n.next.listPorts()) == 0 }
	if slices.ContainsFunc(g.listReady(s.live), answersNow) && !slices.ContainsFunc(providers, mayAnswer) {
		g.addInterruption(Interruption{
			Key: s.Key, Reason: ReasonRemoved,
			Why:  fmt.Sprintf("its port %d is left without pods, because %s declares no port %s", port.Port, providers[0].Key, target.String()),
			Hint: "let the targetPort name a port of the containers",
		}, g.listPortCalls(s, port))
	}
}

// listPortCalls returns the running calls to one port of a Service.
func (g *graph) listPortCalls(s *service, port corev1.ServicePort) []call {
	return slices.DeleteFunc(slices.Clone(g.callers[s.Key]), func(c call) bool {
		return !c.isRunning() || !slices.Contains(s.live.selectPorts(c.ports), port)
	})
}

// interruptPort reports a port whose target the new pods of a workload lack.
func (g *graph) interruptPort(s *service, port corev1.ServicePort, workload *node, calls []call) {
	target := findTarget(port)
	g.addInterruption(Interruption{
		Key: s.Key, Reason: ReasonTargetPort,
		Why:  fmt.Sprintf("requests to the new pods of %s fail while it leads to port %s, which only the old pods have", workload.Key, target.String()),
		Hint: s.adviseTarget(port),
	}, calls)
}

// adviseTarget says how both versions can answer on a live port.
func (s *service) adviseTarget(port corev1.ServicePort) string {
	switch {
	case s.dropsPort(port):
		return "let the new pods serve the old port too, and remove it in a later apply"
	case findTarget(port).Type == intstr.String:
		return `while the name changes, use the port's number as the targetPort; the library's apps do that with compat: targetPort: "target"`
	}
	return "give the port a name in an earlier apply, and use that name as the targetPort"
}
