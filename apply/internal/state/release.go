package state

import (
	"cmp"
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// ReadRelease reads a release. For namespaces, see [record.Read].
func ReadRelease(ctx context.Context, c api.Client, r plan.Ref, namespaces ...string) (*record.Release, error) {
	target := record.Target{IsTransactional: r.Target.IsTransactional(), Trusts: r.Target.TrustsRecord}
	return record.Read(ctx, c, api.ReleaseKind.Key(r.Namespace, r.Release), target, namespaces...)
}

// ReadCurrentSpec returns zero for a release that does not exist.
func ReadCurrentSpec(ctx context.Context, c api.Client, namespace, name string) (api.ReleaseSpec, error) {
	record, err := request.Get(ctx, c, api.ReleaseKind.Key(namespace, name))
	if err != nil || record.IsZero() {
		return api.ReleaseSpec{}, err
	}

	r, err := api.Decode[api.Release](record)
	if err != nil {
		return api.ReleaseSpec{}, err
	}
	return r.Spec, nil
}

// ReadClusterID identifies a cluster as is usual: by the UID of its namespace
// kube-system. It is empty where one may not read that.
func ReadClusterID(ctx context.Context, c api.Client) (string, error) {
	o, err := request.Get(ctx, c, api.Namespace.Key("", "kube-system"))
	if apierrors.IsForbidden(err) || err == nil && o.IsZero() {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return o.Meta().UID, nil
}

// ReadMask returns the mask for the secret inputs and the Secrets of b, which may be nil, and for the
// live Secrets among keys. Those have the values that a plan replaces.
func (r *Snapshot) ReadMask(ctx context.Context, keys []object.Key, b *render.Bundle) (secret.Mask, error) {
	b = cmp.Or(b, &render.Bundle{})

	var inputs, values []string
	for _, name := range b.KnownSecretInputs {
		inputs = append(inputs, b.Inputs[name])
	}
	values = slices.Clone(b.SecretValues)
	for _, d := range b.Documents {
		values = append(values, secret.ListValues(d.Object)...)
	}

	for _, k := range keys {
		if !secret.Is(k) {
			continue
		}

		o, err := r.Get(ctx, k)
		if err != nil {
			return secret.Mask{}, err
		}
		values = append(values, secret.ListValues(o)...)
	}

	mask := secret.NewMask(append(values, inputs...), nil)
	mask.Unique = inputs
	return mask, nil
}
