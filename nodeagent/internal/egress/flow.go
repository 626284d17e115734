package egress

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
	"github.com/writ-dev/writ/nodeagent/internal/relay"
)

var errDenied = errors.New("connection is not allowed")

// flow is the host's side of a relayed connection.
type flow struct {
	net.Conn
	// candidates are the ways in which the connection could be granted.
	candidates []connection
	// traffic has the counters of each grant that allows the connection.
	traffic []*traffic
	// hosts are what it counts for within the grants of any public host.
	hosts []hostUse
	// cancel ends the flow, even while it is being dialed.
	cancel context.CancelFunc
}

type trafficKey struct{ dependencyUID, destination string }

type traffic struct {
	connections, bytes atomic.Uint64
	// collected is what CollectTraffic has returned.
	collected api.Traffic
	// hosts has the same traffic by host and port, for any public host.
	hosts map[string]*traffic
}

func (f *flow) Read(b []byte) (int, error) {
	n, err := f.Conn.Read(b)
	f.countBytes(n)
	return n, err
}

func (f *flow) Write(b []byte) (int, error) {
	n, err := f.Conn.Write(b)
	f.countBytes(n)
	return n, err
}

func (f *flow) countBytes(n int) {
	for _, t := range f.traffic {
		t.bytes.Add(uint64(n))
	}
}

func (f *flow) CloseWrite() error {
	if tcp, ok := f.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

func (f *flow) Close() error {
	defer f.cancel()
	return f.Conn.Close()
}

// Traffic returns the connections and payload bytes relayed for one of the
// Destinations of a Dependency.
func (g *Gateway) Traffic(dependencyUID, destination string) (connections, bytes uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.traffic[trafficKey{dependencyUID, destination}]; t != nil {
		return t.connections.Load(), t.bytes.Load()
	}
	return 0, 0
}

// CollectTraffic returns what was relayed since the last call, by Dependency UID.
// It frees the counters of Dependencies that have no pod here any more.
func (g *Gateway) CollectTraffic() map[string]api.Traffic {
	g.mu.Lock()
	defer g.mu.Unlock()
	added := map[string]api.Traffic{}
	for key, t := range g.traffic {
		uid, total := key.dependencyUID, api.Traffic{Connections: t.connections.Load(), Bytes: t.bytes.Load()}
		if uid != "" && total != t.collected {
			added[uid] = added[uid].Add(api.Traffic{Connections: total.Connections - t.collected.Connections, Bytes: total.Bytes - t.collected.Bytes})
		}
		t.collected = total
		if !g.granted[uid] {
			delete(g.traffic, key)
		}
	}
	return added
}

// Describe names a destination as a Dependency would declare it: by the host
// name that the pod resolved, if there is one.
func (g *Gateway) Describe(from netip.Addr, to netip.AddrPort, proto network.Protocol) string {
	c := connection{to: to, proto: proto}
	g.mu.Lock()
	defer g.mu.Unlock()
	if p := g.pods[from]; p != nil {
		c = p.listCandidates(c)[0]
	}
	return c.target()
}

// listCandidates returns c under each name that resolved to its address, the
// most recent first, and last under no name.
func (p *podState) listCandidates(c connection) []connection {
	var list []connection
	for name, a := range p.answers {
		if _, ok := a.addresses[c.to.Addr()]; ok {
			named := c
			named.name = name
			list = append(list, named)
		}
	}
	slices.SortFunc(list, func(a, b connection) int { return p.answers[b.name].asked.Compare(p.answers[a.name].asked) })
	return append(list, c)
}

func (p *podState) stillAllows(candidates []connection) bool {
	return slices.ContainsFunc(candidates, func(c connection) bool {
		r, ok := p.findRule(c)
		return ok && r.closedBy(p.UID, c) == ""
	})
}

func (g *Gateway) connectStream(ctx context.Context, client net.Conn) (net.Conn, error) {
	to, err := g.o.Network.StreamDestination(client)
	if err != nil {
		return nil, err
	}
	return g.connect(ctx, relay.AddrPort(client.RemoteAddr()).Addr(), to, network.TCP)
}

func (g *Gateway) connectDatagrams(ctx context.Context, from netip.AddrPort) (net.Conn, error) {
	to, err := g.o.Network.DatagramDestination(from)
	if err != nil {
		return nil, err
	}
	return g.connect(ctx, from.Addr(), to, network.UDP)
}

// connect checks a pod's connection and dials its destination.
func (g *Gateway) connect(ctx context.Context, from netip.Addr, to netip.AddrPort, proto network.Protocol) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	f := &flow{cancel: cancel}
	reports, ok := g.admitFlow(ctx, from, connection{to: to, proto: proto, local: g.o.IsLocal(to.Addr())}, f)
	for _, r := range reports {
		g.o.Report(r)
	}
	if !ok {
		cancel()
		return nil, errDenied
	}
	address := to.String()
	if to == apiAddress {
		address = g.o.APIAddress()
	}
	var err error
	if f.Conn, err = g.o.Dial(ctx, strings.ToLower(proto.String()), address); err != nil {
		if ctx.Err() == nil {
			g.o.Report(Report{From: from, Reason: ReasonUnreachable, Target: f.candidates[0].target(), Detail: err.Error()})
		}
		cancel()
		return nil, err
	}

	g.addHostCounters(f)
	for _, t := range f.traffic {
		t.connections.Add(1)
	}
	context.AfterFunc(ctx, func() { f.Conn.Close() })
	return f, nil
}

