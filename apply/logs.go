package apply

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// Limits on the logs that are read after a failure.
const (
	maxLogPods  = 3
	maxLogLines = 10
	maxLogBytes = 16 << 10
	logTimeout  = 5 * time.Second
)

// LogTail is the end of a container's log.
type LogTail struct {
	// Title names the container, and says why if its log cannot be read.
	Title string
	// Lines are as the container wrote them, including control characters.
	Lines []string
	// Err is set if the log cannot be read.
	Err error
}

// ReadCanaryLogs returns recent logs of a few of the pods of [ListCanaryPods], the unhealthy
// ones first. It omits containers that have never started.
func ReadCanaryLogs(ctx context.Context, c api.Client, logs MetricsClient, deployment object.Key) ([]LogTail, error) {
	if logs == nil {
		return nil, errors.New("this client has no access to logs")
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()

	pods, err := ListCanaryPods(ctx, c, deployment)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int { return countUnhealthy(b) - countUnhealthy(a) })

	var tails []LogTail
	for _, pod := range pods[:min(len(pods), maxLogPods)] {
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if s.State.Running != nil || findLastExit(s) != nil {
				tails = append(tails, readLogTail(ctx, logs, pod, s))
			}
		}
	}
	return tails, nil
}

// ReadCrashLogs returns recent logs of a pod's containers that have failed and are not ready.
func ReadCrashLogs(ctx context.Context, logs MetricsClient, pod *corev1.Pod) (tails []LogTail) {
	for _, s := range pod.Status.ContainerStatuses {
		exit := findLastExit(s)
		hasFailed := s.RestartCount > 0 || exit != nil && exit.ExitCode != 0
		if hasFailed && !s.Ready {
			tails = append(tails, readLogTail(ctx, logs, pod, s))
		}
	}
	return tails
}

func countUnhealthy(pod *corev1.Pod) (n int) {
	for _, s := range pod.Status.ContainerStatuses {
		if !s.Ready || s.RestartCount > 0 {
			n++
		}
	}
	return n
}

// findLastExit returns how the container's latest finished run ended, or nil.
func findLastExit(s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	return cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
}

// readLogTail reads the container's latest finished run, or its first. The node may be a
// restart ahead of the status or behind it, so the other run is read if that one has no lines.
func readLogTail(ctx context.Context, logs MetricsClient, pod *corev1.Pod, s corev1.ContainerStatus) LogTail {
	exit := findLastExit(s)
	isBackingOff := s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
	hasRestarted := (s.RestartCount > 0 || exit != nil) && s.State.Terminated == nil && !isBackingOff
	subject := fmt.Sprintf("pod/%s, container %s", pod.Name, s.Name)

	lines, err := readLogLines(ctx, logs, pod, s.Name, hasRestarted)
	if len(lines) == 0 {
		var otherErr error
		lines, otherErr = readLogLines(ctx, logs, pod, s.Name, !hasRestarted)
		if len(lines) == 0 && err != nil && otherErr != nil {
			return LogTail{Title: fmt.Sprintf("the log of %s cannot be read: %v", subject, err), Err: err}
		}
	}

	if len(lines) == 0 {
		lines = []string{"(no output)"}
	}
	if exit != nil {
		subject += fmt.Sprintf(", exit code %d", exit.ExitCode)
	}
	return LogTail{Title: fmt.Sprintf("the last lines of %s, started %d times:", subject, s.RestartCount+1), Lines: lines}
}

func readLogLines(ctx context.Context, logs MetricsClient, pod *corev1.Pod, container string, previous bool) (lines []string, err error) {
	log, err := logs.Logs(ctx, pod.Namespace, pod.Name, client.LogOptions{
		Container: container, TailLines: new(int64(maxLogLines)), LimitBytes: maxLogBytes, Previous: previous,
	})
	if err != nil {
		return nil, err
	}
	defer log.Close()

	scanner := bufio.NewScanner(log)
	for scanner.Scan() {
		lines = append(lines, scanner.Text())
	}
	return lines, scanner.Err()
}
