package order

import "slices"

// avoidLoops keeps the new calls of a workload from leading back to it through old pods, as when
// a dependency changes its direction. The workload then waits for all that it is to call.
func (g *graph) avoidLoops(n *node) {
	added := slices.DeleteFunc(slices.Clone(n.nextCalls), func(c call) bool {
		isFromAttempt := c.rule != nil && c.rule.IsFromAttempt // a rule may precede its consumer
		return !isFromAttempt && slices.ContainsFunc(n.liveCalls, func(live call) bool { return live.service == c.service })
	})
	if n.next == nil || len(added) == 0 {
		return
	}

	providers := g.listReached(added, func(w *node) []call { return w.nextCalls })
	mixed := g.listReached(added, func(w *node) []call { return slices.Concat(w.liveCalls, w.nextCalls) })
	if slices.Contains(providers, n) || !slices.Contains(mixed, n) {
		return
	}

	for _, provider := range providers {
		if provider.hasReadyPods() && provider.isStarting() {
			n.follow(provider, edge{isStrict: true, isOptional: true})
		}
	}
}

// listReached returns the workloads that some calls lead to, directly or through the calls that listCalls returns.
func (g *graph) listReached(calls []call, listCalls func(*node) []call) (reached []*node) {
	isReached := map[*node]bool{}
	for calls = slices.Clone(calls); len(calls) > 0; calls = calls[1:] {
		for _, provider := range g.listProviders(g.findService(calls[0]).final) {
			if !isReached[provider] {
				isReached[provider] = true
				reached = append(reached, provider)
				calls = append(calls, listCalls(provider)...)
			}
		}
	}
	return reached
}
