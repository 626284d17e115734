package forward

import (
	"cmp"
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// Port is a TCP port of a Service. Namespace, Service and Port identify it; the other
// fields affect only the address that is shown.
type Port struct {
	Namespace, Service string
	Port               int32
	// Name is the name of the port in the Service, or "".
	Name string
	// Path is the first path that a route leads to the port, or "".
	Path string
	// Via is the kind and name of that route, such as "Ingress web", or "".
	Via string
}

// route is a reference to a Service and the object that has it.
type route struct {
	source  object.Object
	backend reference.Reference
}

// ListPublicPorts returns the ports that documents expose outside the cluster: those of
// NodePort and LoadBalancer Services, and those to which a route leads. It considers only
// the Services among documents, and keeps their order. skipped has one sentence for each
// public port that cannot be forwarded.
func ListPublicPorts(documents []render.Document) (ports []Port, skipped []string) {
	routes := indexRoutes(documents)
	seen := map[object.Key]bool{}

	for _, document := range documents {
		key := document.Object.Key()
		if !api.Service.Is(document.Object) || seen[key] {
			continue
		}
		seen[key] = true

		service, err := api.Decode[corev1.Service](document.Object)
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("Service %s is not forwarded: %v", key.Name, err))
			continue
		}

		for _, servicePort := range service.Spec.Ports {
			matching := selectRoutes(routes[key], servicePort)
			if len(matching) == 0 && !hasPublicType(service) {
				continue
			}

			if reason := ExplainUnforwardable(service, servicePort); reason != "" {
				skipped = append(skipped, fmt.Sprintf("%s:%d is not forwarded: %s", service.Name, servicePort.Port, reason))
				continue
			}
			ports = append(ports, newPort(service, servicePort, matching))
		}
	}
	return ports, skipped
}

// indexRoutes returns the routes of documents by the Service to which they lead.
func indexRoutes(documents []render.Document) map[object.Key][]route {
	routes := map[object.Key][]route{}
	for _, document := range documents {
		for _, backend := range reference.ListRouteBackends(document.Object) {
			key := api.Service.Key(backend.Target.Namespace, backend.Target.Name)
			routes[key] = append(routes[key], route{source: document.Object, backend: backend})
		}
	}
	return routes
}

func selectRoutes(routes []route, port corev1.ServicePort) []route {
	var selected []route
	for _, r := range routes {
		if refersToPort(r.backend, port) {
			selected = append(selected, r)
		}
	}
	return selected
}

func refersToPort(backend reference.Reference, port corev1.ServicePort) bool {
	if backend.Port == "" || backend.Port == port.Name {
		return true
	}

	hasTargetPort := port.TargetPort.IntVal != 0 || port.TargetPort.StrVal != ""
	if backend.Is(reference.TargetPort) && hasTargetPort {
		return backend.Port == port.TargetPort.String()
	}
	return backend.Port == strconv.Itoa(int(port.Port))
}

func hasPublicType(service *corev1.Service) bool {
	return service.Spec.Type == corev1.ServiceTypeNodePort || service.Spec.Type == corev1.ServiceTypeLoadBalancer
}

func isTCP(port corev1.ServicePort) bool {
	return port.Protocol == "" || port.Protocol == corev1.ProtocolTCP
}

// ExplainUnforwardable returns why a port cannot be forwarded, or "" if it can.
func ExplainUnforwardable(service *corev1.Service, port corev1.ServicePort) string {
	if !isTCP(port) {
		return fmt.Sprintf("port forwarding does not support %s", port.Protocol)
	}
	if len(service.Spec.Selector) == 0 {
		return "the Service has no selector"
	}
	return ""
}

// newPort takes Path and Via from the first of routes that leads HTTP requests to the port.
func newPort(service *corev1.Service, servicePort corev1.ServicePort, routes []route) Port {
	port := Port{Namespace: service.Namespace, Service: service.Name, Port: servicePort.Port, Name: servicePort.Name}

	for _, r := range routes {
		for _, rule := range reference.ListRouteRules(r.source) {
			isHTTP := rule.Path != "" || api.Ingress.Is(r.source) // a default backend has no path
			if !isHTTP || rule.Backend.Path != r.backend.Path {
				continue
			}

			via := r.source.Kind() + " " + r.source.Name()
			if port.Via == "" || (port.Via == via && port.Path == "") {
				port.Via = via
				port.Path = rule.Path
			}
		}
	}

	if port.Via != "" {
		port.Path = cmp.Or(port.Path, "/")
	}
	return port
}
