package job

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// isDisruptedBatch reports whether the cluster ended a pod of the batch tier. That is
// routine there, so it is never a failure of the Job.
func isDisruptedBatch(p *corev1.Pod) bool {
	return api.IsBatch(p) && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue
	})
}
