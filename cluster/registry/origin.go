package registry

import (
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/rbac"
)

// authorizeOrigin keeps others than administrators from changing a Namespace's origin. It
// would give them another namespace's generated values, or change those of this one.
func (t *tx) authorizeOrigin(o, old object.Object) error {
	var before string
	if !old.IsZero() {
		before = old.Meta().Annotations[api.AnnotationOrigin]
	}
	if o.Meta().Annotations[api.AnnotationOrigin] == before || t.hasAllRights() {
		return nil
	}
	return apierrors.NewForbidden(resourceOf(api.Namespace), o.Name(), fmt.Errorf("only an administrator may change the annotation %s, or restore a deleted namespace", api.AnnotationOrigin))
}

func (t *tx) hasAllRights() bool {
	return t.u.isAdmin() || len(rbac.Missing(t.held(""), rbac.Everything)) == 0
}
