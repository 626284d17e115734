package job

import (
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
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

func isHook(job *batchv1.Job) bool { return job.Annotations[api.AnnotationHookRun] != "" }

// isPrerequisite reports whether Writ starts other work when the Job succeeds.
func isPrerequisite(job *batchv1.Job) bool {
	return isHook(job) || job.Labels[api.LabelWorkflow] != ""
}

// mustRepeat reports whether the pod's exit code is void.
func (p pod) mustRepeat() bool { return p.isPrerequisite && podstate.IsInterrupted(p.Pod) }

// phase is the pod's phase for its Job. An interrupted step, hook or batch pod has
// failed even if it exited with 0, because its work may be incomplete.
func (p pod) phase() corev1.PodPhase {
	if p.mustRepeat() && podstate.Ended(p.Pod) {
		return corev1.PodFailed
	}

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
