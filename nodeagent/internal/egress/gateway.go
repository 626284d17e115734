// Package egress carries pods' connections to hosts outside the pod network and
// to the API.
//
// The pod network has no uplink. Packet rules redirect a granted connection to
// the Gateway, which checks it again and relays it over an ordinary socket of
// the host. So it needs no privileges and changes nothing in the host's network.
//
// A host name is granted by its DNS answers: their addresses are in the packet
// rules before the pod sees them. An expired answer stops new connections only;
// a removed grant also closes those that exist. Any public host is granted by
// address alone, and its DNS answers only name the traffic.
package egress

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
	"github.com/writ-dev/writ/nodeagent/internal/relay"
)

// Limits on open flows: of one pod, and of the node for each protocol.
const (
	maxPodFlows  = 4096
	maxNodeFlows = 16384
)

// ReasonUnreachable is the reason of a Report about a granted destination that
// could not be resolved or connected to.
const ReasonUnreachable = "ExternalUnreachable"

// Network is the part of a network.Fabric that a Gateway uses.
type Network interface {
	ProgramEgress([]network.Egress) error
	StreamDestination(net.Conn) (netip.AddrPort, error)
	DatagramDestination(from netip.AddrPort) (netip.AddrPort, error)
}

// Report is something that the owner of a pod should learn.
type Report struct {
	From netip.Addr
	// Reason is api.ReasonUndeclared, api.ReasonObserved, api.ReasonClosed or
	// ReasonUnreachable.
	Reason string
	// Target is the destination, as a Dependency would declare it.
	Target string
	Detail string
	// ClosedBy names the NetworkPolicies, for api.ReasonClosed.
	ClosedBy string
	// NotPublic says why the pod's grant of any public host does not apply, for api.ReasonUndeclared.
	NotPublic string `json:",omitempty"`
}

// Options configure a Gateway. All are required.
type Options struct {
	Network Network
	// LookupIP and Dial act in the host's network.
	LookupIP func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	// IsLocal reports whether an address is the host's own.
	IsLocal func(netip.Addr) bool
	// APIAddress returns the host:port that the API's Service leads to.
	APIAddress func() string
	Report     func(Report)
	Logger     *slog.Logger
}

// Gateway is the way out of one node's pod network. It is safe for concurrent use.
type Gateway struct {
	o Options
	// programming serializes changes of the packet rules. Take it before mu.
	programming sync.Mutex
	// retired, guarded by programming, says that a successor has the packet rules.
	retired bool

	mu      sync.Mutex // guards what follows, and all that the pods hold
	pods    map[netip.Addr]*podState
	traffic map[trafficKey]*traffic
	// granted has the UIDs of the pods' Dependencies.
	granted map[string]bool
}

type podState struct {
	Pod
	answers map[dns.ExternalName]*answer
	flows   map[*flow]bool
}

func newPodState(p Pod) *podState {
	return &podState{Pod: p, answers: map[dns.ExternalName]*answer{}, flows: map[*flow]bool{}}
}

// New returns a Gateway that allows nothing.
func New(o Options) *Gateway {
	return &Gateway{o: o, pods: map[netip.Addr]*podState{}, traffic: map[trafficKey]*traffic{}}
}

// Run relays what arrives on the sockets of network.RelayPort until ctx ends, or
// until both have stopped accepting and their connections have ended.
func (g *Gateway) Run(ctx context.Context, udp net.PacketConn, tcp net.Listener) error {
	var all sync.WaitGroup
	all.Go(func() { relay.ServeStreams(ctx, tcp, maxNodeFlows, g.o.Logger, g.connectStream) })
	all.Go(func() { relay.ServeDatagrams(ctx, udp, maxNodeFlows, g.o.Logger, g.connectDatagrams) })
	drained := make(chan struct{})
	go func() { all.Wait(); close(drained) }()
	tick := time.NewTicker(time.Minute)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			if err := g.expireAnswers(ctx, now); err != nil {
				g.o.Logger.Error("expire DNS answers", "error", err.Error())
			}
		case <-drained:
			return ctx.Err()
		}
	}
}

// SetPods replaces all grants, and closes the connections that lost theirs.
func (g *Gateway) SetPods(pods map[netip.Addr]Pod) error {
	var revoked []*flow
	g.mu.Lock()
	for ip, p := range g.pods {
		if pods[ip].UID == p.UID {
			p.Pod = pods[ip]
		} else {
			p.Grants = nil
			delete(g.pods, ip)
		}
		maps.DeleteFunc(p.answers, func(n dns.ExternalName, _ *answer) bool { return !p.mayResolve(n) })
		for f := range p.flows {
			if !p.stillAllows(f.candidates) {
				revoked = append(revoked, f)
			}
		}
	}
	dependencies := map[string]bool{}
	for ip, p := range pods {
		if g.pods[ip] == nil {
			g.pods[ip] = newPodState(p)
		}
		for _, grant := range p.Grants {
			dependencies[grant.DependencyUID] = true
		}
	}
	g.granted = dependencies
	g.mu.Unlock()
	for _, f := range revoked {
		f.cancel()
	}
	return g.programRules()
}

// programRules brings the packet rules in line with the grants and DNS answers.
func (g *Gateway) programRules() error {
	g.programming.Lock()
	defer g.programming.Unlock()
	if g.retired {
		return nil
	}
	var list []network.Egress
	g.mu.Lock()
	for ip, p := range g.pods {
		for r := range p.rules() {
			if r.isPublic() {
				list = append(list, r.redirects(ip, everyAddress)...)
				continue
			}
			if prefix, err := netip.ParsePrefix(r.CIDR); err == nil {
				list = append(list, r.redirects(ip, prefix)...)
			}
			for name, a := range p.answers {
				if !r.coversName(name) {
					continue
				}
				for address := range a.addresses {
					list = append(list, r.redirects(ip, netip.PrefixFrom(address, 32))...)
				}
			}
		}
	}
	g.mu.Unlock()
	return g.o.Network.ProgramEgress(list)
}

// IsHostAddress reports whether an interface of this machine has the address.
// If they cannot be listed it says yes, which denies access.
func IsHostAddress(a netip.Addr) bool {
	list, err := net.InterfaceAddrs()
	for _, own := range list {
		if n, ok := own.(*net.IPNet); ok && n.IP.Equal(a.AsSlice()) {
			return true
		}
	}
	return err != nil
}
