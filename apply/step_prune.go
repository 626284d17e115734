package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A deferred deletion happens in a commit of its own, once the release is ready. Until
// then the object stays in the inventory, so every later plan deletes it too.

// ListDeferred returns the objects that a Run deletes only once the release is ready.
func (p *Plan) ListDeferred() (keys []object.Key) {
	for _, o := range p.Objects {
		if o.Action == Delete && o.Deferred {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

// defersDeletions reports whether some deleted objects stay in the inventory until PhasePrune.
func (r *Run) defersDeletions() bool {
	return r.addsRolloutPolicies() || !r.pruneAtOnce && slices.ContainsFunc(r.Plan.Objects, func(o ObjectPlan) bool {
		return o.KeepsAccess || len(o.KeptPorts) > 0 || o.Action == Delete && (o.Deferred || o.Finalizing)
	})
}

// retainInInventory makes a plan's record keep objects of the current inventory.
// It removes a record that then has no news, unless that must end the writes ahead of it.
func retainInInventory(p *Plan, current *record.Release, retained map[object.Key]bool, followsWrites bool) error {
	if p.Record == nil {
		return rejectPlan("", "", "the plan has deletions but no record")
	}
	next, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return err
	}
	spec := next.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	for _, entry := range current.Spec.Inventory {
		if retained[record.ItemKey(entry)] {
			spec.Inventory = append(spec.Inventory, entry)
		}
	}
	if p.Record.Amends && !followsWrites && !p.Asks() && !current.IsIncomplete() && current.Matches(spec, p.Finished) {
		p.Record = nil
		return nil
	}
	p.Record, err = buildUpdate(current, spec)
	return err
}

// listPruneSteps returns the steps that commit the deferred deletions and wait until those
// objects are gone. They also record that the provisioned instances are ready.
func (r *Run) listPruneSteps() []step {
	if !r.defersDeletions() && (r.pruneAtOnce || len(r.Plan.Provisioned) == 0) {
		return nil
	}
	if r.options.NoWait {
		return []step{r.pauseBeforePrune(), {phase: PhasePrune, action: once(r.pruneIfReady)}}
	}

	gone := r.await(r.Plan.buildGoal(nil), r.options.Timeout)
	gone.goal.GoneUIDs = r.Plan.indexDeletedUIDs()

	timeout := r.chooseTimeouts().wave
	steps := []step{{phase: PhasePrune, action: oldPodsStep{r}, timeout: timeout}, r.pauseBeforePrune()}
	if r.restartsUnawaited() {
		steps = append(steps, step{phase: PhasePrune, action: r.awaitRelease(timeout), timeout: timeout})
	}

	return append(steps,
		r.buildPruneStep(&gone.goal.Gone),
		step{phase: PhasePrune, action: gone, timeout: r.options.Timeout},
		step{phase: PhasePrune, action: &nodesStep{Run: r}, timeout: noTimeout},
	)
}

func (r *Run) pruneIfReady(ctx context.Context) error {
	// An apply that does not wait needs no right to read the status.
	result, err := wait.Look(ctx, r.client, r.awaitRelease(0).goal)
	oldPods, listErr := r.listOldPods(ctx)
	if err != nil || listErr != nil || len(selectProgress(result, Progress.isPending))+len(oldPods) > 0 {
		for _, k := range r.Plan.ListDeferred() {
			r.keep(k, "the release is not ready")
		}
		for _, o := range r.narrowings {
			r.keep(o.Key, "it keeps its old ports, because the release is not ready")
		}
		for _, o := range r.journal.copies {
			if lower.IsOpenPolicy(o.baseObject()) {
				r.keep(o.Key, "the release is not ready; apply again to enforce its policies")
			}
		}
		return nil
	}

	_, err = r.prune(ctx)
	return err
}

// prune commits the deferred deletions that are safe now, and sets r.Unpruned to the others.
func (r *Run) prune(ctx context.Context) (deleted []object.Key, err error) {
	err = retryStale(func() error {
		r.Unpruned = nil
		r.draining = object.Key{}
		r.audience = audience{}
		current, err := r.journal.read(ctx)
		if err != nil {
			return err
		}

		p, err := r.planPrune(ctx, current)
		if err != nil {
			return err
		}
		r.audience = r.findAudience(ctx, p)
		result, err := r.journal.amend(ctx, current, r.buildPrunedSpec(current), p.Objects)
		if err != nil {
			return err
		}

		r.audience.revision = result.Revision
		deleted = p.Goal().Gone
		r.narrowings = slices.DeleteFunc(r.narrowings, func(o ObjectPlan) bool { return slices.Contains(p.Keys(), o.Key) })
		return nil
	})
	return deleted, err
}

func (r *Run) keep(k object.Key, why string) {
	r.Unpruned = append(r.Unpruned, Progress{Key: k, Status: converge.Status{State: converge.Moving, Reason: "NotPruned", Message: why}})
}

// planPrune plans the deferred deletions that are safe now.
func (r *Run) planPrune(ctx context.Context, current *record.Release) (*Plan, error) {
	candidates, blocked, err := r.readDeferred(ctx, current)
	if err != nil {
		return nil, err
	}

	p := &Plan{}
	for _, it := range candidates {
		if use := blocked[it.Key]; use.required && len(r.Plan.Keys()) > 0 { // else the release is being deleted
			r.keep(it.Key, use.user.String()+" still uses it")
		} else if marker := protect.FindKeepMarker(it.live); marker != "" {
			r.keep(it.Key, "it is now marked "+marker)
		} else {
			it.Base, it.Deferred = &Base{UID: it.Base.UID, ResourceVersion: it.live.Meta().ResourceVersion, Object: it.live}, false
			p.Objects = append(p.Objects, it.ObjectPlan)
		}
	}

	narrowings, err := r.readNarrowings(ctx)
	if err != nil {
		return nil, err
	}

	p.Objects, err = r.keepForOldPods(ctx, append(narrowings, p.Objects...))
	return p, err
}

// buildPrunedSpec returns the record without the objects that are deleted.
func (r *Run) buildPrunedSpec(current *record.Release) api.ReleaseSpec {
	settled := map[object.Key]bool{}
	for _, o := range slices.Concat(r.journal.copies, r.Plan.Objects) {
		settled[o.Key] = o.Action == Delete || o.Finalizing && !o.NoWait
	}
	for _, kept := range r.Unpruned {
		settled[kept.Key] = false
	}

	spec := current.CopySpec()
	spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return settled[record.ItemKey(i)] })
	spec.Awaiting = nil
	return spec
}

