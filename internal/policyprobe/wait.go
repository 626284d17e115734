package policyprobe

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	pollInterval = 500 * time.Millisecond
	// schedulingTimeout is how long a pod may be unschedulable. The nodes of a new
	// cluster take some seconds to become ready.
	schedulingTimeout = 20 * time.Second
	// schedulerTimeout is how long a scheduler may take to say anything about a pod.
	schedulerTimeout = 5 * time.Second
)

// waitForPod polls a pod until it satisfies isDone, or is unlikely ever to.
func (p *probe) waitForPod(ctx context.Context, name string, isDone func(*corev1.Pod) bool) (*corev1.Pod, error) {
	start := time.Now()
	lastState := "its status was not read"

	for {
		pod, err := p.getPod(ctx, name)
		switch {
		case err == nil && isDone(pod):
			return pod, nil
		case err == nil:
			state, isFinal := describePod(pod, time.Since(start))
			if isFinal {
				return nil, fmt.Errorf("pod %s %s", name, state)
			}
			lastState = "it " + state
		case apierrors.IsForbidden(err), apierrors.IsUnauthorized(err), apierrors.IsNotFound(err):
			return nil, fmt.Errorf("get pod %s: %w", name, err)
		case ctx.Err() == nil:
			lastState = err.Error()
		}

		if cause := waitForNextPoll(ctx); cause != nil {
			return nil, fmt.Errorf("wait for pod %s: %w: %s", name, cause, lastState)
		}
	}
}

// waitForNextPoll sleeps for pollInterval. It returns the cause if ctx ends first.
func waitForNextPoll(ctx context.Context) error {
	if !sleep.For(ctx, pollInterval) {
		return context.Cause(ctx)
	}
	return nil
}

func (p *probe) getPod(ctx context.Context, name string) (*corev1.Pod, error) {
	stored, err := p.cluster.Get(ctx, api.Pod.Key(p.options.Namespace, name))
	if err != nil {
		return nil, err
	}
	return api.Decode[corev1.Pod](stored)
}

// describePod says what keeps a pod of the given age from being done, and whether
// further waiting is pointless.
func describePod(pod *corev1.Pod, age time.Duration) (state string, isFinal bool) {
	if pod.Status.Phase == corev1.PodFailed && pod.Status.Reason != "" {
		return "failed" + formatDetails(pod.Status.Reason, pod.Status.Message), true
	}

	container := findContainerState(pod)
	if container.Terminated != nil {
		return describeExit(container.Terminated), true
	}
	if container.Waiting != nil {
		return describeWaiting(container.Waiting)
	}

	scheduled := findCondition(pod, corev1.PodScheduled)
	if scheduled.Reason == corev1.PodReasonUnschedulable {
		return "is unschedulable" + formatDetails(scheduled.Message), age >= schedulingTimeout
	}

	if pod.Status.Phase == corev1.PodPending && pod.Spec.NodeName == "" && scheduled.Type == "" {
		return "is not seen by a scheduler", age >= schedulerTimeout
	}
	return "is in phase " + string(pod.Status.Phase), pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

func describeWaiting(waiting *corev1.ContainerStateWaiting) (state string, isFinal bool) {
	details := formatDetails(waiting.Reason, waiting.Message)

	switch waiting.Reason {
	case "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName":
		return "cannot pull its image" + details, true
	case "CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return "cannot start" + details, true
	}
	return "is waiting" + details, false
}

func describeExit(exit *corev1.ContainerStateTerminated) string {
	return fmt.Sprintf("exited unexpectedly with code %d%s", exit.ExitCode, formatDetails(exit.Reason, exit.Message))
}

// formatDetails returns the non-empty parts on one line, each after a colon.
func formatDetails(parts ...string) string {
	var details strings.Builder
	for _, part := range parts {
		if words := strings.Fields(part); len(words) > 0 {
			details.WriteString(": " + strings.Join(words, " "))
		}
	}
	return details.String()
}

func isServing(pod *corev1.Pod) bool {
	return pod.Status.PodIP != "" && findCondition(pod, corev1.PodReady).Status == corev1.ConditionTrue
}

func hasExited(pod *corev1.Pod) bool {
	return findContainerState(pod).Terminated != nil
}

// findContainerState returns the state of the probe's container, ignoring injected
// sidecars. It is zero until the kubelet reports one.
func findContainerState(pod *corev1.Pod) corev1.ContainerState {
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name == containerName {
			return status.State
		}
	}
	return corev1.ContainerState{}
}

// findCondition returns the zero condition if pod has none of that type.
func findCondition(pod *corev1.Pod, conditionType corev1.PodConditionType) corev1.PodCondition {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == conditionType {
			return condition
		}
	}
	return corev1.PodCondition{}
}
