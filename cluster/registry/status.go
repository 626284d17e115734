package registry

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// statuses works out the statuses that are the registry's own, when everything is
// staged.
func (t *tx) statuses(outs []outcome, errs []error) {
	t.quotas(outs, errs)
	for i := range outs {
		o := &outs[i]
		s := t.staged[o.key]
		if s == nil || s.next.IsZero() || o.removed {
			continue
		}
		if status := findHooks(o.key.Group, o.key.Kind).status; status != nil {
			if err := status(t, s.next); err != nil {
				errs[i] = err
			}
		} else if !api.ResourceQuota.Is(s.next) && !api.DependencyKind.Is(s.next) && !api.ServiceInstanceKind.Is(s.next) && !api.Ingress.Is(s.next) {
			continue
		}
		o.object = s.next
	}
}

// stageStatus gives an object a status that the registry itself works out.
func (t *tx) stageStatus(o object.Object, status any) error {
	b, err := object.Marshal(status)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	v, err := object.Unmarshal(b)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	tree := o.Tree()
	delete(metadata(tree), "resourceVersion")
	tree["status"] = v
	next, err := object.FromTree(tree)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	t.stage(o.Key(), next)
	return nil
}

// readStatusTree returns a tree that has only the status of o.
func readStatusTree(o object.Object) (map[string]any, error) {
	text := o.MemberJSON("status")
	if text == nil {
		return map[string]any{}, nil
	}
	status, err := object.Unmarshal(text)
	return map[string]any{"status": status}, err
}

// replaceStatus gives o the status of a tree. In the usual case it does not parse the rest of o.
func replaceStatus(o object.Object, from map[string]any) (object.Object, error) {
	if status, ok := from["status"]; ok && o.MemberJSON("status") != nil {
		return o.WithMember("status", status)
	}
	tree := o.Tree()
	copyField(tree, from, "status")
	return object.FromTree(tree)
}
