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
		} else if !api.ResourceQuota.Is(s.next) && !api.DependencyKind.Is(s.next) && !api.Ingress.Is(s.next) {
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
