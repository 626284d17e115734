package restoreplan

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
	// Excluded lists the saved objects that are not restored.
	Excluded []Exclusion `json:"excluded,omitempty"`
	// Derived counts the saved objects that the cluster creates by itself.
	Derived  int      `json:"derived"`
	Warnings []string `json:"warnings,omitempty"`

	operations []api.Operation
	// repeated has the objects that are written twice. A write makes the restore the owner of the
	// fields that it changes. The second gives them back, so that the next apply still removes a
	// field that its project has dropped.
	repeated map[object.Key]bool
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
	p.repeated = map[object.Key]bool{}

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
	if err := p.warnOfConsumers(ctx); err != nil {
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

	if api.RevisionKind.Is(item.Saved) && !item.IsNamed && !p.isOfCreatedRelease(item.Saved) {
		p.Derived++ // The live release has its own history.
		return nil
	}

	live, err := p.client.Get(ctx, key)
	switch {
	case err == nil, apierrors.IsNotFound(err):
	case item.Kind.Custom && !apierrors.IsForbidden(err):
		return fmt.Errorf("%w; if its CRD is gone, restore that first with --object crd/%s.%s", err, item.Kind.Resource, item.Kind.Group)
	default:
		return err
	}
	if !live.IsZero() && live.Meta().DeletionTimestamp == "" && isLeftAlone(live) {
		p.Objects = append(p.Objects, apply.ObjectPlan{Key: key, Action: apply.Keep, Why: "it exists, and stays as it is"})
		return nil
	}

	reason := explainExclusion(item, live)
	if reason == "" && live.IsZero() {
		reason = p.explainMissingConsumer(ctx, item.Saved)
	}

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

// explainMissingConsumer says why the server would refuse a Dependency, or returns "".
func (p *planner) explainMissingConsumer(ctx context.Context, o object.Object) string {
	if !api.DependencyKind.Is(o) || o.Meta().Annotations[api.AnnotationTransient] == "true" {
		return ""
	}
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return "" // The dry run reports it.
	}

	for _, kind := range api.Kinds {
		consumer := kind.Key(d.Namespace, d.Spec.Consumer.Name)
		if kind.Kind != d.Spec.Consumer.Kind || p.created[consumer] {
			continue
		}
		if _, err := p.client.Get(ctx, consumer); apierrors.IsNotFound(err) {
			return "its consumer " + consumer.String() + " is neither in the cluster nor restored"
		}
	}
	return ""
}

func (p *planner) isOfCreatedRelease(o object.Object) bool {
	revision, err := api.Decode[api.ReleaseRevision](o)
	return err == nil && p.created[api.ReleaseKind.Key(o.Namespace(), revision.Spec.Release)]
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

	p.operations = append(p.operations, api.Operation{Action: api.ActionCreate, Object: desired})
	p.repeated[key] = !isLeftAlone(desired)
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
	p.operations = append(p.operations, api.Operation{Action: api.ActionUpdate, Object: desired, UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion})
	p.repeated[live.Key()] = true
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
	releases, err := p.listVisible(ctx, api.ReleaseKind)
	if err != nil {
		return fmt.Errorf("find the releases of the restored objects: %w", err)
	}

	for _, o := range releases {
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

// listVisible lists a kind in all namespaces or, for a tenant, in those of the created objects.
func (p *planner) listVisible(ctx context.Context, kind api.Kind) (objects []object.Object, _ error) {
	all, err := p.client.List(ctx, kind, api.ListOptions{})
	if err == nil {
		return all.Items, nil
	}
	if !apierrors.IsForbidden(err) {
		return nil, err
	}

	isListed := map[string]bool{"": true}
	for key := range p.created {
		if isListed[key.Namespace] {
			continue
		}
		isListed[key.Namespace] = true

		list, err := p.client.List(ctx, kind, api.ListOptions{Namespace: key.Namespace})
		if err != nil {
			return nil, err
		}
		objects = append(objects, list.Items...)
	}
	return objects, nil
}

// warnOfConsumers names the consumers in other namespaces whose consent a recreated Offer lacks.
func (p *planner) warnOfConsumers(ctx context.Context) error {
	if !slices.ContainsFunc(p.operations, func(op api.Operation) bool { return api.OfferKind.Is(op.Object) }) {
		return nil
	}
	dependencies, err := p.listVisible(ctx, api.DependencyKind)
	if err != nil {
		return fmt.Errorf("find the consumers of the restored Offers: %w", err)
	}

	for _, o := range dependencies {
		d, err := api.Decode[api.Dependency](o)
		if err != nil {
			return err
		}

		target := d.TargetService()
		if offer := api.OfferKind.Key(target.Namespace, target.Name); p.created[offer] && d.Namespace != target.Namespace {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s stays denied, because its consent was for the earlier %s; delete it, and apply its project again", o.Key(), offer))
		}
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
		return fmt.Errorf("%w\nnothing was restored; with --object, restore what is missing first, such as a ServiceClass and its Blueprint, or only the other objects", err)
	}
	p.Warnings = result.Warnings
	for _, m := range result.MissingApprovals {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s needs a new approval; afterwards, run '%s'", m.Consumer, m.FormatCommand()))
	}

	for _, u := range slices.Backward(p.updates) {
		entry := &p.Objects[u.entry]
		entry.Changes = listChanges(u.kind, u.live, result.Objects[u.operation])
		if len(entry.Changes) == 0 {
			entry.Action = apply.Unchanged
			p.operations = slices.Delete(p.operations, u.operation, u.operation+1)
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

	var operations []api.Operation
	for _, op := range p.operations {
		operations = append(operations, op)
		if p.repeated[op.Object.Key()] {
			operations = append(operations, api.Operation{Action: api.ActionUpdate, Object: op.Object})
		}
	}

	_, err := c.Transact(ctx, api.Transaction{Operations: operations})
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("the cluster has changed since the plan, so nothing was restored (%w); run the command again", err)
	}
	return err
}
