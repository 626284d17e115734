package affinity

import corev1 "k8s.io/api/core/v1"

// Conditions of a node that cannot start pods. A Node has them only while they are true.
const (
	NodeRuntimeUnavailable corev1.NodeConditionType = "RuntimeUnavailable"
	NodeShuttingDown       corev1.NodeConditionType = "ShuttingDown"
)

// The NoSchedule taints that the node controller derives from those conditions.
const (
	TaintRuntimeUnavailable = "writ.dev/runtime-unavailable"
	TaintShuttingDown       = "writ.dev/shutting-down"
)
