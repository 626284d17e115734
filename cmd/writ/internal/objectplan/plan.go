package objectplan

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Plan is what a restore would write. It has no values of Secrets in its JSON form.
type Plan struct {
	// Objects are created, updated or unchanged.
	Objects []apply.ObjectPlan `json:"objects"`
	// Excluded are the saved objects that are not restored, and Derived counts those that the
	// cluster creates by itself.
	Excluded []Exclusion `json:"excluded,omitempty"`
	Derived  int         `json:"derived"`
	Warnings []string    `json:"warnings,omitempty"`

	operations []api.Operation
}

// Exclusion is an object that is not restored.
type Exclusion struct {
	Key    object.Key `json:"key"`
	Reason string     `json:"reason"`
}

// ClaimPlanner returns the writes that bring back a claim which is gone, and describes them.
type ClaimPlanner func(claim object.Key) (operations []api.Operation, note string, err error)

// update is a planned update, whose changes the dry run tells.
type update struct {
	kind api.Kind
	live object.Object
	// entry is its index in Plan.Objects, and operation that in Plan.operations.
	entry, operation int
}

type planner struct {
	Plan
	client    api.Client
	planClaim ClaimPlanner
	updates   []update
	// created has the objects that get a new UID.
	created map[object.Key]bool
}

// Compute compares items with the cluster, and validates the writes with a dry run.
func Compute(ctx context.Context, c api.Client, items []Item, planClaim ClaimPlanner) (*Plan, error) {
	p := &planner{client: c, planClaim: planClaim, created: map[object.Key]bool{}}

	items = slices.Clone(items)
	slices.SortStableFunc(items, func(a, b Item) int { return rank(a.Saved) - rank(b.Saved) })
	for _, item := range items {
		if err := p.addItem(ctx, item, items); err != nil {
			return nil, fmt.Errorf("%s: %w", item.Saved.Key(), err)
		}
	}

	if err := p.relistInReleases(ctx); err != nil {
		return nil, err
	}
	if err := p.dryRun(ctx); err != nil {
		return nil, err
	}
	return &p.Plan, nil
}

func (p *planner) addItem(ctx context.Context, item Item, all []Item) error {
	key := item.Saved.Key()
	if isDerived(item, all) {
		if item.IsNamed {
			return fmt.Errorf("the cluster creates this %s by itself; restore its owner instead", key.Kind)
		}
		p.Derived++
		return nil
	}

	live, err := p.client.Get(ctx, key)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	if !live.IsZero() && live.Meta().DeletionTimestamp == "" && isLeftAlone(live) {
		p.Objects = append(p.Objects, apply.ObjectPlan{Key: key, Action: apply.Keep, Why: "it exists, and is never replaced"})
		return nil
	}

	reason := explainExclusion(item, live)
	switch {
	case reason != "" && (item.IsNamed || api.Namespace.Is(item.Saved)):
		return fmt.Errorf("cannot be restored: %s", reason)
	case reason != "":
		p.Excluded = append(p.Excluded, Exclusion{Key: key, Reason: reason})
		return nil
	case live.IsZero():
		return p.addCreation(item)
	}
	return p.addUpdate(item, live)
}

func (p *planner) addCreation(item Item) error {
	key := item.Saved.Key()
	p.created[key] = true

	if api.PersistentVolumeClaim.Is(item.Saved) {
		operations, note, err := p.planClaim(key)
		p.operations = append(p.operations, operations...)
		p.Objects = append(p.Objects, apply.ObjectPlan{Key: key, Action: apply.Create, Why: note})
		return err
	}

	tree, note := buildDesired(item, object.Object{})
	p.forgetOldUIDs(item.Saved, tree)
	desired, err := object.FromTree(tree)
	if err != nil {
		return err
	}

	// A creation makes the restore the owner of all fields. The update gives them back, so that
	// the next apply still removes a field that its project has dropped.
	p.operations = append(p.operations, api.Operation{Action: api.ActionCreate, Object: desired})
	if getMap(tree, "metadata")["managedFields"] != nil && !isLeftAlone(desired) {
		p.operations = append(p.operations, api.Operation{Action: api.ActionUpdate, Object: desired})
	}
	p.Objects = append(p.Objects, apply.ObjectPlan{Key: key, Action: apply.Create, Why: note})
	return nil
}

