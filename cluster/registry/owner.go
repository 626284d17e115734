package registry

import (
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// authorizeOwners requires the rights that new owner references would borrow from
// the garbage collector: deleting an existing object, and holding up the deletion
// of an owner outside the namespace. old is zero on create.
func (t *tx) authorizeOwners(k api.Kind, o, old object.Object) error {
	if !t.u.isRestricted() || !o.MetaHas("ownerReferences") {
		return nil
	}
	var before []object.OwnerReference
	if !old.IsZero() {
		before = old.Meta().OwnerReferences
	}
	for _, ref := range o.Meta().OwnerReferences {
		i := slices.IndexFunc(before, func(r object.OwnerReference) bool {
			return r.UID == ref.UID && r.Kind == ref.Kind && r.Name == ref.Name && r.APIVersion == ref.APIVersion
		})
		if i < 0 && !old.IsZero() && !t.may("delete", k, o.Namespace(), o.Name()) {
			return apierrors.NewForbidden(resourceOf(k), o.Name(), fmt.Errorf("metadata.ownerReferences: user %q cannot delete this object, and so cannot give it an owner", t.u.Name))
		}
		if !blocksOwner(ref) || i >= 0 && blocksOwner(before[i]) {
			continue
		}
		owner, served := t.lookup(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group, ref.Kind)
		if served && !owner.Namespaced && !t.mayChange(owner.Key("", ref.Name)) && !t.mayUpdateSubresource(owner, ref.Name, "finalizers", SubStatus) {
			return apierrors.NewForbidden(resourceOf(k), o.Name(), fmt.Errorf("metadata.ownerReferences: user %q cannot update %s/finalizers of %s; remove blockOwnerDeletion", t.u.Name, owner.Resource, ref.Name))
		}
	}
	return nil
}

func blocksOwner(ref object.OwnerReference) bool {
	return ref.BlockOwnerDeletion != nil && *ref.BlockOwnerDeletion
}
