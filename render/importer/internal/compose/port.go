package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-connections/nat"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

// port is a port that a service publishes or exposes.
type port struct {
	number, nodePort      int
	protocol, appProtocol string
	isPublic              bool
}

func (s *service) addPort(number int, protocol string) *port {
	protocol = strings.ToUpper(cmp.Or(protocol, "tcp"))
	i := slices.IndexFunc(s.ports, func(p port) bool { return p.number == number && p.protocol == protocol })
	if i < 0 {
		i, s.ports = len(s.ports), append(s.ports, port{number: number, protocol: protocol})
	}
	return &s.ports[i]
}

func (c *converter) readPorts(s *service) {
	for _, given := range s.Ports {
		p := s.addPort(int(given.Target), given.Protocol)
		p.appProtocol = given.AppProtocol
		if given.HostIP != "" && given.HostIP != "0.0.0.0" && given.HostIP != "::" {
			c.addNote(s.key("ports"), "%d stays private, because a port cannot be published on %s alone; to publish it, set public: true", p.number, given.HostIP)
			continue
		}
		p.isPublic = true
		if published, _ := strconv.Atoi(given.Published); published >= 30000 && published <= 32767 {
			p.nodePort = published
		} else if given.Published != "" {
			c.addNote(s.key("ports"), "%d is published on a node port, not on %s; 'writ up' prints the address", p.number, given.Published)
		}
	}
	for _, text := range s.Expose {
		protocol, numbers := nat.SplitProtoPort(text)
		first, last, err := nat.ParsePortRangeToInt(numbers)
		if err != nil || first == 0 || last-first >= 100 {
			c.addNote(s.key("expose"), "%s has no equivalent: it is not a port, or a range of up to 100", text)
			continue
		}
		for number := first; number <= last; number++ {
			s.addPort(number, protocol)
		}
	}
}

func (s *service) formatPortName(p port) string {
	if len(s.ports) == 1 {
		return "main"
	}
	return fmt.Sprintf("%s-%d", strings.ToLower(p.protocol), p.number)
}

func (c *converter) convertPorts(s *service) {
	s.spec.Set(source.NewBool(true), "allPorts")
	for _, p := range s.ports {
		n := source.NewStruct().Set(source.NewInt(p.number), "port").Set(newOptionalString(p.appProtocol), "appProtocol")
		if p.protocol != "TCP" {
			n.Set(source.NewString(p.protocol), "protocol")
		}
		s.spec.Set(n.Set(newFlag(p.isPublic), "public").Set(newOptionalInt(p.nodePort), "nodePort"), "ports", s.formatPortName(p))
	}
}
