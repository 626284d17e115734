package job

import (
	"context"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// releasePods removes the hold of a restore from the pods of a Job that has been resumed.
func (r *reconciler) releasePods(ctx context.Context, job *batchv1.Job, pods []pod) (changed bool, _ error) {
	if api.IsHeld(job.Annotations) || finished(job) != nil {
		return false, nil
	}

	for _, p := range pods {
		if !api.IsHeld(p.Annotations) {
			continue
		}
		if err := controller.Annotate(ctx, r.Client, p.object.Key(), api.AnnotationHeld, ""); err != nil {
			return false, err
		}
		changed = true
	}
	return changed, nil
}
