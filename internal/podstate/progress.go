package podstate

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// IsInterrupted reports whether a pod was deleted or disrupted. Its exit code then says
// nothing about its work, because many programs exit with 0 on SIGTERM.
func IsInterrupted(p *corev1.Pod) bool {
	return p.DeletionTimestamp != nil || FindDisruption(p) != nil
}

// HasCompleted reports whether a pod has succeeded without an interruption.
func HasCompleted(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded && !IsInterrupted(p)
}

// AwaitsOtherScheduler reports whether a pod has no node, and names a scheduler of its own.
func AwaitsOtherScheduler(p *corev1.Pod) bool {
	return p.Spec.NodeName == "" && p.Spec.SchedulerName != "" && p.Spec.SchedulerName != corev1.DefaultSchedulerName
}

// ExplainWait says what keeps a pod from running, or returns "" if it reports no obstacle.
func ExplainWait(p *corev1.Pod) string {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Message
		}
	}
	if AwaitsOtherScheduler(p) {
		return "the scheduler " + p.Spec.SchedulerName + " has not bound it"
	}
	if c := FindDisruption(p); c != nil {
		return "disrupted: " + c.Message
	}

	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		w := c.State.Waiting
		if w == nil {
			continue
		}

		isRoutine := w.Reason == "ContainerCreating" || w.Reason == "PodInitializing"
		if !isRoutine || w.Message != "" {
			return strings.TrimSuffix(w.Reason+": "+w.Message, ": ")
		}
	}
	return ""
}
