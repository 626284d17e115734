package controller

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// Find returns the objects of a kind that match t, in a namespace or in all if it is
// empty. It uses the client's indexes, if it has any, and otherwise lists.
func Find(ctx context.Context, c api.Client, k api.Kind, namespace string, t object.Term) ([]object.Object, error) {
	if finder, ok := c.(index.Finder); ok {
		return finder.Find(k, namespace, t), nil
	}
	list, err := c.List(ctx, k, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(list.Items), func(o object.Object) bool { return !t.Matches(o) }), nil
}

// ListControlled returns the objects of a kind whose controller is owner.
func ListControlled(ctx context.Context, c api.Client, k api.Kind, owner object.Object) ([]object.Object, error) {
	owned, err := Find(ctx, c, k, owner.Namespace(), index.ByOwner(owner.Meta().UID))
	return slices.DeleteFunc(slices.Clone(owned), func(o object.Object) bool { return !IsControlledBy(o, owner) }), err
}
