package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// MetricsClient reads the metrics, alerts and logs that a canary is evaluated with.
// [*github.com/writ-dev/writ/cluster/client.Client] implements it.
type MetricsClient = canary.Metrics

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

// ReadCanaryLogs returns recent logs of a few of a canary's pods, the unhealthy
// ones first. It omits containers that have never started.
func ReadCanaryLogs(ctx context.Context, c api.Client, logs MetricsClient, deployment object.Key) ([]LogTail, error) {
	if logs == nil {
		return nil, errors.New("this client has no access to logs")
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()

	pods, err := canary.ReadPods(ctx, c, deployment)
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

// readLogTail reads the last lines of the container's latest finished run, or of its first.
func readLogTail(ctx context.Context, logs MetricsClient, pod *corev1.Pod, s corev1.ContainerStatus) LogTail {
	return readRun(ctx, logs, pod, s, "the last lines", client.LogOptions{TailLines: new(int64(maxLogLines)), LimitBytes: maxLogBytes}).LogTail
}

// readRun reads the container's latest finished run, or its first. The node may be a
// restart ahead of the status or behind it, so the other run is read if that one has no lines.
func readRun(ctx context.Context, logs MetricsClient, pod *corev1.Pod, s corev1.ContainerStatus, what string, o client.LogOptions) CrashLog {
	exit := findLastExit(s)
	isBackingOff := s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
	hasRestarted := (s.RestartCount > 0 || exit != nil) && s.State.Terminated == nil && !isBackingOff
	subject := fmt.Sprintf("pod/%s, container %s", pod.Name, s.Name)

	o.Container = s.Name
	o.Previous = hasRestarted
	log, err := readLogLines(ctx, logs, pod, o)
	if len(log.Lines) == 0 {
		var otherErr error
		o.Previous = !hasRestarted
		log, otherErr = readLogLines(ctx, logs, pod, o)
		if len(log.Lines) == 0 && err != nil && otherErr != nil {
			return CrashLog{Title: fmt.Sprintf("the log of %s cannot be read: %v", subject, err), Err: err}
		}
	}

	if len(log.Lines) == 0 {
		log.Lines = []string{"(no output)"}
	}
	if exit != nil {
		subject += fmt.Sprintf(", exit code %d", exit.ExitCode)
	}

	starts := "once"
	if s.RestartCount > 0 {
		starts = fmt.Sprintf("%d times", s.RestartCount+1)
	}
	log.Title = fmt.Sprintf("%s of %s, started %s:", what, subject, starts)
	return log
}

// readLogLines keeps the first and the last lines of a long log, and the start of a long line.
func readLogLines(ctx context.Context, logs MetricsClient, pod *corev1.Pod, o client.LogOptions) (log CrashLog, _ error) {
	stream, err := logs.Logs(ctx, pod.Namespace, pod.Name, o)
	if err != nil {
		return log, err
	}
	defer stream.Close()

	reader := bufio.NewReaderSize(stream, maxLineBytes)
	for {
		start, isLong, err := reader.ReadLine()
		if errors.Is(err, io.EOF) {
			return log, nil
		}
		if err != nil {
			if len(log.Lines) > 0 {
				log.Lines = append(log.Lines, fmt.Sprintf("(the rest cannot be read: %v)", err))
			}
			return log, err
		}

		line := string(start)
		if isLong {
			line += "… (the line is longer)"
		}
		for isLong {
			_, isLong, _ = reader.ReadLine() // the next read reports an error again
		}

		if len(log.Lines) == firstCrashLines+lastCrashLines {
			log.Lines = slices.Delete(log.Lines, firstCrashLines, firstCrashLines+1)
			log.Omitted++
		}
		log.Lines = append(log.Lines, line)
	}
}

// Limits on the output of a crash.
const (
	firstCrashLines = 60
	lastCrashLines  = 40
	maxLineBytes    = 4096
)

// CrashLog is the output of one run of a container.
type CrashLog struct {
	LogTail
	// Omitted counts the lines that are left out of the middle of a long output.
	Omitted int
}

// FormatLines returns Lines with a note in place of the omitted lines. The note names command
// as the way to see them.
func (l CrashLog) FormatLines(command string) []string {
	if l.Omitted == 0 {
		return l.Lines
	}

	note := fmt.Sprintf("… %d lines are left out; to see all, run: %s", l.Omitted, command)
	return slices.Insert(slices.Clone(l.Lines), firstCrashLines, note)
}

// ReadCrashLog returns the output of a container's latest finished run, from its first line.
func ReadCrashLog(ctx context.Context, logs MetricsClient, pod *corev1.Pod, s corev1.ContainerStatus) CrashLog {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()

	return readRun(ctx, logs, pod, s, "the output", client.LogOptions{})
}

// ReadCrashLogs returns the output of a pod's containers that have failed and are not ready.
func ReadCrashLogs(ctx context.Context, logs MetricsClient, pod *corev1.Pod) (tails []LogTail) {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if s.Ready || (FindCrash(pod, s) == nil && (s.RestartCount == 0 || findLastExit(s) != nil)) {
			continue
		}

		log := ReadCrashLog(ctx, logs, pod, s)
		log.Lines = log.FormatLines("writ logs " + FormatCrashArguments(pod, s))
		tails = append(tails, log.LogTail)
	}
	return tails
}

// FindCrash returns the end of a container's latest finished run, or nil unless that run failed.
// A container that must keep running also fails by exiting with 0.
func FindCrash(pod *corev1.Pod, s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	exit := findLastExit(s)
	if exit == nil || exit.ExitCode != 0 {
		return exit
	}

	isMain := slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == s.Name })
	if isMain && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways {
		return exit
	}
	return nil
}

// FormatCrashArguments returns the arguments with which writ logs prints a container's crash.
func FormatCrashArguments(pod *corev1.Pod, s corev1.ContainerStatus) string {
	arguments := fmt.Sprintf("%s -c %s -n %s", pod.Name, s.Name, pod.Namespace)
	if pod.Spec.RestartPolicy != corev1.RestartPolicyNever {
		arguments += " --previous"
	}
	return arguments
}