// ResetAPIConnections ends all connections to the API, after Options.APIAddress has moved
// on from a failed server. A pod's client would take far longer to notice.
func (g *Gateway) ResetAPIConnections() {
	g.mu.Lock()
	defer g.mu.Unlock()

	for _, p := range g.pods {
		for f := range p.flows {
			if f.candidates[0].to == apiAddress {
				f.cancel()
			}
		}
	}
}

// admitFlow registers f until ctx ends, if a rule allows the connection.
func (g *Gateway) admitFlow(ctx context.Context, from netip.Addr, c connection, f *flow) (reports []Report, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.pods[from]
	if p == nil {
		return nil, false
	}
	report := func(c connection, reason, closedBy string) Report {
		return Report{From: from, Reason: reason, Target: c.target(), ClosedBy: closedBy, Detail: fmt.Sprintf("tried %s over %s", c.to, c.proto)}
	}
	if len(p.flows) >= maxPodFlows {
		return []Report{{From: from, Reason: ReasonUnreachable, Target: c.target(), Detail: fmt.Sprintf("the pod is at its limit of %d outbound connections", maxPodFlows)}}, false
	}
	f.candidates = p.listCandidates(c)
	var attributed []connection
	for _, c := range f.candidates {
		r, found := p.findRule(c)
		// Names can share an address. The latest gets the connection, and so does
		// each that never had one, so that observe mode misses no name.
		a := p.answers[c.name]
		if !found || ok && (a == nil || a.used) {
			continue
		}
		if by := r.closedBy(p.UID, c); by != "" {
			return []Report{report(c, api.ReasonClosed, by)}, false
		}
		if r.grant.Observed {
			reports = append(reports, report(c, api.ReasonObserved, ""))
		}
		if a != nil {
			a.used = true
		}
		attributed = append(attributed, c)
		ok = true
	}
	if !ok {
		refusal := report(f.candidates[0], api.ReasonUndeclared, "")
		if p.MayReachPublicHosts() && c.to != apiAddress {
			refusal.NotPublic = p.explainNonPublic(c.to.Addr(), c.local)
		}
		return []Report{refusal}, false
	}

	f.traffic = g.listTraffic(p, f.candidates)
	f.hosts = g.listHostUses(p, attributed)
	p.flows[f] = true
	context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(p.flows, f)
	})
	return reports, true
}

// listTraffic returns one counter of each grant that allows a connection. The pod may
// rely on any of them, so none may appear unused. g.mu is held.
func (g *Gateway) listTraffic(p *podState, candidates []connection) (list []*traffic) {
	counted := map[*api.GrantSpec]bool{}
	for _, c := range candidates {
		for r := range p.rules() {
			isAllowed := p.matchesRule(r, c) && r.closedBy(p.UID, c) == ""
			if !isAllowed || counted[r.grant] {
				continue
			}
			counted[r.grant] = true

			if t := g.findTraffic(r, c.to.Port()); !slices.Contains(list, t) {
				list = append(list, t)
			}
		}
	}
	return list
}

// findTraffic returns the counters of a rule's port. g.mu is held.
func (g *Gateway) findTraffic(r rule, port uint16) *traffic {
	key := trafficKey{r.grant.DependencyUID, r.Destinations()[max(0, slices.Index(r.Ports, int32(port)))]}
	if g.traffic[key] == nil {
		g.traffic[key] = new(traffic)
	}
	return g.traffic[key]
}
