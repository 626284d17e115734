package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// DeletedClaims returns the PersistentVolumeClaims that the plan deletes,
// directly or together with their owner or namespace.
func (p *Plan) DeletedClaims() []object.Key {
	var claims []object.Key
	for _, o := range p.Objects {
		if o.Action != Delete {
			continue
		}
		for _, k := range append([]object.Key{o.Key}, o.Cascade...) {
			if k == api.PersistentVolumeClaim.Key(k.Namespace, k.Name) && !slices.Contains(claims, k) {
				claims = append(claims, k)
			}
		}
	}
	return claims
}

// addOwnedClaims adds the claims that go with deleted StatefulSets, which own
// them under the retention policy whenDeleted: Delete.
func (p *planner) addOwnedClaims(ctx context.Context, items []*item, add func(*item, object.Object)) error {
	deleted := map[string]*item{}
	for _, it := range items {
		if it.Action == Delete && api.StatefulSet.Is(it.live) {
			deleted[it.live.Meta().UID] = it
		}
	}
	if len(deleted) == 0 || p.options.Target != Writ {
		return nil
	}
	claims, err := p.list(ctx, api.PersistentVolumeClaim)
	for _, claim := range claims {
		if owner := claim.Controller(); owner != nil && deleted[owner.UID] != nil {
			add(deleted[owner.UID], claim)
		}
	}
	return err
}
