package volume

import corev1 "k8s.io/api/core/v1"

// InstanceLabel on a claim names the provisioned instance that may use it.
const InstanceLabel = "app.kubernetes.io/instance"

// IsNamedAfterInstance reports whether a claim has the name of its instance. A copy of such a
// claim gets its own name as InstanceLabel, so that an instance of that name starts on the data.
func IsNamedAfterInstance(claim *corev1.PersistentVolumeClaim) bool {
	return claim.Labels[InstanceLabel] == claim.Name
}
