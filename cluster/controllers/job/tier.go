package job

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/podstate"
)

// maxClockSkew allows for a node's clock that is behind the server's, and for times in whole seconds.
const maxClockSkew = 2 * time.Second

// findBatchDisruption returns the condition with which the cluster ended a pod of the
// batch tier, or nil. That is routine there, so it is never a failure of the Job.
func findBatchDisruption(p *corev1.Pod) *corev1.PodCondition {
	if !api.IsBatch(p) {
		return nil
	}
	return podstate.FindDisruption(p)
}

// phase is the pod's phase for its Job. A batch pod that a disruption stopped has
// failed even if it exited with 0, because its work may be incomplete.
func (p pod) phase() corev1.PodPhase {
	d := findBatchDisruption(p.Pod)
	if d == nil || p.Status.Phase != corev1.PodSucceeded {
		return p.Status.Phase
	}
	wasStopped := func(c corev1.ContainerStatus) bool {
		return c.State.Terminated == nil || d.LastTransitionTime.Sub(c.State.Terminated.FinishedAt.Time) <= maxClockSkew
	}
	// The agent sets its reason only on pods that it stops, and possibly after they have.
	if d.Reason == corev1.PodReasonTerminationByKubelet || slices.ContainsFunc(p.Status.ContainerStatuses, wasStopped) {
		return corev1.PodFailed
	}
	return corev1.PodSucceeded
}
