package podstate

import corev1 "k8s.io/api/core/v1"

// The reasons of a container that ended with its node.
const (
	// ReasonNodeShutdown follows a clean shutdown, and ReasonStatusUnknown a power cut.
	ReasonNodeShutdown  = "NodeShutdown"
	ReasonStatusUnknown = "ContainerStatusUnknown"
)

// IsEndedByNode reports whether a container's end says nothing about its program.
func IsEndedByNode(end *corev1.ContainerStateTerminated) bool {
	return end.Reason == ReasonNodeShutdown || end.Reason == ReasonStatusUnknown
}
