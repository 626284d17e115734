package order

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/object"
)

// portTarget is one live port of a Service, whose target may differ between the versions of its pods.
type portTarget struct {
	*service
	graph *graph
	port  corev1.ServicePort
}

// orderTargets handles the ports of Services whose target the new pods lack. It needs all other edges.
func orderTargets(g *graph) (unreachable map[object.Key]string) {
	unreachable = map[object.Key]string{}
	for _, s := range g.serviceList {
		if len(g.listReady(s.live)) == 0 || (s.isDeleted() && !s.IsDeferred) {
			continue
		}

		for _, port := range s.live.Spec.Ports {
			t := portTarget{s, g, port}
			if slices.Contains(s.keptPorts, port.Port) {
				t.holdKeptPort()
			} else if !s.final.lacks(port) || s.isDeleted() {
				t.findTargetConflicts(unreachable)
				t.findLostTarget()
			}
		}
	}
	return unreachable
}

// holdKeptPort lets the pods that lack a kept port wait until its callers have ended.
func (t portTarget) holdKeptPort() {
	calls := slices.DeleteFunc(t.listPortCalls(), func(c call) bool { return !c.isEnding() || c.isByName() })

	for _, workload := range t.graph.listProviders(t.final) {
		held := workload
		if !workload.isStarting() && !t.live.selects(workload.next) {
			held = t.node
		}
		if t.isServedBy(workload.next, t.port) || (held == workload && !workload.isStarting()) {
			continue
		}

		if slices.ContainsFunc(calls, func(c call) bool { return !t.mayEndBefore(c.caller, held) }) {
			t.interruptPort(workload, calls)
			continue
		}
		for _, c := range calls {
			held.outlast(c.caller)
		}
	}
}

// mayEndBefore reports whether the running version of a caller can end before a node changes.
func (t portTarget) mayEndBefore(caller, n *node) bool {
	isUnmet := func(c call) bool { return !t.graph.isMet(c) && t.graph.findService(c).final.selects(n.next) }
	isRetiring := slices.ContainsFunc(caller.running, func(v *version) bool { return v.outlastsRollout || caller.isDeleted() })
	return !n.isPrepared && !isRetiring && !caller.reaches(n, map[*node]bool{}) && !slices.ContainsFunc(caller.nextCalls, isUnmet)
}

// findTargetConflicts reports a port that stays, if no target fits both versions of its pods.
func (t portTarget) findTargetConflicts(unreachable map[object.Key]string) {
	final, stays := t.final.findPort(t.port)
	for _, next := range t.graph.listSelected(t.widen()) {
		isBackend := next.isNext() && next.workload.isStarting() && (t.isDeleted() || t.final.selects(next))
		if !isBackend || t.isServedBy(next, t.port) {
			continue
		}

		if stays {
			target := findTarget(final)
			unreachable[next.workload.Key] = fmt.Sprintf("%s leads to their port %s only afterwards", t.Key, target.String())
		}

		isUnserved := func(v *version) bool { return !t.isServedBy(v, final) }
		if !stays || t.isDelayed || slices.ContainsFunc(t.graph.listReady(t.live), isUnserved) {
			t.interruptPort(next.workload, t.listPortCalls())
		}
	}
}

// findLostTarget reports a port that answers now, and whose final target no desired pod has.
func (t portTarget) findLostTarget() {
	final, stays := t.final.findPort(t.port)
	target := findTarget(final)
	providers := t.graph.listProviders(t.final)
	if !stays || len(providers) == 0 {
		return
	}

	// A container need not declare a number, so only pods that declare their ports can lack one.
	isName := target.Type == intstr.String
	answersNow := func(v *version) bool { return v.declaresPort(findTarget(t.port)) || isName && t.isServedBy(v, t.port) }
	mayAnswer := func(n *node) bool { return n.next.declaresPort(target) || !isName && len(n.next.listPorts()) == 0 }
	if slices.ContainsFunc(t.graph.listReady(t.live), answersNow) && !slices.ContainsFunc(providers, mayAnswer) {
		t.graph.addInterruption(Interruption{
			Key: t.Key, Reason: ReasonRemoved,
			Why:  fmt.Sprintf("its port %d is left without pods, because %s declares no port %s", t.port.Port, providers[0].Key, target.String()),
			Hint: "let the targetPort name a port of the containers",
		}, t.listPortCalls())
	}
}

// listPortCalls returns the running calls to the port.
func (t portTarget) listPortCalls() []call {
	return slices.DeleteFunc(slices.Clone(t.graph.callers[t.Key]), func(c call) bool {
		return !c.isRunning() || !slices.Contains(t.live.selectPorts(c.ports), t.port)
	})
}

// interruptPort reports a port whose target the new pods of a workload lack.
func (t portTarget) interruptPort(workload *node, calls []call) {
	target := findTarget(t.port)
	t.graph.addInterruption(Interruption{
		Key: t.Key, Reason: ReasonTargetPort,
		Why:  fmt.Sprintf("requests to the new pods of %s fail while it leads to port %s, which only the old pods have", workload.Key, target.String()),
		Hint: t.adviseTarget(t.port),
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
