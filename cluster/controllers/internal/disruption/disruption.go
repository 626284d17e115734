// Package disruption keeps the status of each PodDisruptionBudget true: the
// registry works it out whenever it is given one, and this controller gives it one
// when a pod of the budget has come, gone, or changed its health.
package disruption

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/disruption"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

type reconciler struct {
	controller.Env
	selectors index.Selectors
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{Env: env}
	return controller.New(controller.Options{
		Name: "disruption-controller", Env: env, Reconciler: r,
		Watches: []controller.Watch{{Kind: api.DisruptionBudget, Map: r.indexBudget}, {Kind: api.Pod, Map: r.budgets}},
	})
}

// indexBudget records the labels that a budget's selector requires.
func (r *reconciler) indexBudget(_ context.Context, c controller.Change) []object.Key {
	var required map[string]string
	if !c.New.IsZero() {
		if b, err := api.Decode[policyv1.PodDisruptionBudget](c.New); err == nil && b.Spec.Selector != nil {
			required = labels.Merge(b.Spec.Selector.MatchLabels, nil)
		}
	}
	r.selectors.Set(c.Object().Key(), required)
	return []object.Key{c.Object().Key()}
}

// budgets are those that a change of a pod may concern.
func (r *reconciler) budgets(ctx context.Context, c controller.Change) []object.Key {
	if was, now, ok := controller.DecodeUpdate[corev1.Pod](c); ok && was.UID == now.UID && was.Status.Phase == now.Status.Phase &&
		disruption.Healthy(was) == disruption.Healthy(now) && maps.Equal(was.Labels, now.Labels) {
		return nil
	}
	var out []object.Key
	for _, k := range r.selectors.Find(c.Old, c.New) {
		b, err := controller.Get[policyv1.PodDisruptionBudget](ctx, r.Client, k)
		if err != nil {
			continue
		}
		for _, pod := range []object.Object{c.Old, c.New} {
			if !pod.IsZero() && disruption.Covers(b, pod.Namespace(), pod.Meta().Labels) {
				out = append(out, k)
				break
			}
		}
	}
	return out
}

// Reconcile has the registry work the status out.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if err == nil {
		o, err = r.Client.UpdateStatus(ctx, o)
	}
	if apierrors.IsNotFound(err) {
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	b, err := api.Decode[policyv1.PodDisruptionBudget](o)
	if err != nil || len(b.Status.DisruptedPods) == 0 {
		return controller.Result{}, err
	}
	oldest := slices.MinFunc(slices.Collect(maps.Values(b.Status.DisruptedPods)), func(a, b metav1.Time) int { return a.Compare(b.Time) })
	return controller.Result{RequeueAfter: max(time.Second, oldest.Add(disruption.DisruptedTimeout).Sub(r.Now()))}, nil
}
