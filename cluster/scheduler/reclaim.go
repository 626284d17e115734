package scheduler

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// batchShare is the batch tier's part of a node.
type batchShare struct {
	// reclaims is api.CanReclaim of the node.
	reclaims bool
	// pods counts the batch pods, and used holds their part of the room's CPU and memory.
	pods              int
	used, reclaimable amounts
}

func newBatchShare(n *corev1.Node) batchShare {
	cpu, memory := n.Status.Allocatable[api.ResourceReclaimableCPU], n.Status.Allocatable[api.ResourceReclaimableMemory]
	return batchShare{reclaims: api.CanReclaim(n), reclaimable: amounts{cpu: cpu.MilliValue(), memory: memory.Value()}}
}

// count adds (delta 1) or removes (-1) a batch pod.
func (s *batchShare) count(need []request, delta int) {
	s.pods += delta
	for _, n := range need {
		if s.covers(n.name) {
			s.used.add(n.name, int64(delta)*n.amount)
		}
	}
}

// covers reports whether the node reclaims a resource.
func (s *batchShare) covers(name corev1.ResourceName) bool {
	return s.reclaims && (name == corev1.ResourceCPU || name == corev1.ResourceMemory)
}

// computeFree returns how much of a resource a batch pod, or a service, can get.
func (r *room) computeFree(name corev1.ResourceName, batch bool) int64 {
	free := r.allocatable.get(name) - r.used.get(name)
	switch {
	case !r.batch.covers(name):
		return free
	case !batch:
		return free + r.batch.used.get(name)
	}
	// The node's figure may still include services that have left.
	return free + min(r.batch.reclaimable.get(name), r.used.get(name)-r.batch.used.get(name))
}

// describeShortage says what a pod lacks on the node.
func (r *room) describeShortage(n request, batch bool) refusal {
	if batch && r.batch.covers(n.name) && n.amount <= r.allocatable.get(n.name) {
		return refusal("insufficient free or reclaimable " + n.name + " (waiting for pods to end or services to use less)")
	}
	return refusal("insufficient " + n.name)
}
