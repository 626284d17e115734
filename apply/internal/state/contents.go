package state

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Contents are the objects that go with a deleted Namespace or CRD.
type Contents struct {
	Objects []object.Object
	// Unknown says why there may be more.
	Unknown string
}

// ReadContents lists what is in a namespace, or of the kind of a CRD.
func (r *Snapshot) ReadContents(ctx context.Context, live object.Object) (*Contents, error) {
	if known := r.contents[live.Key()]; known != nil {
		return known, nil
	}

	found, namespace := new(Contents), ""
	var kinds []api.Kind
	var err error
	switch {
	case manifest.HasKind(live.Key(), api.Namespace):
		if kinds, err = r.Kinds.namespaced(ctx); err != nil {
			return nil, err
		}
		if namespace = live.Name(); r.Kinds.Incomplete != nil {
			found.Unknown = r.Kinds.Incomplete.Error()
		}
	case manifest.HasKind(live.Key(), api.Definition):
		crd, err := api.Decode[api.CustomResourceDefinition](live)
		if err != nil {
			return nil, err
		}
		if k, ok := crd.FindServed(""); ok {
			kinds = append(kinds, k)
		} else {
			found.Unknown = "none of its versions is served"
		}
	}
	for _, k := range kinds {
		list, err := r.Client.List(ctx, k, api.ListOptions{Namespace: namespace})
		switch {
		case apierrors.IsNotFound(err): // the kind has just gone
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			found.Unknown = fmt.Sprintf("list %s: %v", k.Resource, err)
		default:
			found.Objects = append(found.Objects, list.Items...)
		}
	}
	r.contents[live.Key()] = found
	return found, nil
}
