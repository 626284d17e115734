package dependency

import (
	"context"
	"errors"
	"iter"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// view is an indexed access.State read through the client. It runs each query once.
// Results are not of one revision, but later ones are newer; a consumer's pods are read
// first, so that whatever was declared before a pod was bound is seen with it. Failures
// are kept in err, and what was read is then of no use.
type view struct {
	fetch   func(read) ([]object.Object, error)
	results map[read][]object.Object
	err     error
}

// newView returns a view that calls record, which may be nil, before each query.
func newView(ctx context.Context, c api.Client, record func(read)) *view {
	return &view{results: map[read][]object.Object{}, fetch: func(r read) ([]object.Object, error) {
		if record != nil {
			record(r)
		}
		return fetch(ctx, c, r)
	}}
}

func fetch(ctx context.Context, c api.Client, r read) ([]object.Object, error) {
	if r.Name != "" {
		o, err := c.Get(ctx, r.Key)
		if apierrors.IsNotFound(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		return []object.Object{o}, nil
	}
	k, ok := api.Lookup(r.Group, r.Kind)
	if !ok {
		return nil, errors.New("no kind " + r.Kind + " is served")
	}
	if r.term.Field != nil {
		return controller.Find(ctx, c, k, r.Namespace, r.term)
	}
	list, err := c.List(ctx, k, api.ListOptions{Namespace: r.Namespace})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

func (v *view) query(r read) []object.Object {
	items, ok := v.results[r]
	if !ok {
		var err error
		items, err = v.fetch(r)
		v.results[r], v.err = items, errors.Join(v.err, err)
	}
	return items
}

// Get returns one object.
func (v *view) Get(k object.Key) (object.Object, bool) {
	if k.Name != "" {
		if items := v.query(read{Key: k}); len(items) > 0 {
			return items[0], true
		}
	}
	return object.Object{}, false
}

// List yields a namespace's objects of one kind.
func (v *view) List(group, kind, namespace string) iter.Seq[object.Object] {
	return slices.Values(v.query(read{Group: group, Kind: kind, Namespace: namespace}))
}

// Find returns a namespace's objects of one kind that match a term.
func (v *view) Find(k api.Kind, namespace string, t object.Term) []object.Object {
	return v.query(read{object.Key{Group: k.Group, Kind: k.Kind, Namespace: namespace}, t})
}
