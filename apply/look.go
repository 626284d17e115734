package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Look is the non-blocking form of [Wait]. It checks each object once and returns the
// status of those that are missing or not ready.
func Look(ctx context.Context, c api.Client, objects []object.Key) ([]Progress, error) {
	return Goal{Done: objects}.listUnready(ctx, c)
}

// listUnready returns the status of the objects that have not reached the goal.
func (g Goal) listUnready(ctx context.Context, c api.Client) ([]Progress, error) {
	var pending []Progress
	for _, k := range g.Gone {
		if o, err := request.Get(ctx, c, k); err != nil {
			return nil, err
		} else if !o.IsZero() {
			pending = append(pending, Progress{Key: k, Status: describeDeleting(o)})
		}
	}
	lists, classes := map[object.Key][]object.Object{}, classCache{}
	for _, k := range g.Done {
		o, err := request.Get(ctx, c, k)
		if err != nil {
			return nil, err
		}
		if o.IsZero() && slices.Contains(g.Expiring, k) {
			continue
		}
		if o.IsZero() {
			pending = append(pending, Progress{Key: k, Status: converge.Status{State: converge.Moving, Reason: "NotFound", Message: "does not exist"}})
			continue
		}
		if g.evaluate(o, converge.View{}).State == converge.Done {
			continue
		}
		classes.load(ctx, c, o)
		view := converge.View{Objects: classes.list()}
		for _, kind := range converge.ListViewKinds(k) {
			id := kind.Key(k.Namespace, "")
			if _, ok := lists[id]; !ok {
				switch list, err := c.List(ctx, kind, api.ListOptions{Namespace: k.Namespace}); {
				case err == nil:
					lists[id] = list.Items
				case apierrors.IsForbidden(err): // the status then has less detail
					lists[id] = nil
				default:
					return nil, fmt.Errorf("read %s: %w", kind.Resource, err)
				}
			}
			view.Objects = append(view.Objects, lists[id]...)
		}
		if s := g.evaluate(o, view); s.State != converge.Done {
			pending = append(pending, Progress{Key: k, Status: s})
		}
	}
	return pending, nil
}

// classCache holds the StorageClasses of unbound claims.
type classCache map[object.Key]object.Object

// load reads the class of o once, if o is an unbound claim.
func (cache classCache) load(ctx context.Context, c api.Client, o object.Object) {
	k, ok := converge.FindStorageClass(o)
	if _, loaded := cache[k]; ok && !loaded {
		cache[k], _ = request.Get(ctx, c, k) // without it, the claim's Events decide
	}
}

func (cache classCache) list() []object.Object {
	return slices.DeleteFunc(slices.Collect(maps.Values(cache)), object.Object.IsZero)
}
