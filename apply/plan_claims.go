package apply

import (
	"cmp"
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planUnusedClaims sets plan.UnusedClaims. It follows planInstances.
func (p *planner) planUnusedClaims(ctx context.Context, plan *Plan) error {
	var unused []object.Key
	isUsed := map[object.Key]bool{}
	for _, it := range p.items {
		if hasKind(it.Key, api.PersistentVolumeClaim) && (it.Action == Keep || it.Action == Orphan) && !it.Finalizing {
			unused = append(unused, it.Key)
		}
		if hasKind(it.Key, api.StatefulSet) && it.Action.isWrite() {
			unused = append(unused, workload.ListTemplateClaims(it.live)...)
		}
	}
	for _, c := range plan.Closures {
		for _, o := range c.Released {
			if o.Kind == api.PersistentVolumeClaim.Kind && o.Retained {
				unused = append(unused, o.Key(c.findHolder().Namespace))
			}
		}
	}
	if len(unused) == 0 {
		return nil
	}

	for _, it := range p.items {
		remains := it.Action != Delete
		for _, k := range workload.ListClaims(cmp.Or(it.result, it.live)) {
			isUsed[k] = isUsed[k] || remains
		}
		for _, k := range it.Cascade {
			isUsed[k] = true // it is deleted, which is a risk
		}
		if !it.doc.IsZero() {
			isUsed[it.Key] = true
		}
	}

	slices.SortFunc(unused, compareKeys)
	for _, k := range slices.Compact(unused) {
		if isUsed[k] {
			continue
		}

		live, err := p.readListed(ctx, k)
		if err != nil {
			return err
		}
		if !live.IsZero() {
			plan.UnusedClaims = append(plan.UnusedClaims, k)
		}
	}
	return nil
}

func (p *Plan) printUnusedClaims(out *printer) {
	if len(p.UnusedClaims) > 0 {
		out.line("", "unused claims, which keep their data:")
	}
	for _, k := range p.UnusedClaims {
		out.line("", "    %s; to delete it: writ delete --claim %s -n %s%s", k, k.Name, k.Namespace, p.Target.FormatFlag())
	}
}

// listDeletedHolders returns the objects with which the plan deletes data, and the classes that
// they may need.
func (p *Plan) listDeletedHolders() (keys []object.Key) {
	var classes []object.Key
	for _, o := range p.Objects {
		if o.Action != Delete {
			continue
		}

		if losses := p.listLosses(o); len(losses) > 0 && losses[0].AcceptedBy != byPruneAnnotation {
			keys = append(keys, o.Key)
		}
		if hasKind(o.Key, api.ServiceClassKind) || hasKind(o.Key, api.BlueprintKind) {
			classes = append(classes, o.Key)
		}
	}

	if slices.ContainsFunc(keys, mayHoldInstance) {
		return append(keys, classes...)
	}
	return keys
}

// listScaledAwayClaims returns the claims that a StatefulSet with the retention
// policy whenScaled: Delete gives up in an update.
func (it *item) listScaledAwayClaims() (claims []object.Key) {
	if it.Action != Update && !it.onlyGrows() || !api.StatefulSet.Is(it.live) {
		return nil
	}
	next, err := api.Decode[appsv1.StatefulSet](it.result)
	if err != nil {
		return nil
	}
	if policy := next.Spec.PersistentVolumeClaimRetentionPolicy; policy == nil || policy.WhenScaled != appsv1.DeletePersistentVolumeClaimRetentionPolicyType {
		return nil
	}

	isKept := map[object.Key]bool{}
	for _, k := range workload.ListTemplateClaims(it.result) {
		isKept[k] = true
	}
	return slices.DeleteFunc(workload.ListTemplateClaims(it.live), func(k object.Key) bool { return isKept[k] })
}

// warnOfTerminatingClaims reports the claims that the current revision may have deleted,
// and that are not gone. The inventory no longer has them.
func (p *planner) warnOfTerminatingClaims(ctx context.Context) error {
	if p.release.Spec.Summary.Deleted == 0 {
		return nil
	}

	for _, namespace := range p.listNamespaces() {
		claims, err := p.listVisible(ctx, api.PersistentVolumeClaim, namespace)
		if err != nil {
			return err
		}

		for _, claim := range claims {
			if claim.Meta().DeletionTimestamp != "" {
				p.warnOnce(claim.Key().String() + " " + converge.DescribeDeletion(claim))
			}
		}
	}
	return nil
}
