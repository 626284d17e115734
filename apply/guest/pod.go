package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
)

var imageFailures = []string{"ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"}

// ErrImage means that a node cannot pull or run the image.
var ErrImage = errors.New("cannot run the image")

// ErrStart is an [ErrImage] that means that the image is there, but its container has ended.
var ErrStart = fmt.Errorf("%w", ErrImage)

// AwaitPod returns the name of the Job's pod when it runs. Meanwhile it reports each obstacle once.
func (g *Guest) AwaitPod(ctx context.Context, report func(obstacle string)) (string, error) {
	shown := ""
	for began := time.Now(); sleep.For(ctx, min(20*time.Millisecond+time.Since(began)/20, time.Second)); {
		name, obstacle, err := g.inspectPod(ctx)
		if name != "" && (!g.options.IsKubernetes || g.HasNewLogin()) {
			return name, g.refreshProvider(ctx, true) // the login exists by now
		}
		if name != "" || err != nil && ctx.Err() == nil {
			return name, err
		}

		if time.Since(began) < 3*time.Second {
			continue
		}
		if obstacle = cmp.Or(obstacle, g.readWarning(ctx), shown); obstacle != shown {
			shown = obstacle
			report(obstacle)
		}
	}
	return "", fmt.Errorf("the pod of %s has not started (%s): %w", g.job.Key(), cmp.Or(shown, "no cause is reported"), ctx.Err())
}

// inspectPod returns the name of the pod only if it runs.
func (g *Guest) inspectPod(ctx context.Context) (name, obstacle string, _ error) {
	list, err := g.client.List(ctx, api.Pod, api.ListOptions{Namespace: g.job.Namespace(), LabelSelector: labelJob + "=" + g.job.Name()})
	if err != nil || len(list.Items) == 0 {
		return "", "", err
	}
	pod, err := api.Decode[corev1.Pod](list.Items[0])
	if err != nil {
		return "", "", err
	}

	container := g.options.Pod.Containers[0]
	for _, c := range pod.Status.ContainerStatuses {
		switch s := c.State; {
		case c.Name != container.Name:
		case s.Running != nil:
			return pod.Name, "", nil
		case s.Terminated != nil && g.mayEnd:
			return pod.Name, "", nil
		case s.Terminated != nil:
			return "", "", fmt.Errorf("%w %s: it ended with status %d: %s", ErrStart, container.Image, s.Terminated.ExitCode, cmp.Or(s.Terminated.Message, s.Terminated.Reason))
		case s.Waiting != nil && slices.Contains(imageFailures, s.Waiting.Reason):
			return "", "", fmt.Errorf("%w %s: %s", ErrImage, container.Image, podstate.ExplainWait(pod))
		}
	}

	for _, c := range pod.Status.InitContainerStatuses {
		if end := c.State.Terminated; end != nil && end.ExitCode != 0 && podstate.Ended(pod) {
			return "", "", fmt.Errorf("the init container %s of pod %s ended with status %d: %s", c.Name, pod.Name, end.ExitCode, cmp.Or(end.Message, end.Reason))
		}
	}
	if podstate.Ended(pod) {
		return "", "", fmt.Errorf("pod %s has ended: %s", pod.Name, pod.Status.Message)
	}
	return "", podstate.ExplainWait(pod), nil
}

// readWarning returns what only Events say, such as that a quota refuses the pod or a Secret is missing.
func (g *Guest) readWarning(ctx context.Context) (message string) {
	list, err := g.client.List(ctx, api.EventKind, api.ListOptions{Namespace: g.job.Namespace()})
	if err != nil {
		return "" // the right to list Events is optional
	}

	for _, o := range list.Items {
		e, err := api.Decode[corev1.Event](o)
		if err == nil && e.Type == corev1.EventTypeWarning && strings.HasPrefix(e.InvolvedObject.Name, g.job.Name()) {
			message = e.Message
		}
	}
	return message
}
