package access

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// WantsAnyPort reports whether the ports of a target are [api.AnyPort].
func WantsAnyPort(want []api.PortName) bool { return slices.Contains(want, api.AnyPort) }

// checkAnyPort returns why a consumer in a namespace cannot use every port of a Service's pods, or nil.
func checkAnyPort(service *corev1.Service, namespace string) *api.Problem {
	p := &api.Problem{Code: api.CodePort, Path: ".spec.target.service.ports[0]", Hint: "name the ports"}
	name := service.Namespace + "/" + service.Name

	switch {
	case service.Namespace != namespace: // a provider consents only to the ports that it lists
		p.Message = `the port "*" needs a Service in the same namespace, which ` + name + " is not"
	case service.Spec.ClusterIP != corev1.ClusterIPNone:
		p.Message = `the port "*" needs a headless Service, which ` + name + " is not"
		p.Hint += ", or set allPorts: true in the Service's app"
	default:
		return nil
	}
	return p
}

// listReachablePorts is SelectPorts for a consumer in a namespace, except that it resolves
// [api.AnyPort] to the port 0 of each protocol.
func listReachablePorts(service *corev1.Service, namespace string, want []api.PortName) []corev1.ServicePort {
	if !WantsAnyPort(want) {
		return SelectPorts(service, want)
	}
	if checkAnyPort(service, namespace) != nil {
		return nil
	}
	return []corev1.ServicePort{{Protocol: corev1.ProtocolTCP}, {Protocol: corev1.ProtocolUDP}}
}
