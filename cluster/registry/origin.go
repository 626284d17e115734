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

// followOrigin provisions the instances of a namespace again if a restore has changed its
// origin, so that their generated values match the restored data.
func (t *tx) followOrigin(written *outcome) error {
	s := t.staged[written.key]
	if s == nil || s.live.IsZero() || s.next.IsZero() {
		return nil
	}
	if s.live.Meta().Annotations[api.AnnotationOrigin] == s.next.Meta().Annotations[api.AnnotationOrigin] {
		return nil
	}

	for _, d := range t.listOriginalDeclarations() {
		if d.Namespace != written.key.Name {
			continue
		}

		failure, err := t.updateInstance(d)
		if err != nil {
			return err
		}
		if failure != "" {
			written.warnings = append(written.warnings, fmt.Sprintf("the instance %s/%s keeps its generated values: %s", d.Namespace, d.Name, failure))
		}
	}
	return nil
}

func (t *tx) hasAllRights() bool {
	return t.u.isAdmin() || len(rbac.Missing(t.held(""), rbac.Everything)) == 0
}
