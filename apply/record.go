package apply

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/order/schedule"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// buildRecord returns the Release object that describes the plan's apply, or nil if the present
// one does so already. The commit sets its time.
func buildRecord(p *Plan, changes *change.Set, course *schedule.Result) (*plan.Record, error) {
	var spec api.ReleaseSpec
	isNew := p.Asks()
	if changes.Repairs > 0 {
		spec = buildRepairedSpec(p, changes.Record)
	} else {
		spec, isNew = buildSpec(p, changes, course)
	}
	if !isNew {
		return nil, nil
	}

	// After a repair too: generated policies follow outside Services, and the next repair must know which exist.
	var err error
	if spec.Documents, err = changes.PackDocuments(); err != nil {
		return nil, err
	}

	// A plan that restores documents keeps the notes of the last apply.
	rec, err := plan.NewRecord(changes.Record, spec)
	if err == nil && !changes.IsFromHistory() {
		rec.Object, err = record.AddNotes(rec.Object, changes.Facts.Stated, changes.FindUnprotected(), changes.FindOrigin())
	}
	return rec, err
}

// buildSpec returns the next spec of a release, and whether it must be written.
func buildSpec(p *Plan, changes *change.Set, course *schedule.Result) (_ api.ReleaseSpec, isNew bool) {
	r := changes.Record
	spec := changes.DraftRevision()
	spec.Summary = countChanges(p, changes)
	for _, s := range changes.Due.After {
		spec.PendingHooks, spec.Installing = string(s.Phase), changes.Due.IsInstalling
	}

	isRecorded := !r.Object.IsZero() && r.Matches(spec, changes.Finished) && record.HasFacts(r.Object, changes.Facts.Stated) &&
		record.ReadUnprotected(r.Object) == changes.FindUnprotected() && !changes.IsFromOtherRepository()
	if isRecorded && !p.Asks() && !r.IsIncomplete() && r.Damage == nil {
		return spec, false
	}

	spec.Awaiting = course.Awaiting
	spec.MissingApprovals = p.MissingApprovals
	spec.Journal.Results = slices.Clone(changes.JobResults)
	// After a rollback, sync must still know not to retry a failed canary.
	if last := r.Spec.Canary; p.Rollback > 0 && last != nil && last.Failure != "" {
		spec.Canary = last
	}

	isCorrection := !p.Empty() || changes.DropsLeftovers || r.IsIncomplete() || changes.Renamed != nil
	if isCorrection && changes.RepeatsRevision {
		spec.Application = r.Spec.Application
		spec.Canary = r.Spec.Canary
		for _, result := range r.Spec.Journal.Results {
			if result.Phase != "" && result.Phase == spec.PendingHooks {
				record.SetResult(&spec.Journal, result)
			}
		}
	}

	var postHooks []object.Key
	for _, h := range p.ListHooks(PhasePost) {
		postHooks = append(postHooks, h.Key)
	}
	spec.UnfinishedHooks = hook.AddUnfinished(r.Spec.UnfinishedHooks, postHooks, spec.Revision, history.CountKept(p.options.KeepRevisions))
	return spec, true
}

// countChanges returns the summary of a revision, including what its earlier attempts have written.
func countChanges(p *Plan, changes *change.Set) api.PlanSummary {
	summary := p.Counts()
	for _, it := range changes.Items {
		switch {
		case !changes.Record.IsIncomplete() || it.Action != Unchanged || it.Adopted || it.Unlisted:
		case it.Previous.IsZero():
			summary.Created++
		case !desired.MatchesRecorded(it.Document, it.Previous):
			summary.Changed++
		}
	}
	return summary
}

// buildRepairedSpec returns the current spec with the inventory after a repair.
func buildRepairedSpec(p *Plan, r *record.Release) api.ReleaseSpec {
	spec := r.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	for _, o := range p.Objects {
		entry := o.BuildInventoryItem()
		i := slices.IndexFunc(spec.Inventory, func(listed api.InventoryItem) bool { return record.ItemKey(listed) == o.Key })
		switch {
		case i < 0:
			spec.Inventory = append(spec.Inventory, entry)
		case o.Action == Delete:
			spec.Inventory = slices.Delete(spec.Inventory, i, i+1)
		default:
			spec.Inventory[i].UID = entry.UID
		}
	}
	return spec
}
