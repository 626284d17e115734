package apply

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/client"
)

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
