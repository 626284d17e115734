package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// RollbackOptions configure how a [Run] rolls back a failed apply.
type RollbackOptions struct {
	// Options configure the rollback's plan. The Run sets the release, namespace,
	// target and revision.
	Options
	// Revision is the revision to restore. Zero means the one that the failed plan
	// replaces.
	Revision int64
	// NotBefore is the earliest time at which a possibly transient failure, such as a
	// timeout, triggers a rollback. Permanent failures ignore it.
	NotBefore time.Time
	// Timeout, if nonzero, replaces [RunOptions.Timeout] and [HookOptions.Timeout]
	// during the rollback.
	Timeout time.Duration
	// KeepData also keeps StatefulSets, and the objects that existed before the failed
	// apply, in the release. Without it, the rollback orphans adopted objects.
	KeepData bool
}

// rollBack is PhaseRollback.
func (r *Run) rollBack(ctx context.Context, cause error) error {
	o := r.options.Rollback
	e := &RollbackError{Cause: cause, Revision: o.Revision}
	if e.Revision == 0 {
		if e.Revision, e.Skipped = r.Plan.findPreviousRevision(); e.Revision == 0 {
			return e
		}
	}
	plan, err := r.planRollback(ctx, e)
	if err != nil {
		e.Err = err
		return e
	}
	options := r.options
	options.Bundle, options.Rollback, options.Poll = plan.bundle, nil, false
	options.Timeout = cmp.Or(o.Timeout, options.Timeout)

	// Nobody is there to ask, but data is deleted only by the names that the failed apply had.
	undoing := slices.DeleteFunc(plan.ListRisks(), func(r Risk) bool { return r.Kind == RiskDataLoss })
	options.Accept = slices.Concat(options.Accept, NameRisks(undoing))
	options.Command = ""

	if hooks := options.Hooks; hooks != nil {
		options.Hooks = &HookOptions{Timeout: cmp.Or(o.Timeout, hooks.Timeout), Progress: hooks.Progress}
	}
	back := NewRun(r.client, plan, options)
	r.options.Report(ctx, back, PhaseRollback, nil)
	e.Err = back.Execute(ctx)
	e.Committed = back.Result != nil

	if hook, ok := errors.AsType[*HookError](cause); ok {
		hook.isAbandoned = true
		hook.isReverted = e.Committed
	}
	return e
}

// findPreviousRevision returns the revision that the plan replaces, or why there is none.
func (p *Plan) findPreviousRevision() (revision int64, why string) {
	if p.Record == nil || p.Record.Amends {
		return 0, "this apply added no revision; " + p.formatCommand("rollback") + " restores the previous one"
	}
	if p.Rename != nil {
		return 0, "a rename starts a new history; apply the earlier documents under the new name"
	}
	return p.findRevision() - 1, "the release has no earlier revision; " + p.formatCommand("delete") + " removes it"
}

// planRollback plans a rollback that deletes only what the failed apply created.
func (r *Run) planRollback(ctx context.Context, e *RollbackError) (*Plan, error) {
	o := r.options.Rollback.Options
	o.Release, o.Namespace, o.Target, o.Undoes = r.Plan.Release, r.Plan.Namespace, r.Plan.Target, cmp.Or(o.Undoes, r.Plan)
	timeout := cmp.Or(r.options.Rollback.Timeout, r.options.Timeout)
	back, err := ComputeRollbackAfterDeletions(ctx, r.client, e.Revision, o, timeout, nil)
	if err != nil {
		return nil, err
	}
	undone := map[object.Key]ObjectPlan{}
	for _, x := range o.Undoes.Objects {
		undone[x.Key] = x
	}

	holders := back.listDeletedHolders()
	for _, x := range back.Objects {
		before := undone[x.Key]
		holdsEarlierData := slices.ContainsFunc(back.listReleasedClaims(x.Key), o.Undoes.reusesClaim)
		isRetained := before.Base != nil && lower.FindDataOwner(before.Base.Object) != "" // from an earlier instance
		keepsData := r.options.Rollback.KeepData && (before.Base != nil || hasKind(x.Key, api.StatefulSet))
		switch {
		case x.Action == Keep && before.Action == Create && holdsVolume(x.Key):
			e.Kept = append(e.Kept, x.Key)
		case x.Action != Delete:
		case before.Action == Delete || before.Action == Keep: // an earlier apply left it for later
			o.keep = append(o.keep, x.Key)
		case holdsEarlierData, keepsData, slices.Contains(holders, x.Key) && !isRetained:
			o.keep = append(o.keep, x.Key)
			e.Kept = append(e.Kept, x.Key)
		case isRetained:
			o.orphan = append(o.orphan, x.Key)
		case before.Adopted || before.Action == Replace: // older plans do not mark a replacement as adopted
			o.Orphan = true // it may need what the apply created
		case before.Base != nil:
			o.keep = append(o.keep, x.Key)
		}
	}
	if o.Orphan || len(o.keep)+len(o.orphan) > 0 {
		if back, err = ComputeRollback(ctx, r.client, e.Revision, o); err != nil {
			return nil, err
		}
	}
	// The plan is stale if another apply follows this check.
	if err := r.journal.confirmRelease(ctx); err != nil {
		return nil, err
	}
	return back, nil
}
