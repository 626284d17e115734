package nodeagent

import (
	"net"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// listIngressPorts returns the ports to try for the proxy's HTTP or HTTPS.
func (p *publisher) listIngressPorts(secure bool) []int32 {
	standard, chosen := int32(80), p.a.o.HTTPPort
	if secure {
		standard, chosen = 443, p.a.o.HTTPSPort
	}
	if chosen != 0 {
		return []int32{int32(chosen)}
	}
	return withFallbacks(standard)
}

// isReserved reports whether a LoadBalancer must leave a port alone, although it
// may be free now: a node port, or one that the proxy or the API server needs.
func (p *publisher) isReserved(port publishedPort, number int32) bool {
	switch _, apiPort, _ := net.SplitHostPort(p.a.o.APIAddress); {
	case port.host != p.a.o.Publish:
		return false // it has an address of its own
	case number >= api.FirstNodePort && number <= api.LastNodePort:
		return true
	case port.protocol != corev1.ProtocolTCP:
		return false
	case apiPort == strconv.Itoa(int(number)):
		return true
	}
	return p.isIngressPort(number, p.http, false) || p.isIngressPort(number, p.https, true)
}

// isIngressPort reports whether number is the proxy's first choice, or the fallback
// that it would need. open is its current port, if any.
func (p *publisher) isIngressPort(number int32, open *hostPort, secure bool) bool {
	numbers := p.listIngressPorts(secure)
	switch i := slices.Index(numbers, number); {
	case i <= 0:
		return i == 0
	case open != nil:
		return open.number == number
	}
	first, err := openHostPort(corev1.ProtocolTCP, p.a.o.Publish, numbers[:1], nil)
	if err == nil {
		first.close()
	}
	return err != nil
}

// hadPort reports whether a LoadBalancer's status has the port that it asks for, or
// that port's fixed fallback.
func hadPort(s *corev1.Service, port publishedPort) bool {
	return port.loadBalancer && slices.ContainsFunc(s.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool {
		return slices.ContainsFunc(in.Ports, func(had corev1.PortStatus) bool {
			return had.Protocol == port.protocol && slices.Contains(withFallbacks(port.port), had.Port)
		})
	})
}

// listBalancerPorts returns the ports to try for a LoadBalancer. A port that the
// kernel chose earlier comes before a new one.
func listBalancerPorts(s *corev1.Service, port publishedPort) []int32 {
	numbers := withFallbacks(port.port)
	i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.port && p.Protocol == port.protocol })
	for _, in := range s.Status.LoadBalancer.Ingress {
		if len(in.Ports) == len(s.Spec.Ports) && in.Ports[i].Port > api.LastNodePort {
			numbers = slices.Insert(numbers, len(numbers)-1, in.Ports[i].Port)
		}
	}
	return numbers
}
