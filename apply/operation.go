package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// check refuses an object's plan that no computation makes: a plan may come
// from a file.
func (o *ObjectPlan) check() error {
	switch o.Action {
	case Create, Update, Replace:
		if o.Object.IsZero() || o.Object.Key() != o.Key {
			return fmt.Errorf("read plan: %s %s has no object, or another one", o.Action, o.Key)
		}
	case Delete, Orphan, Keep, Unchanged:
		if !o.Object.IsZero() && o.Object.Key() != o.Key {
			return fmt.Errorf("read plan: %s %s has another object", o.Action, o.Key)
		}
	default:
		return fmt.Errorf("read plan: %s has unknown action %q", o.Key, o.Action)
	}
	switch {
	case o.Action == Create && o.Base != nil:
		return fmt.Errorf("read plan: %s is to be created but has a base", o.Key)
	case o.Action != Create && (o.Base == nil || o.Base.Object.IsZero() || o.Base.Object.Key() != o.Key):
		return fmt.Errorf("read plan: %s %s has no base, or another one", o.Action, o.Key)
	}
	return nil
}

// operations are what an object's plan sends. UIDs and resource versions of
// Base are preconditions; a creation requires that there is no such object.
func (o *ObjectPlan) operations() []api.Operation {
	create := api.Operation{Action: api.ActionCreate, Object: o.Object, FieldManager: api.ManagerApply}
	switch o.Action {
	case Create:
		return []api.Operation{create}
	case Update, Unchanged:
		if o.Object.IsZero() {
			return nil
		}
		// The plan has listed the conflicts, and the precondition rules out new ones.
		return []api.Operation{{
			Action: api.ActionApply, Object: o.Object, UID: o.Base.UID, ResourceVersion: o.Base.ResourceVersion,
			FieldManager: api.ManagerApply, Force: true, Transfer: o.Transfer,
		}}
	case Replace:
		return []api.Operation{o.deletion(), create}
	case Delete:
		return []api.Operation{o.deletion()}
	}
	return nil
}

func (o *ObjectPlan) deletion() api.Operation {
	op := api.Operation{
		Action: api.ActionDelete, Object: request.Identify(o.Base.Object),
		UID: o.Base.UID, ResourceVersion: o.Base.ResourceVersion, Propagation: "Background",
	}
	if o.KeepsPods {
		op.Propagation = "Orphan"
	}
	if o.outlastsPods {
		op.Propagation = "Foreground"
	}
	if o.LeftBy != "" {
		op.ResourceVersion = "" // orphaning it changes that
	}
	return op
}

// transaction holds operations and, for each, the item that it belongs to.
type transaction struct {
	ops   []api.Operation
	items []*item
}

func (t *transaction) addItem(it *item) {
	for _, op := range it.operations() {
		op.Planned = it.live
		op.CheckedBy = it.CheckedBy
		t.ops, t.items = append(t.ops, op), append(t.items, it)
	}
}

// addHistory adds operations on the release's history.
func (t *transaction) addHistory(kind api.Kind, ops ...api.Operation) {
	for _, op := range ops {
		it := &item{kind: kind, isRecord: true}
		it.Key, it.Object = op.Object.Key(), op.Object
		t.ops, t.items = append(t.ops, op), append(t.items, it)
	}
}

// deleteNamespaceLast moves the deletion of the release's own namespace behind
// the writes of its record, which a terminating namespace would reject.
func (t *transaction) deleteNamespaceLast(name string) {
	i := slices.IndexFunc(t.items, func(it *item) bool { return it.Action == Delete && it.Key == api.Namespace.Key("", name) })
	if i >= 0 {
		t.ops = slices.Concat(t.ops[:i], t.ops[i+1:], t.ops[i:i+1])
		t.items = slices.Concat(t.items[:i], t.items[i+1:], t.items[i:i+1])
	}
}
