package registry

import (
	"errors"
	"fmt"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// authorizeRevision protects the history of StatefulSets and DaemonSets, from
// which the control plane and rollbacks take pod templates. Changing it requires
// the right to change the workload. A revision that joins it must repeat a
// template of it, because admission does not look into a revision's data.
func (t *tx) authorizeRevision(o, old object.Object) error {
	if !t.u.isRestricted() {
		return nil
	}
	owner, previous := t.findRevisionOwner(o), t.findRevisionOwner(old)
	for _, w := range []object.Object{owner, previous} {
		if w.IsZero() {
			continue
		}
		if k, _ := api.Lookup(w.Group(), w.Kind()); !t.mayUpdate(k, w.Key()) && !t.may("patch", k, w.Namespace(), w.Name()) {
			return apierrors.NewForbidden(resourceOf(api.ControllerRevision), o.Name(), fmt.Errorf("user %q cannot update the %s that controls it", t.u.Name, k.Kind))
		}
	}
	if owner.IsZero() {
		return nil
	}
	data := o.Tree()["data"]
	for r := range t.each(api.ControllerRevision.Group, api.ControllerRevision.Kind, o.Namespace()) {
		if ref := r.Controller(); ref != nil && ref.UID == owner.Meta().UID && reflect.DeepEqual(r.Tree()["data"], data) {
			return nil
		}
	}
	return apierrors.NewForbidden(resourceOf(api.ControllerRevision), o.Name(), errors.New("data: its controller has no revision with this template; update the workload instead"))
}

// findRevisionOwner returns the StatefulSet or DaemonSet that controls a revision,
// or zero. It goes by the UID alone, whatever kind the reference names.
func (t *tx) findRevisionOwner(revision object.Object) object.Object {
	if revision.IsZero() || revision.Controller() == nil {
		return object.Object{}
	}
	for _, k := range []api.Kind{api.StatefulSet, api.DaemonSet} {
		for w := range t.each(k.Group, k.Kind, revision.Namespace()) {
			if w.Meta().UID == revision.Controller().UID {
				return w
			}
		}
	}
	return object.Object{}
}
