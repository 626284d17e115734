package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// startGrace is how long a pod may take to become ready.
	startGrace = 5 * time.Minute
	// A container is in a crash loop if it has failed within shortRun or, after
	// crashLoopRestarts, within stableRun.
	crashLoopRestarts = 3
	shortRun          = time.Minute
	stableRun         = 10 * time.Minute
)

// fault is what is wrong with a pod or a workload. The zero value is nothing.
type fault struct{ code, cause, remedy string }

func findPodFault(p *corev1.Pod, now time.Time) fault {
	if podstate.Ended(p) || p.DeletionTimestamp != nil {
		return fault{}
	}
	if api.IsHeld(p.Annotations) { // checkHolds reports it, or its owner
		return fault{}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if f := findContainerFault(p, c, now); f.code != "" {
			return f
		}
	}
	pending := "it is starting"
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady && c.Reason == "NodeNotReady" {
			return fault{"WorkloadUnavailable", "pod " + p.Name + " is on node " + p.Spec.NodeName + ", which is not ready", "bring that node back"}
		}
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			pending = cmp.Or(c.Message, c.Reason)
		}
	}
	if age := now.Sub(p.CreationTimestamp.Time); p.Status.Phase == corev1.PodPending && age > startGrace {
		return fault{"PodPending", fmt.Sprintf("pod %s has been pending for %s: %s", p.Name, formatDuration(age), pending), SuggestDescribe("pod", p.Namespace, p.Name)}
	}
	return fault{}
}

func findContainerFault(p *corev1.Pod, c corev1.ContainerStatus, now time.Time) fault {
	waiting := cmp.Or(c.State.Waiting, new(corev1.ContainerStateWaiting))
	name, detail := "container "+c.Name+" of pod "+p.Name, cmp.Or(waiting.Message, waiting.Reason)
	last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)

	switch {
	case strings.Contains(waiting.Reason, "Image"):
		return fault{"ImagePull", fmt.Sprintf("%s cannot get the image %s: %s", name, c.Image, detail),
			"check the image's name, that it was pushed, and the pod's imagePullSecrets"}
	case waiting.Reason == "CrashLoopBackOff" || isBetweenCrashes(last, c.RestartCount, now):
		cause := fmt.Sprintf("%s is in a crash loop, after %s", name, phrase.Count(int(c.RestartCount), "restart"))
		if last != nil {
			cause += fmt.Sprintf(" (%s, exit code %d)", cmp.Or(last.Reason, "Error"), last.ExitCode)
		}
		return fault{"CrashLoop", cause, fmt.Sprintf("run 'writ logs %s -n %s -c %s --previous'", p.Name, p.Namespace, c.Name)}
	case strings.HasSuffix(waiting.Reason, "Error"):
		return fault{"ContainerError", name + " cannot start: " + detail, SuggestDescribe("pod", p.Namespace, p.Name)}
	}
	return fault{}
}

// isBetweenCrashes reports whether a container is in a crash loop, although it runs and
// may even be ready. The count of restarts alone cannot tell, because it includes reboots.
func isBetweenCrashes(last *corev1.ContainerStateTerminated, restarts int32, now time.Time) bool {
	if last == nil || last.ExitCode == 0 || restarts == 0 || podstate.IsEndedByNode(last) {
		return false
	}

	ran := last.FinishedAt.Sub(last.StartedAt.Time)
	hasFailedSoon := ran < shortRun || restarts >= crashLoopRestarts && ran < stableRun
	return hasFailedSoon && now.Sub(last.FinishedAt.Time) < max(shortRun, 2*ran)
}

// isInTransition reports whether a pod has only just been created or told to stop.
func isInTransition(p *corev1.Pod, now time.Time) bool {
	if p.DeletionTimestamp != nil {
		return !podstate.IsOverdue(p, now)
	}
	return !podstate.Ended(p) && !podstate.IsReady(p) && now.Sub(p.CreationTimestamp.Time) < startGrace
}

// SuggestDescribe returns the remedy for an object whose Events explain its problem.
func SuggestDescribe(kind, namespace, name string) string {
	return fmt.Sprintf("run 'kubectl describe %s %s -n %s'", strings.ToLower(kind), name, namespace)
}
