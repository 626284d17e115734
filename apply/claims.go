package apply

import (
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
