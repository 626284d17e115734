package node

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/affinity"
)

// conditionTaints lists the conditions that keep new work away and evict nothing.
var conditionTaints = []struct {
	condition corev1.NodeConditionType
	key       string
}{
	{affinity.NodeRuntimeUnavailable, affinity.TaintRuntimeUnavailable},
	{affinity.NodeShuttingDown, affinity.TaintShuttingDown},
}

// applyConditionTaints adds and removes the taints of conditionTaints. It may modify taints.
func applyConditionTaints(taints []corev1.Taint, conditions []corev1.NodeCondition) []corev1.Taint {
	for _, rule := range conditionTaints {
		taint := corev1.Taint{Key: rule.key, Effect: corev1.TaintEffectNoSchedule}
		matches := func(t corev1.Taint) bool { return t.MatchTaint(&taint) }
		isTrue := slices.ContainsFunc(conditions, func(c corev1.NodeCondition) bool {
			return c.Type == rule.condition && c.Status == corev1.ConditionTrue
		})

		if !isTrue {
			taints = slices.DeleteFunc(taints, matches)
		} else if !slices.ContainsFunc(taints, matches) {
			taints = append(taints, taint)
		}
	}
	return taints
}
