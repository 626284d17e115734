package job

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/internal/podstate"
)

// countEnded counts the pods that have ended, except those that it returns. Each
// of these holds the failure count of its index until a replacement carries it on.
func (p *decision) countEnded(in input, pods census) (held []pod) {
	p.endIndexes(in.job, pods.ended)
	holders := p.findHolders(in.job, pods)
	var rest []pod
	for _, q := range pods.ended {
		if holder, ok := holders[findIndex(in.job, q)]; ok && holder.UID == q.UID {
			held = append(held, q)
		} else {
			rest = append(rest, q)
		}
	}
	p.count(in.job, rest)
	return held
}

// count adds ended pods to the status. The rest of a backlog follows in the next step.
func (p *decision) count(job *batchv1.Job, pods []pod) {
	for _, q := range pods {
		if len(p.counted) == maxBatch {
			p.backlog = true
			return
		}
		p.counted = append(p.counted, q)
		if q.phase() == corev1.PodSucceeded {
			p.status.Succeeded++
		} else if isCountedFailure(job, q) {
			p.status.Failed++
		}
	}
}

// isCountedFailure reports whether the failure of a pod counts toward the Job's limits.
func isCountedFailure(job *batchv1.Job, q pod) bool {
	action, _ := matchFailurePolicy(job, q)
	return action != batchv1.PodFailurePolicyActionIgnore && (!isIndexed(job) || findIndex(job, q) != noIndex)
}

// writeCounts puts into the status what there will be after the step.
func (p *decision) writeCounts(job *batchv1.Job, pods census) {
	deleted := map[types.UID]bool{}
	for _, q := range p.delete {
		deleted[q.UID] = true
	}
	ready, terminating := int32(0), int32(len(pods.terminating)+len(p.delete))
	for _, q := range pods.active {
		if podstate.IsReady(q.Pod) && !deleted[q.UID] {
			ready++
		}
	}
	p.status.Active = int32(len(pods.active) + len(p.create) - len(p.delete))
	p.status.Ready, p.status.Terminating = &ready, &terminating
	if finished(job) != nil {
		p.status.Succeeded = job.Status.Succeeded
	} else if isIndexed(job) {
		p.status.Succeeded, p.status.CompletedIndexes = int32(p.completed.Len()), p.completed.String()
		if job.Spec.BackoffLimitPerIndex != nil {
			p.status.FailedIndexes = new(p.failed.String())
		}
	}
}

// countSucceeded returns how many completions the Job has.
func (p *decision) countSucceeded(job *batchv1.Job) int {
	if isIndexed(job) {
		return p.completed.Len()
	}
	return int(p.status.Succeeded)
}

func restartsOf(p *corev1.Pod) int32 {
	if p.Spec.RestartPolicy != corev1.RestartPolicyOnFailure {
		return 0 // only sidecars restart, which is not a failed attempt
	}
	var n int32
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		n += c.RestartCount
	}
	return n
}
