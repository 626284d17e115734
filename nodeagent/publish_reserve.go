package nodeagent

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// PortMemory keeps the ports that the agent has chosen.
type PortMemory interface {
	// Recall returns the port that was last remembered under a name, or 0.
	Recall(name string) int32
	// Remember records a port that is now open.
	Remember(name string, port int32)
}

// NameNodePort returns the name under which a PortMemory learns where a node port is open.
func NameNodePort(number int32, protocol corev1.Protocol) string {
	return fmt.Sprintf("node port %d/%s", number, protocol)
}

// ensureRemembered is ensureOpen for a named port. If there is a choice, it prefers the
// number of the last run.
func (p *publisher) ensureRemembered(name string, port dataplane.Port, numbers []int32, reserved []dataplane.Range) error {
	memory := p.a.o.Ports
	if memory == nil || len(numbers) == 1 || p.open[port] != 0 {
		return p.ensureOpen(port, numbers, reserved)
	}

	if last := memory.Recall(name); last != 0 {
		numbers = append([]int32{last}, numbers...)
	}
	err := p.ensureOpen(port, numbers, reserved)
	if err == nil {
		memory.Remember(name, p.open[port])
	}
	return err
}

// withFallbacks lists the ports to try for one that may be privileged or in use:
// itself, 8080 for 80 and the like, then any free port.
func withFallbacks(port int32) []int32 {
	if port < 1024 {
		return []int32{port, port + 8000, 0}
	}
	return []int32{port, 0}
}

// findIngressPort returns the HTTP or HTTPS port, and the numbers to try for it.
func (p *publisher) findIngressPort(role dataplane.Role) (dataplane.Port, []int32) {
	numbers, chosen := withFallbacks(80), p.a.o.HTTPPort
	if role == dataplane.HTTPS {
		numbers, chosen = withFallbacks(443), p.a.o.HTTPSPort
	}
	if chosen != 0 {
		numbers = []int32{int32(chosen)}
	}

	port := dataplane.Port{Role: role, Protocol: corev1.ProtocolTCP, Host: p.address.listen, Number: numbers[0]}
	if p.a.o.YieldsPorts {
		numbers = slices.Compact([]int32{int32(chosen), 0})
	}
	return port, p.fixNumbers(port, numbers, nil)
}

// listReserved returns the ports that a LoadBalancer must leave alone, although they
// may be free now: node ports, and those of Ingresses, the health check, the API and the agent.
func (p *publisher) listReserved(port dataplane.Port) []dataplane.Range {
	if port.Host != p.address.listen {
		return nil // it has an address of its own
	}
	reserved := []dataplane.Range{{First: api.FirstNodePort, Last: api.LastNodePort}}
	if port.Protocol != corev1.ProtocolTCP {
		return reserved
	}
	own := []int32{healthPort}
	for _, address := range []string{p.a.o.APIAddress, p.a.o.Listen} {
		_, text, _ := net.SplitHostPort(address)
		number, _ := strconv.ParseUint(text, 10, 16) // 0 reserves nothing
		own = append(own, int32(number))
	}
	for _, number := range slices.Concat(own, p.listNeededByIngress(dataplane.HTTP), p.listNeededByIngress(dataplane.HTTPS)) {
		reserved = append(reserved, dataplane.Range{First: number, Last: number})
	}
	return reserved
}

// listNeededByIngress returns the first choice of an Ingress port, and the fallback
// that it has or would need.
func (p *publisher) listNeededByIngress(role dataplane.Role) []int32 {
	port, numbers := p.findIngressPort(role)
	if p.open[port] != 0 || len(numbers) == 1 {
		return []int32{port.Number, numbers[0], p.open[port]}
	}
	first, err := net.Listen("tcp", net.JoinHostPort(port.Host, strconv.Itoa(int(port.Number))))
	if err != nil {
		return numbers
	}
	first.Close()
	return numbers[:1]
}

// listPrecedents returns this node's entry of a LoadBalancer's status. Without one it
// returns the other nodes', so that all tend to use the same ports.
func (p *publisher) listPrecedents(s *corev1.Service, port dataplane.Port) []corev1.LoadBalancerIngress {
	entries := s.Status.LoadBalancer.Ingress
	if i := slices.IndexFunc(entries, func(e corev1.LoadBalancerIngress) bool { return e.IP == p.advertise(port.Host) }); i >= 0 {
		return entries[i : i+1]
	}
	return entries
}

// hadPort reports whether a LoadBalancer's status has the port that it asks for, or
// that port's fixed fallback.
func (p *publisher) hadPort(s *corev1.Service, port dataplane.Port) bool {
	return port.Role == dataplane.LoadBalancer && slices.ContainsFunc(p.listPrecedents(s, port), func(in corev1.LoadBalancerIngress) bool {
		return slices.ContainsFunc(in.Ports, func(had corev1.PortStatus) bool {
			return had.Protocol == port.Protocol && slices.Contains(withFallbacks(port.Number), had.Port)
		})
	})
}

// listBalancerPorts returns the ports to try for a LoadBalancer. A port that the
// kernel chose earlier comes before a new one.
func (p *publisher) listBalancerPorts(s *corev1.Service, port dataplane.Port) []int32 {
	numbers := withFallbacks(port.Number)
	i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.Number && p.Protocol == port.Protocol })
	for _, in := range p.listPrecedents(s, port) {
		if len(in.Ports) == len(s.Spec.Ports) && in.Ports[i].Port > api.LastNodePort {
			numbers = slices.Insert(numbers, len(numbers)-1, in.Ports[i].Port)
		}
	}
	return numbers
}
