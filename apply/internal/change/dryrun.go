package change

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/holding"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// dryRun has the server merge and validate the plan, and takes what really
// changes from the result.
func (p *validator) dryRun(ctx context.Context) error {
	if err := validateForceFields(p.options.ForceFields); err != nil {
		return err
	}
	if p.Target.ServesWritKinds() { // package kube sorts the operations itself
		moveClassesFirst(p.Items)
	}

	p.planHeadlessReplacements()
	p.Revision = p.Record.ClusterRevision
	for _, it := range p.Items {
		if it.LacksKind {
			it.Result = it.Object
			it.addReason("validated once the cluster serves its kind")
		}
	}

	for {
		t, err := p.buildTransaction()
		if err != nil || len(t.Operations) == 0 {
			return err
		}

		result, err := t.DryRun(ctx, p.Cluster.Client, p.ListObjects())
		if err == nil {
			return p.readResults(ctx, t, result)
		}
		if err := p.revise(ctx, t, err); err != nil {
			return err
		}
	}
}

// revise changes the items so that the next dry run may pass, or returns why none can.
func (p *validator) revise(ctx context.Context, t *trial, refused error) error {
	switch {
	case p.deferWebhookChecks(refused, t), p.findBlockers(refused, t):
		return nil
	case p.planReplacements(refused, t):
		replaced := slices.DeleteFunc(p.ListObjects(), func(o plan.ObjectPlan) bool { return o.Action != plan.Replace })
		return usage.CheckStorageUnused(ctx, p.Cluster.Client, replaced)
	case transact.IsMoved(refused), p.hasOtherObject(ctx, refused, t):
		return fmt.Errorf("%w: %w", plan.ErrMoved, refused)
	}

	if rejected := p.listTransitionErrors(); rejected != nil {
		return rejected
	}
	if removed, err := (&editRemover{p.Set}).removeBlockingEdits(ctx, refused, t); !removed {
		return cmp.Or(err, t.Explain(refused))
	}
	return nil
}

// hasOtherObject reports whether a refused object was created or replaced after the plan read it.
// On Kubernetes, the dry run of a creation is then validated as an update.
func (p *validator) hasOtherObject(ctx context.Context, refused error, t *trial) bool {
	for it, c := range t.listRefused(refused) {
		if c.Code != api.CodeImmutable {
			continue
		}

		live, _ := request.Get(ctx, p.Cluster.Client, it.Key) // without an answer, the refusal stands
		if !live.IsZero() && (it.Live.IsZero() || live.Meta().UID != it.Live.Meta().UID) {
			return true
		}
	}
	return false
}

// trial is the transaction of a dry run.
type trial struct {
	transact.Transaction
	// items has the item of each operation that is not on the release's history.
	items []*Item
}

func newTrial(items ...*Item) *trial {
	t := new(trial)
	for _, it := range items {
		if it.LacksKind {
			continue
		}

		t.Add(it.BuildWrite(), it.Live)
		for len(t.items) < len(t.Operations) {
			t.items = append(t.items, it)
		}
	}
	return t
}

// listRefused yields the causes in err that are about an item.
func (t *trial) listRefused(err error) iter.Seq2[*Item, transact.Cause] {
	return func(yield func(*Item, transact.Cause) bool) {
		for _, c := range transact.ListCauses(err) {
			if it := t.findItem(c.Operation); it != nil && !yield(it, c) {
				return
			}
		}
	}
}

// findItem returns the item of an operation, or nil.
func (t *trial) findItem(operation int) *Item {
	if operation < 0 || operation >= len(t.items) {
		return nil
	}
	return t.items[operation]
}

// buildTransaction returns the operations of the dry run. New documents come
// with a draft of their record, so that size limits, quotas and missing rights
// are found before anything is applied.
func (p *Set) buildTransaction() (*trial, error) {
	t := newTrial(p.Items...)
	if len(t.Operations) == 0 || p.Given.Digest == p.Record.Spec.Digest {
		return t, nil
	}

	spec := p.DraftRevision()
	var err error
	if spec.Documents, err = p.pack(); err != nil {
		return nil, err
	}
	draft, err := plan.NewRecord(p.Record, spec)
	if err != nil {
		return nil, err
	}
	if _, err = t.AddRecord(draft, p.Target, rand.Text(), nil); err != nil {
		return nil, err
	}

	t.DeleteNamespaceLast(p.Namespace)
	byKey := IndexItems(p.Items)
	t.items = make([]*Item, len(t.Writes))
	for i, w := range t.Writes {
		if !t.IsHistory(i) {
			t.items[i] = byKey[w.Key]
		}
	}
	return t, nil
}

