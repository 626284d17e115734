package registry

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/disruption"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// Evict deletes a pod, as its grace allows, unless its disruption budget is spent.
// The budget's status is written with the deletion, so that the store takes only
// the first of two evictions that are worked out from the same.
func (c *Client) Evict(ctx context.Context, namespace, name string, o DeleteOptions) (Outcome, error) {
	key := api.Pod.Key(namespace, name)
	return c.one(ctx, func(t *tx) (outcome, error) {
		live, ok := t.get(key)
		if !ok {
			return outcome{}, notFound(api.Pod, name)
		}
		budget, err := t.budget(live)
		if err != nil {
			return outcome{}, err
		}
		out, err := t.delete(key, o)
		if err == nil {
			err = t.markEvicted(key)
		}
		if err == nil && !budget.IsZero() {
			err = t.disruptions(budget)
		}
		return out, err
	}, o.DryRun)
}

// markEvicted sets DisruptionTarget on a pod that outlasts its deletion and has not ended.
func (t *tx) markEvicted(key object.Key) error {
	o, ok := t.get(key)
	if !ok {
		return nil
	}
	p, err := api.Decode[corev1.Pod](o)
	if err != nil || podstate.Ended(p) {
		return err
	}
	s := p.Status.DeepCopy()
	podstate.MarkDisrupted(s, "EvictionByEvictionAPI", "evicted through the Eviction API", t.now)
	return t.stageStatus(o, s)
}

// budget finds the disruption budget of a pod, zero when there is none, and asks
// whether it allows the eviction.
func (t *tx) budget(o object.Object) (object.Object, error) {
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return object.Object{}, apierrors.NewInternalError(err)
	}
	if p.DeletionTimestamp != nil || p.Status.Phase != corev1.PodRunning {
		return object.Object{}, nil // it serves nobody
	}
	var found []object.Object
	for b := range t.each(api.DisruptionBudget.Group, api.DisruptionBudget.Kind, o.Namespace()) {
		if v, err := api.Decode[policyv1.PodDisruptionBudget](b); err == nil && disruption.Covers(v, p.Namespace, p.Labels) {
			found = append(found, b)
		}
	}
	switch len(found) {
	case 0:
		return object.Object{}, nil
	case 1:
	default:
		//lint:ignore ST1005 these are Kubernetes' words
		return object.Object{}, apierrors.NewInternalError(errors.New("This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."))
	}
	b, err := api.Decode[policyv1.PodDisruptionBudget](found[0])
	if err != nil {
		return object.Object{}, apierrors.NewInternalError(err)
	}
	s := disruption.Status(view{t}, b, t.now)
	if !disruption.Healthy(p) && (!disruption.Guards(b) || s.DesiredHealthy > 0 && s.CurrentHealthy >= s.DesiredHealthy) || s.DisruptionsAllowed > 0 {
		return found[0], nil
	}
	e := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	e.ErrStatus.Details.Causes = append(e.ErrStatus.Details.Causes, metav1.StatusCause{Type: policyv1.DisruptionBudgetCause,
		Message: fmt.Sprintf("The disruption budget %s needs %d healthy pods and has %d currently", b.Name, s.DesiredHealthy, s.CurrentHealthy)})
	return object.Object{}, e
}

// disruptions stages a budget with its status as it will be.
func (t *tx) disruptions(o object.Object) error {
	b, err := api.Decode[policyv1.PodDisruptionBudget](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	return t.stageStatus(o, disruption.Status(view{t}, b, t.now))
}
