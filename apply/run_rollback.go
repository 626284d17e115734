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
	// KeepData keeps objects in the release that may hold data or that existed before
	// the failed apply. Without it, the rollback deletes new PersistentVolumeClaims and
	// orphans adopted objects.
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
	options.Timeout, options.AllowDeletes = cmp.Or(o.Timeout, options.Timeout), -1
	options.Consent = &Consent{Replace: o.AllowReplace, DeleteData: r.options.mergeConsent().DeleteData, CutOff: true, Interrupt: true}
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

	protectsData := back.ProtectsData && !r.options.mergeConsent().DeleteData
	for _, x := range back.Objects {
		before := undone[x.Key]
		holdsData := x.DataLoss != "" || hasKind(x.Key, api.StatefulSet) || len(back.listReleasedClaims(x.Key)) > 0
		holdsEarlierData := slices.ContainsFunc(back.listReleasedClaims(x.Key), o.Undoes.reusesClaim)
		keepsData := r.options.Rollback.KeepData && (before.Base != nil || holdsData)
		switch {
		case x.Action != Delete:
		case before.Action == Delete || before.Action == Keep: // an earlier apply left it for later
			o.keep = append(o.keep, x.Key)
		case holdsEarlierData, keepsData, protectsData && len(back.ListLostData(x)) > 0:
			o.keep = append(o.keep, x.Key)
			e.Kept = append(e.Kept, x.Key)
		case before.Base != nil && lower.FindDataOwner(before.Base.Object) != "": // retained from an earlier instance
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
