package apply

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/podstate"
)

// confirmResult is evaluateHook, except that an interrupted pod fails the hook even if
// it has exited with 0.
func (h *hookStep) confirmResult(ctx context.Context, live object.Object) (converge.Status, error) {
	result := evaluateHook(live)
	if result.State != converge.Done {
		return result, nil
	}

	completed, err := h.havePodsCompleted(ctx, live)
	switch {
	case apierrors.IsForbidden(err):
		result.Message += "; whether a pod was interrupted is unknown without the right to list pods"
	case err != nil:
		return converge.Status{State: converge.Moving}, fmt.Errorf("read its pods: %w", err)
	case !completed:
		result = converge.Status{State: converge.Failed, Message: "a pod was interrupted, or removed before its success was seen, so its work may be incomplete"}
	}
	return result, nil
}

func (h *hookStep) havePodsCompleted(ctx context.Context, live object.Object) (bool, error) {
	if api.Pod.Is(live) {
		pod, err := api.Decode[corev1.Pod](live)
		return err == nil && podstate.HasCompleted(pod), err
	}
	if !api.Job.Is(live) || h.Plan.Target.ServesWritKinds() { // Writ's Job controller repeats such a pod
		return true, nil
	}

	job, err := api.Decode[batchv1.Job](live)
	if err != nil {
		return false, err
	}
	pods, err := h.client.List(ctx, api.Pod, api.ListOptions{Namespace: job.Namespace, LabelSelector: metav1.FormatLabelSelector(job.Spec.Selector)})
	if err != nil {
		return false, err
	}

	var completed int32
	for _, o := range pods.Items {
		pod, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return false, err
		}
		if metav1.IsControlledBy(pod, job) && podstate.HasCompleted(pod) {
			completed++
		}
	}
	return completed >= job.Status.Succeeded, nil
}
