package hook

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Lister is the part of api.Client that lists objects.
type Lister interface {
	List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error)
}

// Evaluate returns the state of a hook's object. A Job or Pod must run to completion, and
// an object of another kind only has to exist.
func Evaluate(live object.Object) converge.Status {
	if !hasPods(live.Key()) {
		return converge.Status{State: converge.Done}
	}

	s := converge.Of(live, converge.View{})
	phase, _, _ := unstructured.NestedString(live.Tree(), "status", "phase")
	switch {
	case phase == "Failed":
		s.State = converge.Failed
	case s.State == converge.Done && phase != "Succeeded" && converge.FindVerdict(s) != api.VerdictPassed:
		s.State = converge.Moving
	}
	return s
}

// HasEnded reports whether a hook has succeeded or failed.
func HasEnded(live object.Object) bool {
	state := Evaluate(live).State
	return state == converge.Done || state == converge.Failed
}

// ConfirmResult is like [Evaluate], but an interrupted pod fails the hook even if it has
// exited with 0. trustsJobs says that the cluster's Job controller repeats such a pod, so
// that the pods of a complete Job need not be read.
func ConfirmResult(ctx context.Context, c Lister, live object.Object, trustsJobs bool) (converge.Status, error) {
	result := Evaluate(live)
	if result.State != converge.Done || (trustsJobs && api.Job.Is(live)) {
		return result, nil
	}

	completed, err := havePodsCompleted(ctx, c, live)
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

// havePodsCompleted reports whether each success of a hook has a pod that ran to its end.
func havePodsCompleted(ctx context.Context, c Lister, live object.Object) (bool, error) {
	if api.Pod.Is(live) {
		pod, err := api.Decode[corev1.Pod](live)
		return err == nil && podstate.HasCompleted(pod), err
	}
	if !api.Job.Is(live) {
		return true, nil
	}

	job, err := api.Decode[batchv1.Job](live)
	if err != nil {
		return false, err
	}
	pods, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: job.Namespace, LabelSelector: metav1.FormatLabelSelector(job.Spec.Selector)})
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

// FindRunningPod returns the name of a pod that has not ended and belongs to the Job or Pod
// with the given UID, or "" if there is none.
func FindRunningPod(ctx context.Context, c Lister, namespace, uid string) (string, error) {
	pods, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: namespace})
	if err != nil {
		return "", err
	}

	for _, o := range pods.Items {
		owner := o.Controller()
		isOfHook := o.Meta().UID == uid || (owner != nil && owner.UID == uid)
		if !isOfHook {
			continue
		}

		if pod, err := api.Decode[corev1.Pod](o); err != nil || !podstate.Ended(pod) {
			return o.Name(), err
		}
	}
	return "", nil
}
