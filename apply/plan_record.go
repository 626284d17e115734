package apply

import (
	"context"
	"path"
	"slices"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// readRelease reads the release that o names. For namespaces, see record.Read.
func readRelease(ctx context.Context, c api.Client, o Options, namespaces ...string) (*record.Release, error) {
	b := o.Target.backend()
	target := record.Target{IsTransactional: b.isTransactional(), Trusts: b.trustsRecord}
	return record.Read(ctx, c, api.ReleaseKind.Key(o.Namespace, o.Release), target, namespaces...)
}

// readOtherReleases reads the releases that may list the plan's objects, and those that
// the plan may continue. See listFormerReleases.
func (p *planner) readOtherReleases(ctx context.Context) error {
	var names []string
	for _, former := range p.options.FormerReleases {
		names = append(names, path.Base(former))
	}

	for _, name := range names {
		if err := p.release.ReadNamed(ctx, p.client, name); err != nil {
			return err
		}
	}
	return p.release.ReadClaims(ctx, p.client, p.keys())
}

// buildHandover returns the record of another release once the plan has adopted its objects.
func buildHandover(h *record.Holder, plan *Plan) (*Record, error) {
	taken := map[object.Key]bool{}
	for _, o := range plan.Objects {
		taken[o.Key] = o.From == h.Name()
	}
	spec := h.Spec
	spec.Inputs = recordedInputs(spec.Application)
	spec.Inventory = slices.DeleteFunc(slices.Clone(spec.Inventory), func(i api.InventoryItem) bool { return taken[record.ItemKey(i)] })
	o, err := record.EncodeRelease(h.Object, h.Object.Namespace(), h.Object.Name(), spec)
	if err != nil {
		return nil, err
	}
	return &Record{UID: h.Object.Meta().UID, ResourceVersion: h.Object.Meta().ResourceVersion, Object: o}, nil
}

// buildRecord makes the Release object that tells of the plan's application, or nil
// when the present one tells it already. The time is set when it happens.
func (p *planner) buildRecord(plan *Plan) (_ *Record, err error) {
	r, b, o := p.release, p.recorded, p.options
	if o.repairs > 0 {
		return p.buildRepairRecord(plan)
	}

	spec := api.ReleaseSpec{
		Revision: r.Spec.Revision + 1, Digest: b.Digest, AppliedBy: o.By, Source: o.Source,
		Inputs: b.PublicInputs(), Rollback: o.Rollback, Summary: plan.Counts(), AlertOrigins: p.origins.Alerts}
	record.CopyIdentity(&spec, r.Spec)
	origins := p.origins.Objects
	var kept []api.InventoryItem
	for _, p := range plan.Objects {
		if p.Action == Delete || p.Action == Orphan || p.Unlisted {
			continue
		}
		item := p.buildInventoryItem()
		if o.Rollback > 0 {
			item.Origin = origins[p.Key.String()]
		}
		if p.Action == Keep {
			kept = append(kept, item)
			continue
		}
		spec.Inventory = append(spec.Inventory, item)
	}
	slices.Reverse(kept) // a plan has them in the order of deletion
	spec.Inventory = append(spec.Inventory, kept...)
	if _, post := plan.findHookPhases(); len(plan.ListHooks(post)) > 0 {
		spec.PendingHooks, spec.Installing = string(post), p.installing
	}
	isRecorded := !r.Object.IsZero() && r.Matches(spec, p.finished) && record.HasFacts(r.Object, p.facts.Stated) &&
		record.ReadUnprotected(r.Object) == p.findUnprotected() && !p.isFromOtherRepository()
	if isRecorded && !plan.Asks() && !r.IsIncomplete() && r.Damage == nil {
		return nil, nil
	}
	spec.Awaiting = p.awaited
	spec.MissingApprovals = plan.MissingApprovals
	spec.Journal.Results = slices.Clone(p.results)

	// After a rollback, sync must still know not to retry a failed canary.
	if last := r.Spec.Canary; p.options.Rollback > 0 && last != nil && last.Failure != "" {
		spec.Canary = last
	}

	isCorrection := !plan.Empty() || p.dropsLeftovers || r.IsIncomplete() || p.renamed != nil
	if isCorrection && p.repeatsRevision() {
		spec.Application = r.Spec.Application
		spec.Canary = r.Spec.Canary
		for _, result := range r.Spec.Journal.Results {
			if result.Phase != "" && result.Phase == spec.PendingHooks {
				record.SetResult(&spec.Journal, result)
			}
		}
	}

	var postHooks []object.Key
	for _, h := range plan.ListHooks(PhasePost) {
		postHooks = append(postHooks, h.Key)
	}
	spec.UnfinishedHooks = hook.AddUnfinished(p.release.Spec.UnfinishedHooks, postHooks, spec.Revision, countKept(p.options.KeepRevisions))

	if spec.Documents, err = p.pack(); err != nil {
		return nil, err
	}
	return buildUpdate(r, spec)
}

// buildInventoryItem returns an object's entry. The commit adds the UID of a new one.
func (o ObjectPlan) buildInventoryItem() api.InventoryItem {
	item := api.InventoryItem{Group: o.Key.Group, Kind: o.Key.Kind, Namespace: o.Key.Namespace, Name: o.Key.Name, RetainedFor: o.RetainedFor}
	if o.Base != nil && o.Action != Replace {
		item.UID = o.Base.UID
	}
	if o.Pos.IsValid() {
		item.Origin = o.Pos.String()
	}
	return item
}

// buildUpdate returns the record that gives the release a new spec.
func buildUpdate(r *record.Release, spec api.ReleaseSpec) (rec *Record, err error) {
	rec = &Record{Amends: spec.Revision == r.Spec.Revision}
	if !r.Object.IsZero() {
		rec.UID, rec.ResourceVersion = r.Object.Meta().UID, r.Object.Meta().ResourceVersion
	}
	rec.Object, err = r.Encode(spec)
	return rec, err
}

// Counts returns the summary of p that is stored in the release's history.
func (p *Plan) Counts() api.PlanSummary {
	return api.PlanSummary{
		Created: p.Count(Create), Changed: p.Count(Update), Replaced: p.Count(Replace), Deleted: p.Count(Delete), Orphaned: p.Count(Orphan),
		Opened: len(p.Opened), Closed: len(p.Closed),
	}
}
