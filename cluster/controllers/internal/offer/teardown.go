package offer

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// teardownPoll is how often an object that is being deleted is looked at.
const teardownPoll = 500 * time.Millisecond

// tearDown takes one step in removing an instance that nothing declares or uses:
// the newest object first, and the Offer last. Each step requires the Offer to be
// unchanged, so it fails if the instance has been provisioned again.
func tearDown(ctx context.Context, c api.Client, k object.Key) (controller.Result, error) {
	o, offer, err := controller.Live[api.Offer](ctx, c, k)
	if offer == nil || offer.Status.Instance == nil {
		return controller.Result{}, err
	}
	if holders, err := listHolders(ctx, c, k); err != nil || len(holders) > 0 {
		return controller.Result{}, err
	}
	last, err := findLastObject(ctx, c, offer)
	if err != nil {
		return controller.Result{}, err
	}
	ops := []api.Operation{{Action: api.ActionDelete, Object: o, ResourceVersion: offer.ResourceVersion}}
	if !last.IsZero() {
		offer = offer.DeepCopy()
		offer.Status.Instance.WaitingFor = fmt.Sprintf("the deletion of %s (finalizers: %v)", last.Key(), last.Meta().Finalizers)
		if ops[0].Object, err = api.Encode(api.OfferKind, offer); err != nil {
			return controller.Result{}, err
		}
		ops[0].Action = api.ActionUpdateStatus
		ops = append(ops, controller.DeleteOperation(last))
		if template, _ := api.PodTemplate(last); template != nil {
			ops[1].Propagation = string(metav1.DeletePropagationForeground) // its pods may still need the rest
		}
	}
	_, err = c.Transact(ctx, api.Transaction{Operations: ops})
	return controller.Result{RequeueAfter: teardownPoll}, err
}

// findLastObject returns the next object to delete; zero if only retained data is left.
func findLastObject(ctx context.Context, c api.Client, offer *api.Offer) (object.Object, error) {
	for _, p := range slices.Backward(offer.Status.Instance.Objects) {
		if p.Kind == api.PersistentVolumeClaim.Kind && !offer.Status.Instance.DeleteData {
			continue
		}
		if o, err := c.Get(ctx, p.Key(offer.Namespace)); err == nil && o.Meta().UID == p.UID || err != nil && !apierrors.IsNotFound(err) {
			return o, err
		}
	}
	return object.Object{}, nil
}
