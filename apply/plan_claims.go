package apply

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// DeletedClaims returns the PersistentVolumeClaims that the plan deletes,
// directly, together with their owner or namespace, or by scaling down.
func (p *Plan) DeletedClaims() []object.Key {
	var claims []object.Key
	for _, o := range p.Objects {
		for _, k := range o.ListDeleted() {
			if k == api.PersistentVolumeClaim.Key(k.Namespace, k.Name) && !slices.Contains(claims, k) {
				claims = append(claims, k)
			}
		}
	}
	return claims
}

// ListDeleted returns the objects that o permanently deletes, including those in
// Cascade. It returns nil for a replacement, which has its own consent rules.
func (o ObjectPlan) ListDeleted() []object.Key {
	switch {
	case o.Action == Delete:
		return append([]object.Key{o.Key}, o.Cascade...)
	case o.Action == Update, o.onlyGrows():
		return o.Cascade
	}
	return nil
}

// listScaledAwayClaims returns the claims that a StatefulSet with the retention
// policy whenScaled: Delete gives up in an update.
func (it *item) listScaledAwayClaims() (claims []object.Key) {
	if it.Action != Update && !it.onlyGrows() || !api.StatefulSet.Is(it.live) {
		return nil
	}
	was, errWas := api.Decode[appsv1.StatefulSet](it.live)
	next, errNext := api.Decode[appsv1.StatefulSet](it.result)
	if errWas != nil || errNext != nil {
		return nil
	}
	if policy := next.Spec.PersistentVolumeClaimRetentionPolicy; policy == nil || policy.WhenScaled != appsv1.DeletePersistentVolumeClaimRetentionPolicyType {
		return nil
	}
	first, end := workload.FindOrdinals(was)
	keptFirst, keptEnd := workload.FindOrdinals(next)
	for n := first; n < min(end, first+maxListedOrdinals); n++ {
		for _, template := range was.Spec.VolumeClaimTemplates {
			if n < keptFirst || n >= keptEnd {
				claims = append(claims, api.PersistentVolumeClaim.Key(was.Namespace, workload.FormatClaimName(template.Name, was, n)))
			}
		}
	}
	return claims
}

// maxListedOrdinals is more than the pods that a cluster can have.
const maxListedOrdinals = 200_000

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
