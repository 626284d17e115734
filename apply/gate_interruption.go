package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// maxInterruptionNotes is how many interruptions an error names. The plan lists all.
const maxInterruptionNotes = 10

// checkInterruptions returns an error if a protected release is interrupted without consent.
func (p *Plan) checkInterruptions(c Consent) diag.List {
	if !p.ProtectsAvailability || c.Interrupt {
		return nil
	}
	return refuseInterruptions(p.Interruptions)
}

// refuseInterruptions returns the error that asks for consent, or nil for no interruptions.
func refuseInterruptions(interruptions []Interruption) diag.List {
	if len(interruptions) == 0 {
		return nil
	}

	d := diag.Diagnostic{
		Code:    "UNAVAILABLE",
		Message: fmt.Sprintf("the plan has interruptions (%d), and the release has protectAvailability set; nothing was applied", len(interruptions)),
		Hint:    "avoid them as the plan says or, if they are acceptable now, pass --allow-interruptions",
	}
	for _, i := range interruptions[:min(len(interruptions), maxInterruptionNotes)] {
		d.Notes = append(d.Notes, diag.Note{Text: i.String()})
	}
	return diag.List{d}
}

// protectsNextAvailability returns the release's next ProtectAvailability. Only a project changes it.
func (p *planner) protectsNextAvailability() bool {
	if p.options.Rollback > 0 || p.options.Forget {
		return p.release.Spec.ProtectAvailability
	}
	return p.given.ProtectAvailability
}

// forbidsInterruptions also asks the project and the release's record, because a plan file
// could omit the setting.
func (cm *commit) forbidsInterruptions() bool {
	if cm.options.mergeConsent().Interrupt {
		return false
	}

	isSetInProject := cm.options.Bundle != nil && cm.options.Bundle.ProtectAvailability
	return isSetInProject || cm.release.Spec.ProtectAvailability || cm.plan.ProtectsAvailability
}

// checkListedInterruptions refuses the interruptions that a plan file lists.
func (cm *commit) checkListedInterruptions() error {
	if !cm.forbidsInterruptions() {
		return nil
	}
	return refuseInterruptions(cm.plan.Interruptions).Err()
}

// checkUnlistedInterruptions computes the interruptions again, because a plan file could omit
// them, and pods may have become ready since it was saved. provisioned is from the dry run.
func (cm *commit) checkUnlistedInterruptions(ctx context.Context, provisioned []object.Object) error {
	if !cm.forbidsInterruptions() {
		return nil
	}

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
	return refuseInterruptions(convertInterruptions(result)).Err()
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