func (p *planner) addUpdate(item Item, live object.Object) error {
	tree, _ := buildDesired(item, live)
	desired, err := object.FromTree(tree)
	if err != nil {
		return err
	}

	p.updates = append(p.updates, update{kind: item.Kind, live: live, entry: len(p.Objects), operation: len(p.operations)})
	p.Objects = append(p.Objects, apply.ObjectPlan{Key: live.Key(), Action: apply.Update})
	p.operations = append(p.operations,
		api.Operation{Action: api.ActionUpdate, Object: desired, UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion},
		api.Operation{Action: api.ActionUpdate, Object: desired}) // for the owners of its fields
	return nil
}

// forgetOldUIDs removes the UIDs of recreated objects from the tree of a Release, and reports
// whether it had any. The server enters the new ones.
func (p *planner) forgetOldUIDs(o object.Object, tree map[string]any) (isChanged bool) {
	if !api.ReleaseKind.Is(o) {
		return false
	}
	release, err := api.Decode[api.Release](o)
	if err != nil {
		return false
	}

	entries, _ := getMap(tree, "spec")["inventory"].([]any)
	for i, listed := range release.Spec.Inventory {
		key := object.Key{Group: listed.Group, Kind: listed.Kind, Namespace: listed.Namespace, Name: listed.Name}
		if entry, ok := entries[i].(map[string]any); ok && p.created[key] {
			delete(entry, "uid")
			isChanged = true
		}
	}
	return isChanged
}

// relistInReleases keeps recreated objects in the live releases that list them.
func (p *planner) relistInReleases(ctx context.Context) error {
	if len(p.created) == 0 {
		return nil
	}
	releases, err := p.client.List(ctx, api.ReleaseKind, api.ListOptions{})
	if err != nil {
		return fmt.Errorf("find the releases of the restored objects: %w", err)
	}

	for _, o := range releases.Items {
		tree := o.Tree()
		if !p.forgetOldUIDs(o, tree) {
			continue
		}

		next, err := object.FromTree(tree)
		if err != nil {
			return err
		}
		p.operations = append(p.operations, api.Operation{Action: api.ActionUpdate, Object: next, UID: o.Meta().UID, ResourceVersion: o.Meta().ResourceVersion})
	}
	return nil
}

// dryRun finds the changes of each update, and drops those without any.
func (p *planner) dryRun(ctx context.Context) error {
	if len(p.operations) == 0 {
		return nil
	}
	result, err := p.client.Transact(ctx, api.Transaction{Operations: p.operations, DryRun: true})
	if err != nil {
		return fmt.Errorf("%w; remove the obstacle, or restore the other objects with --object", err)
	}
	p.Warnings = slices.Compact(result.Warnings)

	for _, u := range slices.Backward(p.updates) {
		entry := &p.Objects[u.entry]
		entry.Changes = listChanges(u.kind, u.live, result.Objects[u.operation])
		if len(entry.Changes) == 0 {
			entry.Action = apply.Unchanged
			p.operations = slices.Delete(p.operations, u.operation, u.operation+2)
		}
	}
	return nil
}

func listChanges(kind api.Kind, live, result object.Object) (changes []apply.FieldChange) {
	before, after := live.Tree(), result.Tree()
	for _, tree := range []map[string]any{before, after} {
		dropServerFields(kind, tree)
		delete(getMap(tree, "metadata"), "managedFields")
	}

	for _, c := range diff.Compare(kind, before, after) {
		if api.Secret.Is(live) && c.Old != nil {
			c.Old = "(current value)"
		}
		if api.Secret.Is(live) && c.New != nil {
			c.New = "(saved value)"
		}
		changes = append(changes, apply.FieldChange{Change: c})
	}
	return changes
}

// IsEmpty reports whether the plan writes nothing.
func (p *Plan) IsEmpty() bool { return len(p.operations) == 0 }

// Commit writes all objects or none.
func (p *Plan) Commit(ctx context.Context, c api.Client) error {
	if p.IsEmpty() {
		return nil
	}

	_, err := c.Transact(ctx, api.Transaction{Operations: p.operations})
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("the cluster has changed since the plan, so nothing was restored (%w); run the command again", err)
	}
	return err
}