// readResults takes changes and conflicts from the results of a dry run.
func (p *validator) readResults(ctx context.Context, t *trial, result *api.TransactionResult) error {
	if len(result.Objects) != len(t.Operations) {
		return fmt.Errorf("plan: the server answered %d operations with %d objects", len(t.Operations), len(result.Objects))
	}
	p.Revision = result.Revision
	p.MissingApprovals = result.MissingApprovals
	p.Warnings.Add(result.Warnings...)

	for i, it := range t.items {
		if !t.HasResult(i) {
			continue
		}
		if it.Result = result.Objects[i]; it.Action == plan.Create {
			continue
		}

		changes := it.diffResult()
		if len(changes) == 0 && it.Action == plan.Update {
			p.markUnchanged(it)
			continue
		}

		it.Changes = p.changes(it, changes)
		if err := (&conflictFinder{p.Set}).findConflicts(it); err != nil {
			return err
		}
		if it.Why == "" && it.Action == plan.Update && it.ReplacesPods() {
			it.Why = "its pods are replaced"
		}
	}

	for _, workload := range result.Provisioned {
		it, err := p.buildProvisionedItem(ctx, workload)
		if err != nil {
			return err
		}
		p.Provisioned = append(p.Provisioned, it)
	}

	p.markDeferredChecks()
	return p.checkWebhookRepairs(p.Items)
}

// markUnchanged records that an apply changes no value. It is still sent if it
// changes which fields the release owns, because that decides what a later one
// removes. A mere migration of ownership waits for the next change.
func (p *validator) markUnchanged(it *Item) {
	it.Action = plan.Unchanged
	adopts := p.Adopt && it.Transfer != nil && slices.ContainsFunc(it.Transfer.From, func(manager string) bool { return manager != api.ManagerApply })
	if adopts {
		it.AdoptsFields = true
		it.Why = cmp.Or(it.Why, "the release adopts its fields")
	}
	sameFields := diff.Applied(it.Live, api.ManagerApply) == diff.Applied(it.Result, api.ManagerApply)
	if !it.IsOnlyTaken() && !p.isMarkDue(it) && (sameFields || p.Given.Digest == p.Record.Spec.Digest && !p.Record.IsIncomplete()) {
		it.Object, it.Transfer = object.Object{}, nil
	}
}

// buildProvisionedItem compares a workload that the dry run wrote for an instance with the live one.
func (p *validator) buildProvisionedItem(ctx context.Context, result object.Object) (it *Item, err error) {
	it = &Item{Result: result, Key: result.Key(), Action: plan.Create}
	it.Kind, _ = api.Lookup(it.Key.Group, it.Key.Kind)
	if it.Live, err = p.Cluster.FindListed(ctx, it.Key); err != nil {
		return nil, err
	}

	if !it.Live.IsZero() {
		it.Action, it.Changes = plan.Update, p.changes(it, it.diffResult())
	}
	return it, nil
}

// moveClassesFirst puts the changes and deletions of classes before the first
// claim or Ingress. Those get the default class when they are created, and a
// claim can grow only if its class already allows it.
func moveClassesFirst(items []*Item) {
	first := slices.IndexFunc(items, func(it *Item) bool {
		return it.Kind.GVK() == api.PersistentVolumeClaim.GVK() || it.Kind.GVK() == api.Ingress.GVK()
	})
	if first < 0 {
		return
	}
	rank := func(it *Item) int {
		if it.Kind.GVK() == api.StorageClass.GVK() || it.Kind.GVK() == api.IngressClass.GVK() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(items[first:], func(a, b *Item) int { return rank(a) - rank(b) })
}

// findBlockers handles the rejections in err that are about something which a pruned object
// holds, such as a node port. It reports whether it has found any.
func (p *validator) findBlockers(err error, t *trial) (hasFound bool) {
	for rejected, c := range t.listRefused(err) {
		at := slices.Index(p.Items, rejected)
		if rejected.Object.IsZero() || at < 0 {
			continue
		}

		for i := at + 1; i < len(p.Items); i++ {
			it := p.Items[i]
			isNeeded := it.isUsed && usage.IsUsable(it.Key)
			if it.Action != plan.Delete || isNeeded || !holding.Explains(it.Live, rejected.Key, c.Message) {
				continue
			}

			it.Blocks = rejected.Key
			it.Rejection = diag.List{c.Describe(rejected.BuildWrite())}
			p.Items = slices.Insert(slices.Delete(p.Items, i, i+1), at, it)
			hasFound = true
			break
		}
	}
	return hasFound
}

// Validate has the server validate some items, or variants of them, without predicting their results.
func (p *Set) Validate(ctx context.Context, items ...*Item) error {
	t := newTrial(items...)
	if len(t.Operations) == 0 {
		return nil
	}

	_, err := t.DryRun(ctx, p.Cluster.Client, p.ListObjects())
	switch {
	case err == nil:
		return nil
	case (&validator{p}).deferWebhookChecks(err, t):
		return p.Validate(ctx, items...)
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", plan.ErrMoved, err)
	}
	return t.Explain(err)
}

// NewAddition returns an item for an object that no document has, and that precedes all other writes.
func NewAddition(kind api.Kind, doc object.Object) *Item {
	return &Item{Key: doc.Key(), Action: plan.Create, Object: doc, Kind: kind, needsAnswer: true}
}
