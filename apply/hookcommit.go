package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// The release's record says at every point which hooks are pending, so the next
// plan resumes an interrupted apply.

// amendRelease commits objects and the phase of the pending hooks, without a new revision.
func (r *hookRunner) amendRelease(ctx context.Context, current *record.Release, pending Phase, objects []ObjectPlan) (*Result, error) {
	if current.Spec.PendingHooks == string(pending) && len(objects) == 0 {
		return &Result{}, nil
	}
	return r.commitAmendment(ctx, current, r.amendSpec(current, pending, objects), objects)
}

// amendSpec returns the current record with a phase, with objects in its inventory, and without a canary.
func (r *hookRunner) amendSpec(current *record.Release, pending Phase, objects []ObjectPlan) api.ReleaseSpec {
	spec := current.Spec
	spec.Canary = nil
	spec.PendingHooks, spec.Installing, spec.Inventory = string(pending), pending != "" && r.next.Installing, slices.Clone(spec.Inventory)
	for _, entry := range r.next.Inventory {
		if k := record.ItemKey(entry); slices.ContainsFunc(objects, func(o ObjectPlan) bool { return o.Key == k }) {
			spec.Inventory = append(slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return record.ItemKey(i) == k }), entry)
		}
	}
	return spec
}

func (r *hookRunner) commitAmendment(ctx context.Context, current *record.Release, spec api.ReleaseSpec, objects []ObjectPlan) (*Result, error) {
	p := r.plan
	if spec.PendingHooks == string(PhasePre) {
		spec.Journal.Step = string(PhasePre)
		spec.Journal.Written = slices.Clone(spec.Journal.Written)
		for _, o := range objects {
			if !slices.Contains(spec.Journal.Written, o.Key) {
				spec.Journal.Written = append(spec.Journal.Written, o.Key)
			}
		}
	} else {
		spec.Journal = api.ReleaseJournal{}
	}
	rec, err := buildUpdate(current, spec)
	if err != nil {
		return nil, err
	}
	return commitPlan(ctx, r.client, &Plan{
		Release: p.Release, Namespace: p.Namespace, Target: p.Target, ServerSideApply: true, Created: p.Created, Objects: objects, Record: rec,
		resumeHint: p.formatResumeHint(),
	}, r.commit)
}

// rebaseRecord returns a record as an update of what amendRelease wrote. Only the objects
// that are committed get their UIDs: one that is yet to be replaced still has its old one.
func (r *hookRunner) rebaseRecord(ctx context.Context, rec *Record, committed []ObjectPlan) (*Record, error) {
	current, err := readRevision(ctx, r.client, r.plan, r.next.Revision-1)
	if err != nil {
		return nil, err
	}
	next, err := api.Decode[api.Release](rec.Object)
	if err != nil {
		return nil, err
	}
	spec := next.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	written := map[object.Key]bool{}
	for _, o := range committed {
		written[o.Key] = true
	}
	for i, entry := range spec.Inventory {
		if written[record.ItemKey(entry)] {
			spec.Inventory[i].UID = current.UIDs[record.ItemKey(entry)]
		}
	}
	return buildUpdate(current, spec)
}

// readRevision reads a plan's release, which must still be at a revision.
func readRevision(ctx context.Context, c api.Client, p *Plan, revision int64) (*record.Release, error) {
	current, err := readRelease(ctx, c, Options{Release: p.Release, Namespace: p.Namespace, Target: p.Target})
	if err == nil && current.Spec.Revision != revision {
		err = diag.List{{
			Code: "STALE", Object: p.Record.Object.Key().String(), Hint: "plan again",
			Message: fmt.Sprintf("is at revision %d instead of %d, so the remaining stages did not run", current.Spec.Revision, revision),
		}}
	}
	return current, err
}

// RunPostHooks runs the post-apply hooks of a plan that was applied with
// [HookOptions.DeferPost]. It does not wait for the release to be ready. Until it
// succeeds, every plan for the same documents includes these hooks.
func RunPostHooks(ctx context.Context, c api.Client, p *Plan, o CommitOptions) error {
	_, post := p.findHookPhases()
	if len(p.ListHooks(post)) == 0 {
		return nil
	}
	r, err := newHookRunner(c, p, o)
	if err != nil {
		return err
	}
	if _, err := readRevision(ctx, c, p, r.next.Revision); err != nil {
		return err
	}
	if err := r.runPhase(ctx, post); err != nil {
		return err
	}
	current, err := readRevision(ctx, c, p, r.next.Revision)
	if err != nil {
		return err
	}
	if _, err := r.amendRelease(ctx, current, "", nil); err != nil {
		return err
	}
	return r.deleteSucceeded(ctx, post, r.hooks[post])
}

// findHookSecret returns a hook Secret's document: a plan file lacks its values.
func findHookSecret(k object.Key, o CommitOptions) (object.Object, error) {
	if o.Bundle != nil {
		for doc := range documentsOf(o.Bundle) {
			if doc.Key() == k {
				return prepareDocument(api.Secret, doc)
			}
		}
	}
	return object.Object{}, diag.List{{
		Code: "SEALED", Object: k.String(), Message: "the plan does not hold the values of this hook", Hint: "also pass the directory that it was made from",
	}}
}
