package api

import corev1 "k8s.io/api/core/v1"

const (
	// AnnotationStableAddress, set to "true" on a headless Service, asks Writ's cluster for
	// a virtual address that leads to the same port of a ready pod, on every port.
	AnnotationStableAddress = "writ.dev/stable-address"
	// AnnotationAddress is set by the server. It is the address that it has allocated for
	// [AnnotationStableAddress].
	AnnotationAddress = "writ.dev/address"
)

// FindStableAddress returns the virtual address of a headless Service, or "".
func FindStableAddress(service *corev1.Service) string {
	if service.Spec.ClusterIP != corev1.ClusterIPNone {
		return ""
	}
	return service.Annotations[AnnotationAddress]
}
