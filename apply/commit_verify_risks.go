package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// copyProtectedPlan returns the plan with the live objects, and with the protections of the
// project and the release, because a plan file could misstate all these.
func (cm *commit) copyProtectedPlan() *Plan {
	plan := *cm.plan
	settings := render.Unprotected{Data: true, Availability: true}
	if cm.options.Bundle != nil {
		settings = cm.options.Bundle.Unprotected
	}
	plan.protect(settings, cm.release.Object)

	plan.Objects = nil
	for _, it := range cm.proof {
		o := it.ObjectPlan
		if o.Base != nil {
			o.Base = &Base{Object: it.live}
		}
		plan.Objects = append(plan.Objects, o)
	}
	return &plan
}

// verifyRisks finds the risks again. A plan file could omit some, pods may have become ready
// since it was saved, and the other consumers of an instance may have gone. provisioned is from
// the dry run.
func (cm *commit) verifyRisks(ctx context.Context, provisioned []object.Object) error {
	in, err := cm.rebuildOrderInput(ctx, provisioned)
	if err != nil {
		return err
	}

	result, err := order.Compute(in)
	if err == nil && cm.revokesEarlier(result) {
		in.RevokesAtOnce = true
		result, err = order.Compute(in)
	}
	if err != nil {
		return err
	}

	p := newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{Target: cm.plan.Target})
	p.release = cm.release
	p.items = cm.proof
	others, err := p.listOtherHolders(ctx)
	if err != nil {
		return err
	}

	plan := cm.copyProtectedPlan()
	plan.Interruptions = convertInterruptions(result)
	plan.Closures = p.planClosures(others)
	before, after := p.listVersions(others)
	plan.LeftData = compareData(before, after, p.bundle)
	return plan.checkConsent(cm.options)
}

// rebuildOrderInput describes the verified objects of a plan file for package order.
func (cm *commit) rebuildOrderInput(ctx context.Context, provisioned []object.Object) (order.Input, error) {
	if err := cm.release.LoadPrevious(ctx, cm.client); err != nil {
		return order.Input{}, err
	}

	p := newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{Target: cm.plan.Target, RevokeNow: cm.plan.RevokesNow})
	p.release = cm.release
	p.given = cm.options.Bundle
	p.provisioned = provisioned
	for _, proven := range cm.proof {
		it := new(*proven)
		it.doc = cm.release.Previous[it.Key] // only the plan's own writes count, not an earlier attempt's
		p.items = append(p.items, it)
	}

	in, err := p.buildOrderInput(ctx, p.items, true)
	if err != nil {
		return in, err
	}

	fates, _ := order.ListFates(in)
	for _, fate := range fates {
		i := slices.IndexFunc(in.Changes, func(c order.Change) bool { return c.Key == fate.Key })
		if !in.Changes[i].IsDeferred {
			in.Changes[i].MakesWayFor = fate.MakesWayFor
		}
	}

	instances, err := p.listProvisionedChanges(ctx)
	in.Changes = append(in.Changes, instances...)
	return in, err
}

// revokesEarlier reports whether the plan ends an access rule that the order keeps for old pods.
func (cm *commit) revokesEarlier(result order.Result) bool {
	items := indexItems(cm.proof)
	isDeletedAtOnce := func(d order.Deferral) bool {
		it := items[d.Key]
		return it != nil && order.IsRule(it.live) && !it.Deferred
	}
	isChangedAtOnce := func(k object.Key) bool { return items[k] != nil && !items[k].KeepsAccess }

	return slices.ContainsFunc(result.Deferred, isDeletedAtOnce) || slices.ContainsFunc(result.Copied, isChangedAtOnce)
}
