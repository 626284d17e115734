package cli

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// reviewCluster compares the cluster at two moments.
func (a *app) reviewCluster(ctx context.Context, o *diffOptions) (*review.Review, error) {
	c, err := a.connect(&o.namespace)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	namespace := o.namespace
	if o.allNamespaces {
		namespace = ""
	}
	list, err := c.Changes(ctx, o.since, o.until, namespace)
	if err != nil {
		return nil, err
	}
	if list.From == list.Oldest {
		a.step("note", "nothing older than revision %d is remembered", list.Oldest)
	}
	if list.Withheld > 0 {
		a.step("note", "%d changed objects are not yours to see", list.Withheld)
	}
	var was, is []object.Object
	for _, ch := range list.Items {
		if !authored(ch.Object()) {
			continue
		}
		if !ch.Before.IsZero() {
			was = append(was, written(ch.Before))
		}
		if !ch.After.IsZero() {
			is = append(is, written(ch.After))
		}
	}
	return review.Compare(fmt.Sprintf("revision %d", list.From), fmt.Sprintf("revision %d", list.To),
		[]review.Pair{{Old: render.FromObjects(was), New: render.FromObjects(is)}})
}

// authored says whether somebody wrote o, rather than that it follows from what
// somebody wrote.
func authored(o object.Object) bool {
	if o.Controller() != nil {
		return false
	}
	switch o.Kind() {
	case api.EventKind.Kind, api.Lease.Kind, api.EndpointSlice.Kind, api.GrantKind.Kind, api.RevisionKind.Kind:
		return false
	}
	return true
}

// written is o without what the server and controllers add to it.
func written(o object.Object) object.Object {
	tree := o.Tree()
	api.WithoutJobLabels(tree)
	delete(tree, "status")
	if m, ok := tree["metadata"].(map[string]any); ok {
		for _, f := range []string{"managedFields", "resourceVersion", "generation", "creationTimestamp", "uid"} {
			delete(m, f)
		}
	}
	if n, err := object.FromTree(tree); err == nil {
		return n
	}
	return o
}
