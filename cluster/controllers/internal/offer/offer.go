// Package offer lists an Offer's consumers in its status, for a provider who
// cannot read their namespaces, retries the updates of outdated instances, and removes
// those that are no longer used. Who may use an Offer is decided in cluster/access.
package offer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	return controller.New(controller.Options{
		Name: "offer-controller", Env: env,
		Watches: []controller.Watch{{Kind: api.OfferKind}, {Kind: api.DependencyKind, Map: findOffers}, {Kind: api.ServiceInstanceKind, Map: findInstanceOffer}},
		Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) {
			if err := updateConsumers(ctx, env.Client, k); err != nil {
				return controller.Result{}, err
			}
			if outdated, err := retryUpdate(ctx, env.Client, k); outdated || err != nil {
				return controller.Result{RequeueAfter: updateRetry}, err
			}
			return tearDown(ctx, env.Client, k)
		}),
	})
}

// readConsents decodes a Dependency, which may be zero.
func readConsents(o object.Object) (*api.Dependency, []api.ServiceConsent) {
	if !o.IsZero() {
		if d, err := api.Decode[api.Dependency](o); err == nil && d.Status.Consent != nil {
			return d, d.Status.Consent.Services
		}
	}
	return nil, nil
}

func findOffers(_ context.Context, c controller.Change) (keys []object.Key) {
	old, before := readConsents(c.Old)
	if old != nil && old.Spec.Target.Provisions() {
		keys = append(keys, api.OfferKind.Key(old.Namespace, old.TargetService().Name))
	}
	next, after := readConsents(c.New)
	if next != nil && next.IsOutdated() && next.Spec.Target.Provisions() {
		keys = append(keys, api.OfferKind.Key(next.Namespace, next.TargetService().Name))
	}
	for _, consent := range slices.Concat(before, after) {
		keys = append(keys, api.OfferKind.Key(consent.Namespace, consent.Name))
	}
	return keys
}

func findInstanceOffer(_ context.Context, c controller.Change) []object.Key {
	o := cmp.Or(c.New, c.Old)
	return []object.Key{api.OfferKind.Key(o.Namespace(), o.Name())}
}

// listHolders returns the ServiceInstance and the Dependencies that keep the instance of an Offer.
func listHolders(ctx context.Context, c api.Client, offer object.Key) (holders []object.Object, _ error) {
	for _, kind := range []api.Kind{api.ServiceInstanceKind, api.DependencyKind} {
		list, err := c.List(ctx, kind, api.ListOptions{Namespace: offer.Namespace})
		if err != nil {
			return nil, err
		}

		for _, o := range list.Items {
			if access.ReadInstanceKey(o).Name == offer.Name {
				holders = append(holders, o)
			}
		}
	}
	return holders, nil
}

// updateRetry is how often the update of an outdated instance is tried.
const updateRetry = 10 * time.Second

// retryUpdate writes a holder of an outdated instance back unchanged, which makes the registry
// provision the instance again.
func retryUpdate(ctx context.Context, c api.Client, k object.Key) (outdated bool, err error) {
	holders, err := listHolders(ctx, c, k)
	for _, o := range holders {
		if meta.IsStatusConditionTrue(access.ReadInstanceStatus(o).Conditions, api.ConditionOutdated) {
			_, err := c.Update(ctx, o)
			return true, err
		}
	}
	return false, err
}

func updateConsumers(ctx context.Context, c api.Client, k object.Key) error {
	_, offer, err := controller.Live[api.Offer](ctx, c, k)
	if offer == nil {
		return err
	}
	dependencies, err := controller.Find(ctx, c, api.DependencyKind, "", index.ByOffer(string(offer.UID)))
	if err != nil {
		return err
	}
	var consumers []api.OfferConsumer
	for _, o := range dependencies {
		d, consents := readConsents(o)
		for _, consent := range consents {
			consumer := api.OfferConsumer{Workload: access.NameConsumer(d), UID: consent.ConsumerUID, Phase: d.Status.Phase}
			if consent.OfferUID == string(offer.UID) && !slices.Contains(consumers, consumer) {
				consumers = append(consumers, consumer)
			}
		}
	}
	if slices.Equal(consumers, offer.Status.Consumers) {
		return nil
	}
	offer = offer.DeepCopy()
	offer.Status.Consumers = consumers
	o, err := api.Encode(api.OfferKind, offer)
	if err == nil {
		_, err = c.UpdateStatus(ctx, o)
	}
	return err
}
