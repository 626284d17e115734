package apply

import (
	"context"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// ListLostData names the claims, volumes and operators' instances that are deleted with one of
// the plan's objects, unless its annotations allow that. Replaced ones, and those of an instance with
// deletionPolicy: delete, count only if [Plan.ProtectsData] is set.
func (p *Plan) ListLostData(o ObjectPlan) (names []string) {
	if o.Base == nil || protect.AllowsPrune(o.Base.Object) || protect.AllowsPrune(o.Object) {
		return nil
	}

	deleted := o.ListDeleted()
	switch {
	case p.ProtectsData && mayHoldInstance(o.Key):
		deleted = p.listReleasedClaims(o.Key)
	case p.ProtectsData && o.Action == Replace:
		deleted = append(deleted, o.Key)
	case !p.ProtectsData && lower.FindDataOwner(o.Base.Object) != "":
		return nil
	}

	isOperated := lower.FindDataOwner(o.Base.Object) != "" && !hasKind(o.Key, api.Secret)
	for _, k := range deleted {
		if hasKind(k, api.PersistentVolumeClaim) || hasKind(k, api.PersistentVolume) || isOperated && k == o.Key {
			names = append(names, k.String())
		}
	}
	return names
}

// checkDataLoss reports the data that the plan may not delete or leave behind.
func (p *Plan) checkDataLoss(c Consent) (errs diag.List) {
	if !p.ProtectsData || c.DeleteData {
		return nil
	}

	for _, o := range p.Objects {
		if lost := p.ListLostData(o); len(lost) > 0 {
			errs = append(errs, diag.Diagnostic{
				Code: "DELETES", Pos: o.Pos, Object: o.Key.String(),
				Message: "the plan deletes the data of " + some(lost) + ", and the release has protectData set; nothing was applied",
				Hint:    "if that is intended, pass --delete-claims",
			})
		}
	}
	if len(errs) > 0 {
		return errs
	}

	for _, d := range p.LeftData {
		errs = append(errs, diag.Diagnostic{
			Code: "DELETES", Message: "the plan " + d.Describe() + ", and the release has protectData set; nothing was applied",
			Notes: []diag.Note{{Text: d.Why}, {Text: "to keep using the data: " + d.Hint}},
			Hint:  "if that is intended, pass --delete-claims; it deletes only what the plan marks with DATA LOSS",
		})
	}
	return errs
}

// describeOwnLoss is describeLoss without StatefulSets, whose data is lost only if their claims are.
func describeOwnLoss(live, doc object.Object) string {
	if !live.IsZero() && api.StatefulSet.Is(live) {
		return ""
	}
	return describeLoss(live, doc)
}

// checkDataLoss goes by the release's record, because a plan file could omit the setting.
func (cm *commit) checkDataLoss() error {
	plan := *cm.plan
	plan.ProtectsData = cm.release.Spec.ProtectData
	return plan.checkDataLoss(cm.options.mergeConsent()).Err()
}

// checkUnlistedData finds again what becomes of the instances' data. A plan file could omit that,
// and the other consumers of an instance may have gone since it was saved.
func (cm *commit) checkUnlistedData(ctx context.Context) error {
	if !cm.release.Spec.ProtectData || cm.options.mergeConsent().DeleteData {
		return nil
	}
	if err := cm.release.LoadPrevious(ctx, cm.client); err != nil {
		return err
	}

	p := newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{Target: cm.plan.Target})
	p.release = cm.release
	p.items = cm.proof
	others, err := p.listOtherHolders(ctx)
	if err != nil {
		return err
	}

	plan := *cm.plan
	plan.ProtectsData = true
	plan.Closures = p.planClosures(others)
	plan.LeftData = describeDepartures(selectMoves(custody.Compare(p.listVersions(others))), p.bundle)
	return plan.checkDataLoss(Consent{}).Err()
}

// recordsProtection returns the release's next ProtectData. Only a project changes it.
func (p *planner) recordsProtection() bool {
	if p.options.Rollback > 0 || p.options.Forget {
		return p.release.Spec.ProtectData
	}
	return p.given.ProtectData
}
