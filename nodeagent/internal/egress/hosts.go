package egress

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// maxCountedHosts bounds the hosts and ports that are counted separately for one
// destination of a Dependency.
const maxCountedHosts = 1024

// HostTraffic is the traffic to one port of a host that was reached as a public host.
type HostTraffic struct {
	// Target is the host, or the address if no name led to it, with the port. It may be api.OtherHosts.
	Target             string
	Connections, Bytes uint64
}

// ListHosts breaks Traffic down by host, for a Dependency on any public host.
func (g *Gateway) ListHosts(dependencyUID, destination string) (list []HostTraffic) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if total := g.traffic[trafficKey{dependencyUID, destination}]; total != nil {
		for target, t := range total.hosts {
			list = append(list, HostTraffic{target, t.connections.Load(), t.bytes.Load()})
		}
	}
	return list
}

// hostUse attributes a flow to a host within the counters of a public rule.
type hostUse struct {
	total  *traffic
	target string
}

// listHostUses returns a use for each public rule and each name that a flow is attributed
// to. g.mu is held.
func (g *Gateway) listHostUses(p *podState, attributed []connection) (uses []hostUse) {
	for _, c := range attributed {
		for r := range p.rules() {
			if r.isPublic() && p.matchesRule(r, c) {
				uses = append(uses, hostUse{g.findTraffic(r, c.to.Port()), c.target()})
			}
		}
	}
	return uses
}

// addHostCounters gives a flow the counters of its hosts. It is called once the flow is
// connected, so that hosts that never answer take no room.
func (g *Gateway) addHostCounters(f *flow) {
	g.mu.Lock()
	defer g.mu.Unlock()

	for _, use := range f.hosts {
		if t := use.total.findHost(use.target); !slices.Contains(f.traffic, t) {
			f.traffic = append(f.traffic, t)
		}
	}
}

// findHost returns the counters of a host. Gateway.mu is held.
func (t *traffic) findHost(target string) *traffic {
	if t.hosts == nil {
		t.hosts = map[string]*traffic{}
	}
	if t.hosts[target] == nil && len(t.hosts) >= maxCountedHosts {
		target = api.OtherHosts
	}
	if t.hosts[target] == nil {
		t.hosts[target] = new(traffic)
	}
	return t.hosts[target]
}
