package access

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/podstate"
)

// FindTargetPort returns the port of a pod that a Service's port leads to. It reports
// false for a named target port that the pod lacks.
func FindTargetPort(port corev1.ServicePort, spec *corev1.PodSpec) (int32, bool) {
	var pod party
	for _, c := range podstate.LongRunningContainers(spec) {
		pod.ports = append(pod.ports, c.Ports...)
	}
	return targetOf(port, cmp.Or(port.Protocol, corev1.ProtocolTCP), &pod)
}
