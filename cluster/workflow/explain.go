package workflow

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/internal/podstate"
)

// refusalPrefix includes the name of the pod, which differs at each attempt.
var refusalPrefix = regexp.MustCompile(`^Error creating: (pods "[^"]*" is forbidden: )?`)

// IsOfStep reports whether a pod belongs to the Job of a step.
func IsOfStep(pod *corev1.Pod, s api.StepStatus) bool {
	return s.JobUID != "" && pod.Labels[batchv1.ControllerUidLabel] == s.JobUID
}

// ExplainRefusals says, by step, why the Jobs of running steps cannot create pods.
// Only Events have the cause. One counts until its Job has created another of pods.
func (d *Driver) ExplainRefusals(ctx context.Context, namespace string, run *api.WorkflowRun, pods []*corev1.Pod) (map[string]string, error) {
	if run.Phase != api.RunRunning {
		return nil, nil
	}
	events, err := controller.ListFailedCreates(ctx, d.client, namespace)
	if err != nil {
		return nil, fmt.Errorf("list events: %w", err)
	}
	causes, latest := map[string]string{}, map[string]time.Time{}
	for _, e := range events {
		for _, s := range run.Steps {
			isNewer := func(p *corev1.Pod) bool { return IsOfStep(p, s) && !p.CreationTimestamp.Before(&e.LastTimestamp) }
			if s.Phase == api.RunRunning && s.JobUID == string(e.InvolvedObject.UID) && !e.LastTimestamp.Time.Before(latest[s.Name]) && !slices.ContainsFunc(pods, isNewer) {
				causes[s.Name], latest[s.Name] = "cannot create pods: "+refusalPrefix.ReplaceAllString(e.Message, ""), e.LastTimestamp.Time
			}
		}
	}
	return causes, nil
}

// ExplainFailure says how the last pod of a step failed, or returns "" if none of pods has.
func ExplainFailure(s api.StepStatus, pods []*corev1.Pod) (text string) {
	var latest time.Time
	for _, p := range pods {
		if !IsOfStep(p, s) || podstate.EndTime(p).Before(latest) {
			continue
		}
		if cause := describeFailure(p); cause != "" {
			text, latest = fmt.Sprintf("pod %s: %.*s", p.Name, maxMessage, cause), podstate.EndTime(p)
		}
	}
	return text
}

func describeFailure(p *corev1.Pod) string {
	if c := podstate.FindDisruption(p); c != nil {
		return c.Reason + ": " + c.Message
	}
	if p.Status.Phase == corev1.PodFailed && p.Status.Reason != "" {
		return p.Status.Reason + ": " + p.Status.Message
	}
	// Sidecars come last, because they are stopped when the others have ended.
	for _, c := range slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses) {
		switch t := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated); {
		case t == nil || t.ExitCode == 0 || p.Status.Phase == corev1.PodSucceeded:
		case t.Reason == "OOMKilled":
			return "container " + c.Name + " ran out of memory (OOMKilled)"
		case p.DeletionTimestamp == nil: // otherwise the deletion may have caused the code
			return fmt.Sprintf("container %s exited with code %d", c.Name, t.ExitCode)
		}
	}
	return ""
}
