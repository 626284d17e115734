package order

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
)

// keepPolicies keeps the policies that are about a Service or about pods which stay for now.
func (g *graph) keepPolicies() {
	for _, n := range g.nodes {
		policy := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, n.Live)
		if policy == nil || !n.IsWritten || FindConsumer(n.Live).Name != "" || IsCopy(n.Live) {
			continue
		}

		for _, workload := range g.workloads {
			if workload.Key.Namespace == n.Key.Namespace && slices.ContainsFunc(workload.running, func(v *version) bool { return matches(&policy.Spec.PodSelector, v.labels) }) {
				g.keepPolicy(n, workload)
			}
		}
	}
}

func (g *graph) keepPolicy(policy, workload *node) {
	switch next := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, policy.Desired); {
	case lower.IsPolicy(policy.Live):
		if g.needsGeneratedPolicy(policy, workload) {
			g.keepRule(policy)
		}
	case next == nil:
		// The generated policies that replace it admit only pods with Writ's labels.
		gainsLabels := lower.FindRelease(workload.Live) == "" && lower.FindRelease(workload.Desired) != "" && workload.mayHaveTraffic()
		policy.IsDeferred = policy.IsDeferred || workload.retires() || gainsLabels && g.isolates(policy.Key.Namespace)
	case workload.retires() || workload.rolls():
		isLeft := func(v *version) bool { return v.isReady && !matches(&next.Spec.PodSelector, v.labels) }
		if slices.ContainsFunc(workload.running, isLeft) {
			g.warn("%s stops applying to the old pods of %s while they still serve; to avoid this, give it a new name", policy.Key, workload.Key)
		}
	}
}

// needsGeneratedPolicy reports whether the running pods of a workload still need the live form of
// a policy that the apply changes or deletes.
func (g *graph) needsGeneratedPolicy(policy, workload *node) bool {
	s := g.findPolicyService(policy.Live, func(s *service) *form { return s.live })
	switch {
	case policy.isDeleted() && (workload.retires() || (s != nil && s.IsDeferred)):
		return true
	case !workload.mayHaveTraffic():
		return false
	case !policy.isDeleted() && workload.changesRelease():
		return true
	case s == nil:
		return false
	}

	// It may be all that opens a port whose callers move away.
	isKept := func(port corev1.ServicePort) bool {
		return s.dropsPort(port) && slices.Contains(g.result.KeptPorts[s.Key], port.Port)
	}
	return slices.ContainsFunc(s.live.Spec.Ports, isKept) || slices.ContainsFunc(g.callers[s.Key], g.leavesTarget)
}

// leavesTarget reports whether the requests of a route move away from the target of a live call.
func (g *graph) leavesTarget(c call) bool {
	if !reference.IsRoute(c.caller.Key) || !c.isEnding() {
		return false
	}
	if c.caller.isDeleted() {
		return slices.ContainsFunc(g.nodes, func(n *node) bool { return n.isCreated() && reference.IsRoute(n.Key) })
	}

	s := g.services[c.service]
	return !slices.ContainsFunc(c.caller.nextCalls, func(next call) bool {
		sharesTarget := func(port corev1.ServicePort) bool {
			return slices.ContainsFunc(s.live.selectPorts(c.ports), func(live corev1.ServicePort) bool { return findTarget(live) == findTarget(port) })
		}
		return next.service == c.service && slices.ContainsFunc(s.final.selectPorts(next.ports), sharesTarget)
	})
}

// isolates reports whether the release is to enforce its Dependencies in a namespace.
func (g *graph) isolates(namespace string) bool {
	return slices.ContainsFunc(g.nodes, func(n *node) bool { return n.Key.Namespace == namespace && lower.IsDefaultPolicy(n.Desired) })
}
