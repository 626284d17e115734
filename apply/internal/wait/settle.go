package wait

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/render/annotation"
)

// A container without a probe is ready as soon as it starts. That is evidence only once
// it has kept running for a while.

// containerRun identifies one run of a container.
type containerRun struct {
	pod, container string
	// id tells runs apart where a resumed cluster does not count a restart.
	id       string
	restarts int32
}

func lacksProbe(c corev1.Container) bool { return c.ReadinessProbe == nil && c.StartupProbe == nil }

// findSettleTime returns how long the new containers of an object are watched, or zero.
func (e *evaluator) findSettleTime(o object.Object) time.Duration {
	isWorkload := slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o) })
	if !isWorkload || api.Job.Is(o) || api.CronJob.Is(o) {
		return 0
	}
	if template, _ := api.PodTemplate(o); template == nil || !slices.ContainsFunc(template.Spec.Containers, lacksProbe) {
		return 0
	}

	settle, _ := annotation.ParseSettle(o, e.goal.Settle) // checks reject an invalid one
	return settle
}

// evaluateSettling holds back a ready workload while a container without a probe is new.
func (e *evaluator) evaluateSettling(o object.Object, view converge.View, ready converge.Status) converge.Status {
	settle := e.findSettleTime(o)
	if settle <= 0 {
		return ready
	}
	if e.hiddenPods[o.Namespace()] && !api.Pod.Is(o) {
		return converge.Unverified("it has no probe, and its pods may not be listed")
	}

	for _, item := range converge.ListPods(o, view) {
		if pod, err := api.Decode[corev1.Pod](item); err == nil && !e.hasSettled(pod, settle) {
			return converge.Status{State: converge.Moving, Reason: ReasonSettling, Message: fmt.Sprintf("it has no probe, so its new pods must keep running for %s", settle)}
		}
	}
	return ready
}

func (e *evaluator) hasSettled(pod *corev1.Pod, settle time.Duration) bool {
	if pod.DeletionTimestamp != nil || podstate.Ended(pod) {
		return true
	}

	e.noteStarts(pod, false)
	for _, s := range pod.Status.ContainerStatuses {
		if !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == s.Name && lacksProbe(c) }) {
			continue
		}
		if s.State.Running == nil {
			return false
		}

		started := e.started[containerRun{string(pod.UID), s.Name, s.ContainerID, s.RestartCount}]
		if due := started.Add(settle + measureEarlyCrash(s)); time.Now().Before(due) {
			e.recheckAt(due)
			return false
		}
	}

	// The workload's status may have arrived before the pod's.
	return pod.Status.Phase != corev1.PodPending || pod.Spec.NodeName == ""
}

// confirmSettled reads a workload again once its time is over, because a broken watch is
// as silent as a container that keeps running.
func (w *Watcher) confirmSettled(ctx context.Context, k object.Key, ready converge.Status) converge.Status {
	live, err := request.Get(ctx, w.client, k)
	if !live.IsZero() && live.Meta().ResourceVersion == w.seen[k].Meta().ResourceVersion {
		return ready
	}

	w.recheckAt(time.Now().Add(time.Second))
	if err != nil {
		return converge.Status{State: converge.Moving, Reason: ReasonSettling, Message: "whether its pods kept running is unknown: " + err.Error()}
	}
	return w.last[k] // the change has yet to arrive
}

// measureEarlyCrash returns how long a container's last run took, if it crashed within a
// minute. The next run has to outlast that.
func measureEarlyCrash(s corev1.ContainerStatus) time.Duration {
	last := s.LastTerminationState.Terminated
	if last == nil || last.ExitCode == 0 || last.FinishedAt.Sub(last.StartedAt.Time) > time.Minute {
		return 0
	}
	return last.FinishedAt.Sub(last.StartedAt.Time)
}

// noteStarts records when a pod's running containers began. The node's clock is used only
// for starts that were not observed.
func (e *evaluator) noteStarts(pod *corev1.Pod, isObserved bool) {
	for _, s := range pod.Status.ContainerStatuses {
		run := containerRun{string(pod.UID), s.Name, s.ContainerID, s.RestartCount}
		if s.State.Running == nil || !e.started[run].IsZero() {
			continue
		}

		e.started[run] = time.Now()
		if reported := s.State.Running.StartedAt.Time; !isObserved && reported.Before(time.Now()) {
			e.started[run] = reported
		}
	}
}

// noteForbidden records a kind that may not be listed.
func (e *evaluator) noteForbidden(kind api.Kind, namespace string) {
	if kind.GVK() == api.Pod.GVK() || kind.GVK() == api.ReplicaSet.GVK() {
		e.hiddenPods[namespace] = true
	}
}
