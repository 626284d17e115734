package apply

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// addHomeNamespace plans the namespace of a new release, if neither the cluster nor the documents
// have it. It stays outside the release, so no later apply or deletion needs rights on it.
func (p *planner) addHomeNamespace(ctx context.Context) error {
	key := api.Namespace.Key("", p.options.Namespace)
	if _, isDocument := p.bundle.Find(key); isDocument || !p.release.Object.IsZero() || p.options.Forget {
		return nil
	}

	_, err := p.client.Get(ctx, key)
	if apierrors.IsForbidden(err) { // a tenant works in a namespace that it was given
		return nil
	}
	if !apierrors.IsNotFound(err) {
		return err
	}

	namespace, err := api.Encode(api.Namespace, &corev1.Namespace{Name: key.Name})
	if err != nil {
		return err
	}
	p.bundle = p.bundle.WithDocuments(append(slices.Clone(p.bundle.Documents), render.Document{Object: namespace}))
	p.unlisted = key
	return nil
}
