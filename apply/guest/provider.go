package guest

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// DescribeProvider names the server that the Guest connects to.
func (g *Guest) DescribeProvider() string { return custody.DescribeProvider(g.binding) }

// FindOtherProvider describes the server that the cluster has for an instance or its
// consumers, if that is not the Guest's server. Otherwise it returns "".
func (g *Guest) FindOtherProvider(ctx context.Context, instance string, consumers []*api.Dependency) (string, error) {
	isProvisioned := g.options.Dependency.Spec.Target.Provisions()
	isConfirmed := false
	for _, d := range consumers {
		k := api.DependencyKind.Key(d.Namespace, d.Name)
		if g.options.IsKubernetes {
			k = lower.FindBindingKey(d)
		}
		live, err := request.Get(ctx, g.client, k)
		if err != nil {
			return "", err
		}

		secret, isExisting := readExistingBinding(live)
		wantedSecret, _ := readExistingBinding(g.binding)
		switch provider := custody.DescribeProvider(live); {
		case provider == "", isProvisioned && !isExisting: // a name identifies a provisioned instance
		case provider != g.DescribeProvider():
			return provider, nil
		case secret != wantedSecret: // it can hold a part of the address
			return provider + " with Secret " + secret, nil
		default:
			isConfirmed = true
		}
	}
	if isProvisioned || isConfirmed {
		return "", nil
	}

	if exists, err := g.hasInstance(ctx, instance); err != nil || !exists {
		return "", err
	}
	return "the provisioned instance " + instance, nil
}

// readExistingBinding returns the Secret of a binding to an existing service. o may be zero.
func readExistingBinding(o object.Object) (secret string, isExisting bool) {
	if o.IsZero() {
		return "", false
	}
	if d := render.DecodeDependency(o); d != nil && d.Spec.Binding != nil {
		return d.Spec.Binding.Secret, true
	}
	return lower.ReadLogin(o).Secret, lower.IsExistingBinding(o)
}

// hasInstance reports whether the cluster has provisioned an instance.
func (g *Guest) hasInstance(ctx context.Context, name string) (bool, error) {
	if g.options.IsKubernetes {
		service, err := request.Get(ctx, g.client, api.Service.Key(g.job.Namespace(), name))
		return !service.IsZero() && lower.IsOfInstance(service), err
	}

	o, err := request.Get(ctx, g.client, api.OfferKind.Key(g.job.Namespace(), name))
	if err != nil || o.IsZero() {
		return false, err
	}
	offer, err := api.Decode[api.Offer](o)
	return err == nil && offer.Status.Instance != nil, err
}

func (g *Guest) requireInstance(ctx context.Context) error {
	d := g.options.Dependency
	if !d.Spec.Target.Provisions() {
		return nil
	}

	exists, err := g.hasInstance(ctx, d.TargetService().Name)
	if err == nil && !exists {
		return fmt.Errorf("the cluster has no instance %s/%s; run 'writ apply' first", d.Namespace, d.TargetService().Name)
	}
	return err
}
