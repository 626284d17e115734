package node

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/object"
)

// outagePeriod is how often a paused node checks whether the others have returned.
const outagePeriod = 10 * time.Second

// areMostNodesSilent counts a node from half of its grace period, because nodes that
// are cut off together become unreachable one by one.
func (r *reconciler) areMostNodesSilent() bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	silent := 0
	for _, h := range r.heard {
		if r.Now().Sub(h.at) > h.grace/2 {
			silent++
		}
	}
	return 2*silent > len(r.heard)
}

// evictUnlessOutage is evictIntolerant, but spares the pods of an unreachable node while
// most nodes are. The fault is then probably the servers' or the network's, and the other
// nodes have no capacity for the pods. Their tolerations start again afterwards.
func (r *reconciler) evictUnlessOutage(ctx context.Context, o object.Object, n *corev1.Node, unreachable bool) (time.Duration, error) {
	taints := listEvictingTaints(n, unreachable)
	if !unreachable || !r.areMostNodesSilent() {
		delete(r.paused, n.Name)
		return r.evictIntolerant(ctx, n.Name, taints)
	}

	if !r.paused[n.Name] {
		r.paused[n.Name] = true
		r.Record(ctx, component, o, corev1.EventTypeWarning, "EvictionsPaused",
			"Most nodes are unreachable, so the pods of "+n.Name+" stay; if its machine is off for good, delete the Node")
	}

	next, err := r.evictIntolerant(ctx, n.Name, slices.DeleteFunc(taints, isHealthTaint))
	return min(next, outagePeriod), err
}