// readDeferred returns the deferred deletions that are still due, and who uses them.
func (r *Run) readDeferred(ctx context.Context, current *record.Release) (candidates []*item, uses map[object.Key]use, err error) {
	collected := map[object.Key]bool{}
	for _, o := range slices.Concat(r.journal.copies, r.Plan.Objects) {
		collected[o.Key] = collected[o.Key] || o.Action == Delete
		for _, k := range o.Cascade {
			collected[k] = collected[k] || o.Action != Replace || o.onlyGrows()
		}
		if o.Action != Delete || !o.Deferred {
			continue
		}
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return nil, nil, err
		}
		// Another release may have adopted it since. A removed hook is in no inventory.
		isOwn := !live.IsZero() && live.Meta().UID == o.Base.UID && (current.Holds(live) || hook.BelongsTo(live, r.Plan.Namespace, r.Plan.Release))
		if isOwn && live.Meta().DeletionTimestamp == "" {
			candidates = append(candidates, &item{ObjectPlan: o, live: live})
		}
	}
	uses, err = findUses(ctx, r.client, candidates, nil, collected)
	return candidates, uses, err
}

// findRevision returns the revision that the plan's record has, or 0 if it has none.
func (p *Plan) findRevision() int64 {
	if p.Record == nil {
		return 0
	}
	r, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return 0
	}
	return r.Spec.Revision
}
