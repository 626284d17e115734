package apply

import (
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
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
	case p.ProtectsData && hasKind(o.Key, api.DependencyKind):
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

// checkDataLoss reports the data that the plan may not delete.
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
	return errs
}

// checkDataLoss goes by the release's record, because a plan file could omit the setting.
func (cm *commit) checkDataLoss() error {
	plan := *cm.plan
	plan.ProtectsData = cm.release.Spec.ProtectData
	return plan.checkDataLoss(cm.options.mergeConsent()).Err()
}

// recordsProtection returns the release's next ProtectData. Only a project changes it.
func (p *planner) recordsProtection() bool {
	if p.options.Rollback > 0 || p.options.Forget {
		return p.release.Spec.ProtectData
	}
	return p.given.ProtectData
}
