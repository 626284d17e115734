package apply

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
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
	return !r.pruneAtOnce && slices.ContainsFunc(r.Plan.Objects, func(o ObjectPlan) bool { return o.Action == Delete && (o.Deferred || o.Finalizing) })
}

// splitPlan verifies the whole plan against the cluster, and sets r.rest to what
// PhaseApply commits, and r.waves. It returns the release, and the objects of PhasePrepare.
func (r *Run) splitPlan(ctx context.Context) (current *record.Release, early []ObjectPlan, err error) {
	cm, err := prepare(ctx, r.client, r.Plan, r.options.CommitOptions, rand.Text())
	if err == nil {
		err = cm.verify(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	rest := *r.Plan
	rest.Objects, rest.fromFile, r.rest = nil, false, &rest // it is verified
	defers, retained := r.defersDeletions(), map[object.Key]bool{}
	waves := r.Plan.indexWaves()
	r.waves = map[int][]ObjectPlan{}
	for _, it := range cm.proof {
		o := it.ObjectPlan
		o.Sealed = false
		switch wave, inWave := waves[o.Key]; {
		case r.Plan.isPrepared(o.Key):
			early = append(early, o)
			continue
		case o.Action == Create && r.Plan.precedesCanary(o.Key):
			r.canaryObjects = append(r.canaryObjects, o)
			continue
		case inWave && o.Action.isWrite():
			if r.options.Poll && setsOnlyTTL(o) {
				break
			} else if r.options.Poll {
				if o, err = withholdTTL(o); err != nil {
					return nil, nil, err
				}
			}
			r.waves[wave] = append(r.waves[wave], o)
			continue
		case defers && o.Action == Delete && o.Deferred:
			retained[o.Key] = true
			continue
		case defers && o.Action == Delete && o.Finalizing:
			retained[o.Key] = true // a plan that resumes this one must wait for it too
		}
		rest.Objects = append(rest.Objects, o)
	}
	if defers {
		err = retainInInventory(&rest, cm.release, retained)
	}
	return cm.release, early, err
}

// retainInInventory makes a plan's record keep objects of the current inventory.
// It removes a record that then has no news.
func retainInInventory(p *Plan, current *record.Release, retained map[object.Key]bool) error {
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
	if p.Record.Amends && !p.Asks() && !current.IsIncomplete() && current.Matches(spec, p.Finished) {
		p.Record = nil
		return nil
	}
	p.Record, err = buildUpdate(current, spec)
	return err
}

// prune commits the deferred deletions, and waits until those objects are gone. It also
// records that the provisioned instances are ready.
func (r *Run) prune(ctx context.Context) (err error) {
	if !r.defersDeletions() && (r.pruneAtOnce || len(r.Plan.Provisioned) == 0) {
		return nil
	}
	if r.options.NoWait {
		if pending, err := r.buildGoal().listUnready(ctx, r.client); err != nil || len(pending) > 0 {
			for _, k := range r.Plan.ListDeferred() {
				r.keep(k, "the release is not ready")
			}
			return nil // an apply that does not wait needs no right to read the status
		}
	}
	var p *Plan
	var result *Result
	var nodes audience
	for range attempts {
		if p, err = r.planPrune(ctx); err != nil || p.Record == nil {
			return err
		}
		nodes = r.findAudience(ctx, p)
		if result, err = commitPlan(ctx, r.client, p, r.options.CommitOptions); !errors.As(err, new(*StaleError)) {
			break
		}
	}
	if err != nil || r.options.NoWait {
		return err
	}
	if err := r.waitFor(ctx, p.Goal(), r.options.Progress); err != nil {
		return err
	}
	r.awaitNodes(ctx, nodes, result.Revision)
	return ctx.Err()
}

func (r *Run) keep(k object.Key, why string) {
	r.Unpruned = append(r.Unpruned, Progress{Key: k, Status: converge.Status{State: converge.Moving, Reason: "NotPruned", Message: why}})
}

// planPrune plans the deferred deletions that are safe now, as an amendment of the
// release's revision. It sets r.Unpruned to the others.
func (r *Run) planPrune(ctx context.Context) (*Plan, error) {
	r.Unpruned = nil
	current, err := readRelease(ctx, r.client, Options{Release: r.Plan.Release, Namespace: r.Plan.Namespace, Target: r.Plan.Target})
	if err != nil {
		return nil, err
	}
	if revision := r.Plan.findRevision(); current.Spec.Digest != r.Plan.Digest || revision != 0 && revision != current.Spec.Revision {
		for _, k := range r.Plan.ListDeferred() {
			r.keep(k, "the release has been applied again")
		}
		return &Plan{}, nil
	}
	candidates, blocked, err := r.readDeferred(ctx, current)
	if err != nil {
		return nil, err
	}
	p := &Plan{Release: r.Plan.Release, Namespace: r.Plan.Namespace, Target: r.Plan.Target, ServerSideApply: true, Created: r.Plan.Created, Revision: current.ClusterRevision}
	p.resumeHint = r.Plan.formatResumeHint()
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
	settled := map[object.Key]bool{}
	for _, o := range r.Plan.Objects {
		settled[o.Key] = o.Action == Delete || o.Finalizing && !o.NoWait
	}
	for _, kept := range r.Unpruned {
		settled[kept.Key] = false
	}
	spec := current.Spec
	spec.Inventory, spec.Awaiting = slices.DeleteFunc(slices.Clone(spec.Inventory), func(i api.InventoryItem) bool { return settled[record.ItemKey(i)] }), nil
	if len(p.Objects)+len(current.Spec.Awaiting) > 0 || len(spec.Inventory) < len(current.Spec.Inventory) {
		p.Record, err = buildUpdate(current, spec)
	}
	return p, err
}

// readDeferred returns the deferred deletions that are still due, and who uses them.
func (r *Run) readDeferred(ctx context.Context, current *record.Release) (candidates []*item, uses map[object.Key]use, err error) {
	collected := map[object.Key]bool{}
	for _, o := range r.Plan.Objects {
		for _, k := range o.ListDeleted() {
			collected[k] = true
		}
		if o.Action != Delete || !o.Deferred {
			continue
		}
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return nil, nil, err
		}
		// Another release may have adopted it since. A removed hook is in no inventory.
		isOwn := !live.IsZero() && live.Meta().UID == o.Base.UID && (current.Holds(live) || isHookOf(live, r.Plan.Namespace, r.Plan.Release))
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
