package wait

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

// Look reads the objects of a goal once.
func Look(ctx context.Context, c api.Client, goal Goal) (Result, error) {
	l := &looker{evaluator: newEvaluator(goal, c), client: c, lists: map[object.Key][]object.Object{}, classes: classCache{}}
	var result Result

	for _, k := range goal.Gone {
		o, err := request.Get(ctx, c, k)
		if err != nil {
			return Result{}, err
		}
		result.Statuses = append(result.Statuses, Progress{Key: k, Status: l.evaluateGone(o)})
	}

	for _, k := range goal.Done {
		s, err := l.readStatus(ctx, k)
		if err != nil {
			return Result{}, err
		}
		result.Statuses = append(result.Statuses, Progress{Key: k, Status: s})
	}
	return result, nil
}

type looker struct {
	evaluator
	client  api.Client
	lists   map[object.Key][]object.Object
	classes classCache
}

func (l *looker) readStatus(ctx context.Context, k object.Key) (converge.Status, error) {
	o, err := request.Get(ctx, l.client, k)
	if err != nil {
		return converge.Status{}, err
	}

	var related []api.Kind
	switch {
	case o.IsZero():
	case converge.Of(o, converge.View{}).State != converge.Done:
		related = converge.ListViewKinds(k)
	case l.findSettleTime(o) > 0:
		related = slices.DeleteFunc(converge.ListViewKinds(k), func(kind api.Kind) bool { return kind.Kind == api.EventKind.Kind })
	}

	l.classes.load(ctx, l.client, o)
	view := converge.View{Objects: l.classes.list()}
	for _, kind := range related {
		items, err := l.list(ctx, kind, k.Namespace)
		if err != nil {
			return converge.Status{}, err
		}
		view.Objects = append(view.Objects, items...)
	}
	return l.evaluate(ctx, k, o, view)
}

// list lists a kind once. If that is forbidden, statuses have less detail.
func (l *looker) list(ctx context.Context, kind api.Kind, namespace string) ([]object.Object, error) {
	id := kind.Key(namespace, "")
	if items, isListed := l.lists[id]; isListed {
		return items, nil
	}

	list, err := l.client.List(ctx, kind, api.ListOptions{Namespace: namespace})
	if apierrors.IsForbidden(err) {
		l.noteForbidden(kind, namespace)
		list = &api.List{}
	} else if err != nil {
		return nil, fmt.Errorf("read %s: %w", kind.Resource, err)
	}

	l.lists[id] = list.Items
	return list.Items, nil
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
