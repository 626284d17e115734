package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/run"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// RollbackOptions configure the rollback of a failed apply.
type RollbackOptions struct {
	// Options configure the rollback's plan. The apply sets the release, namespace,
	// target and revision.
	Options
	// Revision is the revision to restore. Zero means the one that the failed plan
	// replaces.
	Revision int64
	// NotBefore is the earliest time at which a possibly transient failure, such as a
	// timeout, triggers a rollback. Permanent failures ignore it.
	NotBefore time.Time
	// Timeout, if nonzero, replaces [CommitOptions.Timeout] during the rollback.
	Timeout time.Duration
	// KeepData also keeps StatefulSets, and the objects that existed before the failed
	// apply, in the release. Without it, the rollback orphans adopted objects.
	KeepData bool
	// Report, if set, is called once the rollback is planned.
	Report func(context.Context, *Plan)
}

// rollBack restores an earlier revision. confirm fails if another apply has taken over the release.
func (r *Run) rollBack(ctx context.Context, confirm func(context.Context) error) *Rollback {
	o := r.options.Rollback
	outcome := &Rollback{Revision: o.Revision}
	if outcome.Revision == 0 {
		if outcome.Revision, outcome.Skipped = r.plan.findPreviousRevision(); outcome.Revision == 0 {
			return outcome
		}
	}

	back, err := r.planRollback(ctx, outcome)
	if err == nil {
		err = confirm(ctx) // the plan is stale if another apply follows this check
	}
	if err != nil {
		outcome.Result = run.Refuse(err)
		return outcome
	}

	options := r.options
	options.Bundle = nil
	options.Rollback = nil
	options.Deadline = time.Time{}
	options.Command = ""
	options.Timeout = cmp.Or(o.Timeout, options.Timeout)
	// Nobody is there to ask, but data is deleted only by the names that the failed apply had.
	undoing := slices.DeleteFunc(back.ListRisks(), func(r Risk) bool { return r.Kind == RiskDataLoss })
	options.Accept = slices.Concat(options.Accept, NameRisks(undoing))

	if o.Report != nil {
		o.Report(ctx, back)
	}
	outcome.Result = NewRun(r.client, back, options).Finish(ctx)
	return outcome
}

// findPreviousRevision returns the revision that the plan replaces, or why there is none.
func (p *Plan) findPreviousRevision() (revision int64, why string) {
	if p.Record == nil || p.Record.Amends {
		return 0, "this apply added no revision; " + p.FormatCommand("rollback") + " restores the previous one"
	}
	if p.Rename != nil {
		return 0, "a rename starts a new history; apply the earlier documents under the new name"
	}
	next, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return 0, err.Error()
	}
	return next.Spec.Revision - 1, "the release has no earlier revision; " + p.FormatCommand("delete") + " removes it"
}

// planRollback plans a rollback that deletes only what the failed apply created.
func (r *Run) planRollback(ctx context.Context, e *Rollback) (*Plan, error) {
	o := r.options.Rollback.Options
	o.Release, o.Namespace, o.Target, o.Undoes = r.plan.Release, r.plan.Namespace, r.plan.Target, cmp.Or(o.Undoes, r.plan)
	timeout := cmp.Or(r.options.Rollback.Timeout, r.options.Timeout)
	back, err := ComputeRollbackAfterDeletions(ctx, r.client, e.Revision, o, timeout, nil)
	if err != nil {
		return nil, err
	}
	undone := map[object.Key]ObjectPlan{}
	for _, x := range o.Undoes.Objects {
		undone[x.Key] = x
	}

	holders := impact.ListDeletedHolders(&back.Plan)
	for _, x := range back.Objects {
		before := undone[x.Key]
		holdsEarlierData := slices.ContainsFunc(back.ListReleasedClaims(x.Key), func(k object.Key) bool { return slices.Contains(o.Undoes.ReusedClaims, k) })
		isRetained := before.Base != nil && lower.FindDataOwner(before.Base.Object) != "" // from an earlier instance
		keepsData := r.options.Rollback.KeepData && (before.Base != nil || manifest.HasKind(x.Key, api.StatefulSet))
		switch {
		case x.Action == Keep && before.Action == Create && manifest.HoldsVolume(x.Key):
			e.Kept = append(e.Kept, x.Key)
		case x.Action != Delete:
		case before.Action == Delete || before.Action == Keep: // an earlier apply left it for later
			o.kept = append(o.kept, x.Key)
		case holdsEarlierData, keepsData, slices.Contains(holders, x.Key) && !isRetained:
			o.kept = append(o.kept, x.Key)
			e.Kept = append(e.Kept, x.Key)
		case isRetained:
			o.orphaned = append(o.orphaned, x.Key)
		case before.Adopted || before.Action == Replace:
			o.Orphan = true // it may need what the apply created
		case before.Base != nil:
			o.kept = append(o.kept, x.Key)
		}
	}
	if o.Orphan || len(o.kept)+len(o.orphaned) > 0 {
		return ComputeRollback(ctx, r.client, e.Revision, o)
	}
	return back, nil
}
