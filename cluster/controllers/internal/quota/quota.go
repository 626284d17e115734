// Package quota keeps the status of each ResourceQuota true.
//
// What a transaction takes or frees it accounts for itself. What is left are
// objects that were written beside a new quota, by writers that had not seen it:
// so a quota is counted anew soon after it was made, and now and then. The
// registry does the counting whenever it is given a status.
package quota

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// young quotas are counted again after soon, others after later.
	young, soon, later = time.Minute, 10 * time.Second, 5 * time.Minute
)

type reconciler struct {
	controller.Env
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	return controller.New(controller.Options{
		Name: "quota-controller", Env: env, Reconciler: &reconciler{env},
		Watches: []controller.Watch{{Kind: api.ResourceQuota, Map: selectStale}},
	})
}

// selectStale selects a quota that is new, or whose status.hard a user has changed.
func selectStale(_ context.Context, c controller.Change) []object.Key {
	_, q, updated := controller.DecodeUpdate[corev1.ResourceQuota](c)
	if c.Old.IsZero() || updated && !equality.Semantic.DeepEqual(q.Spec.Hard, q.Status.Hard) {
		return []object.Key{c.New.Key()}
	}
	return nil
}

// Reconcile has a quota counted.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	if _, err := r.Client.UpdateStatus(ctx, o); err != nil {
		return controller.Result{}, err
	}
	made, err := time.Parse(time.RFC3339, o.Meta().CreationTimestamp)
	if err == nil && r.Now().Sub(made) < young {
		return controller.Result{RequeueAfter: soon}, nil
	}
	return controller.Result{RequeueAfter: later}, nil
}
