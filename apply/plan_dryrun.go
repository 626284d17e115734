package apply

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// dryRun has the server merge and validate the plan, and takes what really
// changes from the result.
func (p *planner) dryRun(ctx context.Context) error {
	if err := validateForceFields(p.options.ForceFields); err != nil {
		return err
	}

	p.planHeadlessReplacements()
	p.revision = p.release.ClusterRevision
	for {
		t, err := p.buildTransaction()
		if err != nil || len(t.ops) == 0 {
			return err
		}
		res, err := runDryRun(ctx, p.client, t, p.items)
		switch {
		case err == nil:
			p.revision, p.warnings, p.provisioned = res.Revision, append(p.warnings, res.Warnings...), res.Provisioned
			p.missingApprovals = res.MissingApprovals
			if err := p.readResults(res.Objects, t.items); err != nil {
				return err
			}

			p.markDeferredChecks()
			return p.checkWebhookRepairs(p.items)
		case p.deferWebhookChecks(err, t.items):
		case p.moveDeletionsFirst(err, t.items):
		case p.planReplacements(err, t.items):
			if err := checkStorageUnused(ctx, p.client, p.items); err != nil {
				return err
			}
		case isMoved(err):
			return fmt.Errorf("%w: %w", errMoved, err)
		default:
			if rejected := p.listTransitionErrors(); rejected != nil {
				return rejected
			}

			removed, trialErr := p.removeBlockingEdits(ctx, err, t.items)
			if !removed {
				return cmp.Or(trialErr, refusal(err, t.items))
			}
		}
	}
}

// isMoved reports whether a dry run failed because an object changed after it was read.
// A refusal with other causes may have that one too.
func isMoved(err error) bool {
	isConflict := func(c cause) bool { return c.code == string(metav1.StatusReasonConflict) }
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || slices.ContainsFunc(causesOf(err), isConflict)
}

// buildTransaction returns the operations of the dry run. New documents come
// with a draft of their record, so that size limits, quotas and missing rights
// are found before anything is applied.
func (p *planner) buildTransaction() (*transaction, error) {
	t, draft := new(transaction), new(Plan)
	for _, it := range p.items {
		t.addItem(it)
		draft.Objects = append(draft.Objects, it.ObjectPlan)
	}
	if len(t.ops) == 0 || p.bundle.Digest == p.release.Spec.Digest {
		return t, nil
	}
	rec, err := p.buildRecord(draft)
	if err != nil {
		return nil, err
	}
	_, err = t.addRecord(rec, p.options.Target, rand.Text(), nil)
	t.deleteNamespaceLast(p.options.Namespace)
	return t, err
}

// readResults takes changes and conflicts from the results of a dry run.
func (p *planner) readResults(results []object.Object, items []*item) error {
	if len(results) != len(items) {
		return fmt.Errorf("plan: the server answered %d operations with %d objects", len(items), len(results))
	}
	for i, it := range items {
		if it.isRecord || it.Action == Delete || isDeletion(items, i) {
			continue
		}
		if it.result = results[i]; it.Action == Create {
			continue
		}
		changes := it.becomes()
		if len(changes) == 0 && it.Action == Update {
			p.markUnchanged(it)
			continue
		}
		it.Changes = p.changes(it, changes)
		if err := p.findConflicts(it); err != nil {
			return err
		}
		if it.Why == "" && it.Action == Update {
			it.Why = restarts(it)
		}
	}
	return nil
}

// markUnchanged records that an apply changes no value. It is still sent if it
// changes which fields the release owns, because that decides what a later one
// removes. A mere migration of ownership waits for the next change.
func (p *planner) markUnchanged(it *item) {
	it.Action = Unchanged
	adopts := p.options.Adopt && it.Transfer != nil && slices.ContainsFunc(it.Transfer.From, func(manager string) bool { return manager != api.ManagerApply })
	if adopts {
		it.AdoptsFields = true
		it.Why = cmp.Or(it.Why, "the release adopts its fields")
	}
	sameFields := diff.Applied(it.live, api.ManagerApply) == diff.Applied(it.result, api.ManagerApply)
	if !it.onlyTaken() && !p.isMarkDue(it) && (sameFields || p.bundle.Digest == p.release.Spec.Digest && !p.release.IsIncomplete()) {
		it.Object, it.Transfer = object.Object{}, nil
	}
}

// becomes lists what differs between the live object and the result. What is made
// anew has another UID in each dry run; that goes without saying, also where a Job
// selects its pods by it.
func (it *item) becomes() []diff.Change {
	after := it.result.Tree()
	was, is := it.live.Meta().UID, it.result.Meta().UID
	if was != is && was != "" && is != "" {
		if v, err := object.Unmarshal(bytes.ReplaceAll(it.result.JSON(), []byte(is), []byte(was))); err == nil {
			after = v.(map[string]any)
		}
	}
	before := it.live.Tree()
	if was == is && it.live.Meta().ResourceVersion != it.result.Meta().ResourceVersion {
		// On Kubernetes, a controller may write between the read and the dry run.
		before, after = dropBookkeeping(before), dropBookkeeping(after)
	}

	changes := diff.Compare(it.kind, own(it.kind, before), own(it.kind, after))
	for i, c := range changes {
		changes[i] = maskChange(it.fileMask, c)
	}
	return changes
}

// restarts tells when a change replaces a workload's pods.
func restarts(it *item) string {
	if !it.rollsPods() {
		return ""
	}
	for _, c := range it.Changes {
		if strings.HasPrefix(c.Path, ".spec.template") {
			return "its pods are replaced"
		}
	}
	return ""
}

// rollsPods reports whether a workload replaces its pods by itself after an update.
func (it *item) rollsPods() bool {
	if !replacesPods(it.kind) {
		return false
	}
	strategy, _ := diff.Get(it.kind, it.result.Tree(), ".spec.updateStrategy.type")
	return strategy != "OnDelete"
}

// replacesPods says whether a workload of that kind replaces its pods when their
// template changes.
func replacesPods(k api.Kind) bool {
	return slices.Contains([]string{api.Deployment.Kind, api.DaemonSet.Kind, api.StatefulSet.Kind}, k.Kind) && k.Group == api.Deployment.Group
}

// isDeletion reports whether operation i is the first half of a replacement.
func isDeletion(items []*item, i int) bool {
	return items[i].Action == Replace && i+1 < len(items) && items[i+1] == items[i]
}

// changes adds source positions, and takes the values of Secrets out.
func (p *planner) changes(it *item, changes []diff.Change) []FieldChange {
	out := make([]FieldChange, len(changes))
	for i, c := range changes {
		if secret.Is(it.Key) {
			c.Old, c.New = p.sealer.Value(c.Path, c.Old), p.sealer.Value(c.Path, c.New)
		}
		out[i] = FieldChange{Change: maskChange(p.mask, c), Pos: it.origin.Field(c.Path)}
	}
	return out
}

// dryRunItems validates items with a dry run, without predicting their results.
func (p *planner) dryRunItems(ctx context.Context, items []*item) error {
	var t transaction
	for _, it := range items {
		t.addItem(it)
	}
	if len(t.ops) == 0 {
		return nil
	}
	_, err := runDryRun(ctx, p.client, &t, p.items)
	switch {
	case err == nil:
		return nil
	case p.deferWebhookChecks(err, t.items):
		return p.dryRunItems(ctx, items)
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", errMoved, err)
	}
	return refusal(err, t.items)
}
