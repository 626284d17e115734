package nodeagent

import (
	"errors"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// fixNumbers applies Options.FixedPorts to the numbers to try for a port. It passes over only
// the numbers that the agent may not open or needs itself, which no other program changes.
func (p *publisher) fixNumbers(port dataplane.Port, numbers []int32, reserved []dataplane.Range) []int32 {
	if !p.a.o.FixedPorts {
		return numbers
	}

	for i, number := range numbers {
		if !slices.Contains(withFallbacks(port.Number), number) || number == 0 {
			return numbers[i:] // the kernel's choice, now or earlier
		}

		isReserved := slices.ContainsFunc(reserved, func(r dataplane.Range) bool { return r.First <= number && number <= r.Last })
		if !isReserved && !p.isOpenForOther(port, number) && p.mayOpen(number) {
			return []int32{number}
		}
	}
	return numbers
}

func (p *publisher) isOpenForOther(port dataplane.Port, number int32) bool {
	for other, actual := range p.open {
		if other != port && other.Host == port.Host && other.Protocol == port.Protocol && actual == number {
			return true
		}
	}
	return false
}

// mayOpen reports whether the agent has the privilege for a port. It tries UDP, which needs
// the same privilege and gets no connection.
func (p *publisher) mayOpen(number int32) bool {
	if _, isTried := p.permitted[number]; !isTried {
		socket, err := net.ListenPacket("udp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(number))))
		if err == nil {
			socket.Close()
		}
		p.permitted[number] = !errors.Is(err, fs.ErrPermission)
	}
	return p.permitted[number]
}

// openIngressPorts opens the ports that Ingresses need, and returns the failures. The node
// fails its health check for as long as there is one.
func (p *publisher) openIngressPorts(wanted []dataplane.Port) map[dataplane.Port]error {
	failures := map[dataplane.Port]error{}
	reports := []api.PublishedPort{}
	var fault string

	for _, port := range wanted {
		_, numbers := p.findIngressPort(port.Role)
		err := p.ensureRemembered(string(port.Role)+" Ingresses", port, numbers, nil)

		number := p.open[port]
		report := api.PublishedPort{Scheme: strings.ToLower(string(port.Role))}
		if err != nil {
			number = numbers[0]
			failures[port] = err
			fault = err.Error()
			report.OpenError = fault
		}

		report.Address = net.JoinHostPort(p.advertise(port.Host), strconv.Itoa(int(number)))
		if proxies := p.a.o.Proxies; proxies != nil {
			report.ProxyProtocol = proxies.ProxyProtocol
		}
		reports = append(reports, report)
	}

	p.recordIngressPorts(reports, fault)
	return failures
}

func (p *publisher) recordIngressPorts(reports []api.PublishedPort, fault string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.reports = reports
	if fault == p.fault {
		return
	}

	p.fault = fault
	if fault != "" {
		p.a.log.Error("serve Ingresses; the agent keeps trying", "error", fault)
	}
	if _, err := p.sendRoutesLocked(); err != nil {
		p.a.log.Warn("update the health check", "error", err.Error())
	}
}

// reportIngressPorts returns api.NodeHealth.Ports.
func (p *publisher) reportIngressPorts() []api.PublishedPort {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]api.PublishedPort{}, p.reports...)
}
