package workflow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	defaultStartTimeout = 10 * time.Minute
	// maxJobBackoff is the longest that a Job controller waits before it replaces a failed pod.
	maxJobBackoff = 10 * time.Minute
)

// enforceStartDeadline fails a running step that has had no working pod for too long.
func (p *decision) enforceStartDeadline(in input, run *api.WorkflowRun, s *api.StepStatus) {
	if s.Phase != api.RunRunning {
		return
	}

	pods := slices.DeleteFunc(slices.Clone(in.pods), func(pod *corev1.Pod) bool { return !IsOfStep(pod, *s) })
	if findOutcome(in.jobs[s.Job]) != nil || slices.ContainsFunc(pods, isWorking) {
		s.WaitingSince = nil
		return
	}
	if s.WaitingSince == nil {
		s.WaitingSince = stampTime(in.now)
	}

	timeout := defaultStartTimeout
	if run.StartTimeoutSeconds != nil {
		timeout = time.Duration(*run.StartTimeoutSeconds) * time.Second
	}
	deadline := findWaitStart(s.WaitingSince.Time, pods).Add(timeout + time.Second) // stored times are rounded down
	if left := deadline.Sub(in.now); left > 0 {
		p.wait(left)
		return
	}

	cause := cmp.Or(in.podRefusals[s.Name], "its Job has created no pod")
	if i := slices.IndexFunc(pods, isUnfinished); i >= 0 {
		cause = fmt.Sprintf("pod %s: %s", pods[i].Name, cmp.Or(podstate.ExplainWait(pods[i]), "still pending"))
	} else {
		p.needsPodRefusals = true
	}
	endStep(s, api.RunFailed, fmt.Sprintf("did not start within the start timeout of %s: %s", timeout, cause))
	s.StartTimedOut = true
}

func isUnfinished(pod *corev1.Pod) bool { return !podstate.Ended(pod) }

// isWorking reports whether a pod runs its containers, or an init container that is no sidecar.
func isWorking(pod *corev1.Pod) bool {
	if pod.Status.Phase != corev1.PodPending {
		return pod.Status.Phase == corev1.PodRunning
	}

	for _, c := range pod.Spec.InitContainers {
		isRunning := func(s corev1.ContainerStatus) bool { return s.Name == c.Name && s.State.Running != nil }
		if c.RestartPolicy == nil && slices.ContainsFunc(pod.Status.InitContainerStatuses, isRunning) {
			return true
		}
	}
	return false
}

// findWaitStart moves since past work that no driver saw, and past the delay of a retry.
func findWaitStart(since time.Time, pods []*corev1.Pod) time.Time {
	hasPendingPod := slices.ContainsFunc(pods, isUnfinished)

	times := []time.Time{since}
	for _, pod := range pods {
		switch {
		case isUnfinished(pod):
			times = append(times, pod.CreationTimestamp.Time)
		case hasPendingPod || podstate.HasCompleted(pod):
			times = append(times, podstate.EndTime(pod))
		default:
			times = append(times, podstate.EndTime(pod).Add(maxJobBackoff))
		}
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// readPodRefusals does not fail, because the right to list Events is optional.
func (d *Driver) readPodRefusals(ctx context.Context, s *snapshot) map[string]string {
	run := findLatest(&s.workflow.Status)
	causes, err := d.ExplainRefusals(ctx, s.workflow.Namespace, run, s.pods)
	if err == nil {
		return causes
	}

	causes = map[string]string{}
	for _, step := range run.Steps {
		causes[step.Name] = fmt.Sprintf("its Job has created no pod, and the cause is unknown: %v", err)
	}
	return causes
}
