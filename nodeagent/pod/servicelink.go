package pod

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// ServiceLink is a Service that containers find in their environment.
type ServiceLink struct {
	Name, ClusterIP string
	// Ports has at least one element; the first is the default port.
	Ports []corev1.ServicePort
}

// listServiceLinks returns the API last, so that no Service replaces its variables.
func (w *Worker) listServiceLinks() (links []ServiceLink) {
	if w.o.Services != nil && *cmp.Or(w.pod.Spec.EnableServiceLinks, new(true)) {
		links = w.o.Services()
	}
	return append(links, ServiceLink{Name: "kubernetes", ClusterIP: api.APIServiceIP, Ports: []corev1.ServicePort{{Name: "https", Port: 443}}})
}

// setServiceLink defines the variables of a Service, as Kubernetes names them.
func (e *environment) setServiceLink(s ServiceLink) {
	set := func(name, value string) {
		e.set(strings.ToUpper(strings.ReplaceAll(s.Name+"_"+name, "-", "_")), value)
	}
	set("SERVICE_HOST", s.ClusterIP)
	for i, p := range s.Ports {
		port, protocol := strconv.Itoa(int(p.Port)), strings.ToLower(string(cmp.Or(p.Protocol, corev1.ProtocolTCP)))
		url, link := protocol+"://"+net.JoinHostPort(s.ClusterIP, port), "PORT_"+port+"_"+protocol
		if i == 0 {
			set("SERVICE_PORT", port)
			set("PORT", url)
		}
		if p.Name != "" {
			set("SERVICE_PORT_"+p.Name, port)
		}
		set(link, url)
		set(link+"_PROTO", protocol)
		set(link+"_PORT", port)
		set(link+"_ADDR", s.ClusterIP)
	}
}
