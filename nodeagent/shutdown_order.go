package nodeagent

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// orderShutdown returns, for each of the given pod UIDs, those among them that stop
// before it: its direct and indirect consumers. Pods in a cycle stop together.
func orderShutdown(pods []string, grants []*api.Grant) map[string][]string {
	byProvider := map[string][]*api.Grant{}
	for _, g := range grants {
		if g.Spec.Observed {
			continue // It leads from every pod of a namespace.
		}
		for _, port := range g.Spec.Ports {
			for _, e := range slices.Concat(port.Endpoints, port.NotReady) {
				byProvider[e.PodUID] = append(byProvider[e.PodUID], g)
			}
		}
	}

	consumers := map[string]map[string]bool{}
	for _, uid := range pods {
		consumers[uid] = collectConsumers(uid, byProvider)
	}

	before := map[string][]string{}
	for _, uid := range pods {
		for _, other := range pods {
			if consumers[uid][other] && !consumers[other][uid] {
				before[uid] = append(before[uid], other)
			}
		}
	}
	return before
}

// collectConsumers returns the pods, on any node, from which Grants lead to provider.
func collectConsumers(provider string, byProvider map[string][]*api.Grant) map[string]bool {
	consumers := map[string]bool{}
	visited := map[*api.Grant]bool{}
	for queue := []string{provider}; len(queue) > 0; queue = queue[1:] {
		for _, g := range byProvider[queue[0]] {
			if visited[g] {
				continue
			}
			visited[g] = true

			for _, source := range g.Spec.From {
				consumers[source.PodUID] = true
				queue = append(queue, source.PodUID)
			}
		}
	}
	return consumers
}
