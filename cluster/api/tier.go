package api

import (
	"math"

	corev1 "k8s.io/api/core/v1"
)

const (
	// AnnotationTier, set to TierBatch on a pod, lets it run in what other pods
	// request and do not use. It is evicted first, and keeps its ordinary requests.
	AnnotationTier = "writ.dev/tier"
	TierBatch      = "batch"

	// ResourceReclaimableCPU and ResourceReclaimableMemory, among a Node's allocatable
	// resources, are how much of its services' requests batch pods may use. A node
	// has both, possibly zero, if its agent evicts batch pods in favour of services.
	ResourceReclaimableCPU    corev1.ResourceName = "writ.dev/reclaimable-cpu"
	ResourceReclaimableMemory corev1.ResourceName = "writ.dev/reclaimable-memory"
)

// IsBatch reports whether a pod is in the batch tier.
func IsBatch(p *corev1.Pod) bool { return p.Annotations[AnnotationTier] == TierBatch }

// CanReclaim reports whether a node takes CPU and memory back from batch pods by
// itself. On other nodes their requests count like those of any pod.
func CanReclaim(n *corev1.Node) bool {
	_, ok := n.Status.Allocatable[ResourceReclaimableMemory]
	return ok
}

// GetPriority returns a pod's priority for scheduling and eviction. That of a batch
// pod is below all others, whatever its PriorityClass.
func GetPriority(p *corev1.Pod) int32 {
	switch {
	case IsBatch(p):
		return math.MinInt32
	case p.Spec.Priority == nil:
		return 0
	}
	return max(*p.Spec.Priority, math.MinInt32+1)
}
