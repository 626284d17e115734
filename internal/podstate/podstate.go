// Package podstate reads what a pod's status says to the loops that keep pods:
// since when it is ready, whether and when it has ended. It is pure.
package podstate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Ended reports whether a pod has ended, well or not.
func Ended(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// IsOverdue reports whether the grace period of a deleted pod ended at least a minute ago.
// Until then the pod may still run: a node counts the period from when it learns of the
// deletion, and a busy node is late. The pod of a lost node stays overdue for good.
func IsOverdue(p *corev1.Pod, now time.Time) bool {
	return p.DeletionTimestamp != nil && now.Sub(p.DeletionTimestamp.Time) >= time.Minute
}

// MarkDisrupted sets the condition DisruptionTarget, which says that the cluster
// ends the pod through no fault of its own. The first cause stays.
func MarkDisrupted(s *corev1.PodStatus, reason, message string, now time.Time) {
	c := corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: reason, Message: message, LastTransitionTime: metav1.NewTime(now)}
	switch i := slices.IndexFunc(s.Conditions, func(have corev1.PodCondition) bool { return have.Type == c.Type }); {
	case i < 0:
		s.Conditions = append(s.Conditions, c)
	case s.Conditions[i].Status != corev1.ConditionTrue:
		s.Conditions[i] = c
	}
}

// FindDisruption returns a pod's condition DisruptionTarget, or nil unless that is true.
func FindDisruption(p *corev1.Pod) *corev1.PodCondition {
	for i, c := range p.Status.Conditions {
		if c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue {
			return &p.Status.Conditions[i]
		}
	}
	return nil
}

// ReadySince returns since when a pod is ready; false when it is not.
func ReadySince(p *corev1.Pod) (time.Time, bool) {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			return c.LastTransitionTime.Time, true
		}
	}
	return time.Time{}, false
}

// IsReady reports whether a pod's Ready condition is true.
func IsReady(p *corev1.Pod) bool {
	_, ready := ReadySince(p)
	return ready
}

// Ready reports whether a pod is ready, and whether it has been for long enough
// to be available. wait is how long that still takes.
func Ready(p *corev1.Pod, minReadySeconds int32, now time.Time) (ready, available bool, wait time.Duration) {
	since, ok := ReadySince(p)
	if !ok {
		return false, false, 0
	}
	wait = max(0, time.Duration(minReadySeconds)*time.Second-now.Sub(since))
	return true, wait == 0, wait
}

// EndTime is when an ended pod was last heard of.
func EndTime(p *corev1.Pod) time.Time {
	t := p.CreationTimestamp.Time
	for _, c := range p.Status.ContainerStatuses {
		if c.State.Terminated != nil && c.State.Terminated.FinishedAt.After(t) {
			t = c.State.Terminated.FinishedAt.Time
		}
	}
	for _, c := range p.Status.Conditions {
		if c.LastTransitionTime.After(t) {
			t = c.LastTransitionTime.Time
		}
	}
	return t
}

// LongRunningContainers returns a pod's containers followed by its sidecars,
// which are the init containers that keep running.
func LongRunningContainers(s *corev1.PodSpec) []corev1.Container {
	containers := slices.Clip(s.Containers)
	for _, c := range s.InitContainers {
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			containers = append(containers, c)
		}
	}
	return containers
}

// QOSClass classifies a pod by its CPU and memory requests and limits.
func QOSClass(p *corev1.Pod) corev1.PodQOSClass {
	bestEffort, guaranteed := true, true
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			request, limit := c.Resources.Requests[name], c.Resources.Limits[name]
			bestEffort = bestEffort && request.IsZero() && limit.IsZero()
			guaranteed = guaranteed && !limit.IsZero() && request.Equal(limit)
		}
	}
	switch {
	case bestEffort:
		return corev1.PodQOSBestEffort
	case guaranteed:
		return corev1.PodQOSGuaranteed
	}
	return corev1.PodQOSBurstable
}
