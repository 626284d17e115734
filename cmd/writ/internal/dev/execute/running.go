package execute

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

// defaultShell opens the best shell that an image has.
var defaultShell = []string{"sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"}

// errStarting means that a pod is about to run.
var errStarting = errors.New("is still starting")

func (s *session) selectCommand() []string {
	if len(s.Command) == 0 {
		return defaultShell
	}
	return s.Command
}

func (s *session) runInRunningPod(ctx context.Context, workload object.Object) error {
	pod, container, err := s.findRunningPod(ctx, workload)
	for deadline := time.Now().Add(s.Timeout); errors.Is(err, errStarting) && time.Now().Before(deadline); {
		s.ui.StepOnce("waiting", err.Error())
		if !sleep.For(ctx, 250*time.Millisecond) {
			return ctx.Err()
		}
		pod, container, err = s.findRunningPod(ctx, workload)
	}
	if err != nil {
		return err
	}

	err = s.runInContainer(ctx, pod, container, s.selectCommand())
	if ctx.Err() != nil {
		s.ui.Step("note", "interrupted; the command may still run in pod %s", pod)
	}
	return err
}

// findRunningPod returns the newest ready pod of a workload, or else the newest pod whose container runs.
func (s *session) findRunningPod(ctx context.Context, workload object.Object) (pod, container string, _ error) {
	hint := fmt.Sprintf("to run the command in a new pod, use 'writ exec %s --new'", s.Target)

	pods, err := inspect.FindPods(ctx, s.cluster.Direct, s.Namespace, inspect.FormatWorkload(workload.Key()))
	if err != nil && !errors.Is(err, inspect.ErrNoPods) {
		return "", "", err
	}
	if len(pods) > 1 {
		pods = slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
	}
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int {
		return cmp.Or(rankReadiness(a)-rankReadiness(b), b.CreationTimestamp.Compare(a.CreationTimestamp.Time))
	})

	problem := fmt.Errorf("%s has no running pod; %s", inspect.FormatWorkload(workload.Key()), hint)
	for _, p := range pods {
		c, err := s.chooseContainer(p.Annotations, &p.Spec)
		if err != nil {
			return "", "", err
		}

		status := findStatus(p, c.Name)
		switch {
		case status.State.Running != nil:
			return p.Name, c.Name, nil
		case podstate.Ended(p):
		case isStarting(p, status):
			problem = fmt.Errorf("pod %s %w", p.Name, errStarting)
		case !errors.Is(problem, errStarting):
			problem = fmt.Errorf("pod %s is not running (%s); %s", p.Name, terminal.Sanitize(cmp.Or(podstate.ExplainWait(p), "its container has ended")), hint)
		}
	}
	return "", "", problem
}

func rankReadiness(p *corev1.Pod) int {
	if podstate.IsReady(p) {
		return 0
	}
	return 1
}

// findStatus returns the zero status for a container that has none yet.
func findStatus(p *corev1.Pod, container string) corev1.ContainerStatus {
	for _, status := range slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses) {
		if status.Name == container {
			return status
		}
	}
	return corev1.ContainerStatus{}
}

// isStarting reports whether a container has not run yet, and nothing has failed in its pod.
func isStarting(p *corev1.Pod, status corev1.ContainerStatus) bool {
	hasFailed := func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 }
	if status.State.Terminated != nil || hasFailed(status) || slices.ContainsFunc(p.Status.InitContainerStatuses, hasFailed) {
		return false
	}

	waiting := status.State.Waiting
	return waiting == nil || waiting.Reason == "ContainerCreating" || waiting.Reason == "PodInitializing"
}
