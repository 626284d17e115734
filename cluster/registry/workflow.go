package registry

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// authorizeWorkflow requires the right to update every step's CronJob: the spec decides
// when its pods run and sets their environment, and they have its access. Suspending,
// resuming and requesting a run need no such right. old is zero on create.
func (t *tx) authorizeWorkflow(o, old object.Object) error {
	if !t.u.isRestricted() {
		return nil
	}
	w, err := api.Decode[api.Workflow](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if !old.IsZero() {
		was, err := api.Decode[api.Workflow](old)
		if err != nil {
			return apierrors.NewInternalError(err)
		}
		spec := was.Spec
		if spec.Suspend = w.Spec.Suspend; equality.Semantic.DeepEqual(spec, w.Spec) {
			return nil
		}
	}
	for _, step := range slices.Sorted(maps.Keys(w.Spec.Steps)) {
		name := w.Spec.Steps[step].CronJob
		if !t.may("update", api.CronJob, w.Namespace, name) && !t.may("patch", api.CronJob, w.Namespace, name) {
			return apierrors.NewForbidden(resourceOf(api.WorkflowKind), w.Name, fmt.Errorf("user %q cannot update CronJob %s, and so cannot use it as step %s", t.u.Name, name, step))
		}
	}
	return nil
}
