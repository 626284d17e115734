package converge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// hopeless are the waiting reasons that do not pass by themselves.
var hopeless = []string{
	"CrashLoopBackOff", "ImagePullBackOff", "ErrImagePull", "ErrImageNeverPull", "InvalidImageName",
	"ImageInspectError", "CreateContainerConfigError", "CreateContainerError", "RunContainerError",
	"FailedCreatePodSandBox",
}

const reasonOOM = "OOMKilled"

// podStatus is done when the pod is ready, or has ended well.
func podStatus(o object.Object, v View) (Status, error) {
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return Status{}, err
	}
	switch p.Status.Phase {
	case corev1.PodSucceeded:
		return Status{Done, "Succeeded", "has terminated"}, nil
	case corev1.PodFailed:
		if s, ok := containerTrouble(p); ok && p.Status.Reason == "" {
			s.State = Failed
			return s, nil
		}
		return Status{Failed, word(p.Status.Reason, "Failed"), word(p.Status.Message, "has failed")}, nil
	}
	// Older nodes report no generation.
	if seen := p.Status.ObservedGeneration; seen > 0 && seen < p.Generation && p.Spec.NodeName != "" {
		return Status{Moving, "Updating", "is being updated on node " + p.Spec.NodeName}, nil
	}
	if s, ok := containerTrouble(p); ok {
		return s, nil
	}
	for _, c := range p.Status.Conditions {
		switch {
		case c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue:
			return Status{Done, "Ready", "ready"}, nil
		case c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable:
			return Status{Stuck, c.Reason, "cannot be scheduled: " + c.Message}, nil
		}
	}
	if failure := v.findProbeFailure(p); failure != "" && awaitsProbe(o) {
		return Status{Moving, ReasonProbeFailed, failure}, nil
	}
	return Status{Moving, word(string(p.Status.Phase), "Pending"), phase(p)}, nil
}

// ReasonProbeFailed is the reason of a failed probe's Event, on both targets.
const ReasonProbeFailed = "Unhealthy"

// awaitsProbe reports whether a pod has a running container that is not ready.
func awaitsProbe(o object.Object) bool {
	p, err := api.Decode[corev1.Pod](o)
	return err == nil && p.DeletionTimestamp == nil && slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil && !c.Ready
	})
}

// findProbeFailure returns the latest probe error of a pod, which only Events have.
func (v View) findProbeFailure(p *corev1.Pod) (message string) {
	var latest time.Time
	for _, o := range v.Objects {
		if !api.EventKind.Is(o) {
			continue
		}
		if e, err := api.Decode[corev1.Event](o); err == nil && e.Reason == ReasonProbeFailed && e.InvolvedObject.UID == p.UID && !e.LastTimestamp.Time.Before(latest) {
			message, latest = strings.TrimRight(e.Message, ": \n"), e.LastTimestamp.Time
		}
	}
	return message
}

// describeSetup returns what the node reports about creating a pod's containers,
// such as the progress of a pull or a claim that it waits for.
func describeSetup(o object.Object) string {
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return ""
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && (w.Reason == "ContainerCreating" || w.Reason == "PodInitializing") && w.Message != "" && w.Message != api.MessageAwaitingGrants {
			return w.Message
		}
	}
	return ""
}

// isSidecar reports whether a container's exit code has no bearing on its pod.
func isSidecar(p *corev1.Pod, name string) bool {
	return slices.ContainsFunc(p.Spec.InitContainers, func(c corev1.Container) bool {
		return c.Name == name && c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
	})
}

// containerTrouble looks for a container that will not run as it is.
func containerTrouble(p *corev1.Pod) (Status, bool) {
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch w, t := c.State.Waiting, c.State.Terminated; {
		case w != nil && slices.Contains(hopeless, w.Reason):
			message := w.Message
			if w.Reason == "CrashLoopBackOff" {
				message = fmt.Sprintf("has exited %d times%s", c.RestartCount+1, ending(p, c.Name, c.LastTerminationState.Terminated))
			}
			return Status{Stuck, w.Reason, "container " + c.Name + ": " + word(message, w.Reason)}, true
		case t != nil && t.ExitCode != 0 && (p.Status.Phase == corev1.PodFailed || t.Reason == reasonOOM) && !isSidecar(p, c.Name):
			return Status{Stuck, word(t.Reason, "Error"), "container " + c.Name + " has terminated" + ending(p, c.Name, t)}, true
		}
	}
	return Status{}, false
}

// ending tells how a container ended, with the last line of what it said.
func ending(p *corev1.Pod, container string, t *corev1.ContainerStateTerminated) string {
	if t == nil {
		return ""
	}
	text := fmt.Sprintf(", last with exit code %d", t.ExitCode)
	switch {
	case t.Reason == reasonOOM:
		text = ", last out of memory (OOMKilled)"
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			if limit := c.Resources.Limits.Memory(); c.Name == container && !limit.IsZero() {
				text += " at its memory limit of " + limit.String()
			}
		}
	case t.Signal != 0:
		text = fmt.Sprintf(", last by signal %d", t.Signal)
	}
	if said := strings.TrimSpace(t.Message); said != "" {
		lines := strings.Split(said, "\n")
		text += ": " + lines[len(lines)-1]
	}
	return text
}

// phase says in what part of its start a pod is.
func phase(p *corev1.Pod) string {
	if p.Spec.NodeName == "" {
		return "waiting to be scheduled"
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil {
			return "container " + c.Name + ": " + word(w.Message, word(w.Reason, "waiting"))
		}
	}
	for _, c := range p.Status.Conditions {
		if c.Type == api.ConditionGranted && c.Status != corev1.ConditionTrue && c.Message != "" {
			return c.Message
		}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if !c.Ready && c.State.Running != nil {
			return "container " + c.Name + " is running but not ready"
		}
	}
	return "is being started on node " + p.Spec.NodeName
}

// word is s, or other when s is empty.
func word(s, other string) string {
	if s == "" {
		return other
	}
	return s
}
