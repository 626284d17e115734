package liveaccess

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A generated policy selects pods and their ports, so it outlasts the Service that it was
// compiled from. The consumer still connects through the Service as it is now.

// CheckService returns why a declared connection's Service no longer leads to what its policy
// opens, with the verdict that follows. The reason is "" if nothing is known to be wrong.
func (s *State) CheckService(c access.Connection) (_ access.Verdict, reason string) {
	if c.External != "" || !s.CanRead(c.Service.Namespace) {
		return access.Allow, ""
	}

	name := "Service " + c.Service.Namespace + "/" + c.Service.Name
	service := s.findService(c.Service)
	switch {
	case service == nil && diagnose.OpensPods(s.Objects[c.Source]):
		return access.Deny, name + " does not exist"
	case service == nil: // the settings may describe addresses under this name
		return access.Unknown, name + " does not exist"
	case c.Port != 0 || !translatesPorts(service):
		return access.Allow, ""
	}

	if c.Declared == "" {
		return s.checkPorts(c, service, service.Spec.Ports)
	}
	ports := access.SelectPorts(service, []api.PortName{c.Declared})
	if len(ports) == 0 {
		return access.Deny, fmt.Sprintf("%s has no port %s", name, c.Declared)
	}
	return s.checkPorts(c, service, ports)
}

// checkPorts evaluates the declared ports of a Service, none of which leads to the port of c.
func (s *State) checkPorts(c access.Connection, service *corev1.Service, ports []corev1.ServicePort) (_ access.Verdict, reason string) {
	name := "Service " + service.Namespace + "/" + service.Name
	for _, end := range s.Outlook.ListEndpoints(service, ports) {
		verdict, why := s.EvaluatePort(c.FindConsumer(), end.Backend, end.TargetPort, end.Protocol)
		if verdict != access.Allow {
			return verdict, fmt.Sprintf("port %d of %s now leads to port %d, and %s", end.Port, name, end.TargetPort, why)
		}
	}

	if c.Declared == "" && c.TargetPort != 0 {
		return access.Unknown, fmt.Sprintf("no port of %s leads to port %d of its pods any more", name, c.TargetPort)
	}
	return access.Allow, ""
}

// translatesPorts is false for a Service that is only a name in the DNS.
func translatesPorts(service *corev1.Service) bool {
	return service.Spec.Type != corev1.ServiceTypeExternalName && service.Spec.ClusterIP != corev1.ClusterIPNone
}

func (s *State) findService(key object.Key) *corev1.Service {
	o, exists := s.Objects[key]
	if !exists {
		return nil
	}
	service, _ := api.Decode[corev1.Service](o) // the server has validated it
	return service
}
