// Package dataplane carries the traffic of a node that the kernel does not: DNS,
// connections to external hosts and the API, and published ports.
//
// The agent gives it whole, declarative state through a Client. It runs in the
// agent's process, or as writ-proxy, which outlives the agent and keeps its last
// state. It has no credentials for the API and decides nothing about access.
//
// A writ-proxy of another binary hands its sockets and state to a new one. Until its
// last connection ends it still receives all state, so revocations reach it.
package dataplane

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/egress"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// outboundDialTimeout bounds an attempt to connect to an external host.
const outboundDialTimeout = 30 * time.Second

// Options configure the data plane. All but DNSServer are required.
type Options struct {
	Fabric *network.Fabric
	// DNSServer resolves external names; the default is the host's resolver.
	DNSServer netip.AddrPort
	// Report and Resolved are those of egress.Options and dns.Options.
	Report   func(egress.Report)
	Resolved func(from netip.Addr, service string)
	Logger   *slog.Logger
}

// plane is the data plane itself.
type plane struct {
	o        Options
	names    *dns.Server
	egress   *egress.Gateway
	ingress  *ingress.Proxy
	balancer *balancer

	apiAddress atomic.Pointer[string]
	cordoned   atomic.Bool
	fault      atomic.Pointer[string]
	agents     presence

	// lifetime ends all that is served, and serving counts it.
	lifetime context.Context
	cancel   context.CancelFunc
	serving  sync.WaitGroup

	mu    sync.Mutex // serializes requests and guards what follows
	state state
	ports map[Port]*hostPort
	// gateway has the sockets for pods. They queue until the first Access.
	gateway  gatewaySockets
	dnsEnded chan struct{}
	// retired is set once another process has the sockets.
	retired bool
}

type gatewaySockets struct{ dnsUDP, dnsTCP, relayUDP, relayTCP *hostPort }

func newPlane(o Options) *plane {
	p := &plane{o: o, ports: map[Port]*hostPort{}}
	p.lifetime, p.cancel = context.WithCancel(context.Background())
	p.apiAddress.Store(new(string))
	resolver := newResolver(o.DNSServer)
	p.egress = egress.New(egress.Options{
		Network: o.Fabric, LookupIP: resolver.LookupNetIP, Dial: (&net.Dialer{Timeout: outboundDialTimeout}).DialContext,
		IsLocal: egress.IsHostAddress, APIAddress: func() string { return *p.apiAddress.Load() }, Report: o.Report, Logger: o.Logger,
	})
	p.names = dns.New(dns.Options{Logger: o.Logger, External: p.egress, Resolver: resolver, Resolved: o.Resolved})
	p.balancer = newBalancer(o.Fabric.Dial)
	p.ingress = ingress.New(ingress.Options{Endpoints: p.balancer.awaitEndpoints, Dial: p.balancer.dialPod, Logger: o.Logger})
	return p
}

// newResolver returns the resolver for external names: the host's, or one that
// asks only a given DNS server.
func newResolver(server netip.AddrPort) *net.Resolver {
	r := &net.Resolver{PreferGo: true}
	if server.IsValid() {
		r.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.String())
		}
	}
	return r
}

// listenOnGateway opens the ports for pods.
func (p *plane) listenOnGateway() error {
	g := gatewaySockets{new(hostPort), new(hostPort), new(hostPort), new(hostPort)}
	p.gateway = g
	names, relay := netip.AddrPortFrom(network.Gateway(), 53).String(), netip.AddrPortFrom(network.Gateway(), network.RelayPort).String()
	var errs [4]error
	g.dnsUDP.udp, errs[0] = p.o.Fabric.ListenPacket(p.lifetime, "udp4", names)
	g.dnsTCP.tcp, errs[1] = p.o.Fabric.Listen(p.lifetime, "tcp4", names)
	g.relayUDP.udp, errs[2] = p.o.Fabric.ListenPacket(p.lifetime, "udp4", relay)
	g.relayTCP.tcp, errs[3] = p.o.Fabric.Listen(p.lifetime, "tcp4", relay)
	if err := errors.Join(errs[:]...); err != nil {
		return fmt.Errorf("listen for DNS and outbound connections: %w", err)
	}
	return nil
}

func (g gatewaySockets) list() []*hostPort {
	return []*hostPort{g.dnsUDP, g.dnsTCP, g.relayUDP, g.relayTCP}
}

// serveGateway starts DNS and egress, unless they run.
func (p *plane) serveGateway() {
	if p.dnsEnded != nil || p.retired {
		return
	}
	g, ended := p.gateway, make(chan struct{})
	p.dnsEnded = ended
	p.serving.Go(func() {
		defer close(ended)
		if err := p.names.Run(p.lifetime, g.dnsUDP.udp, g.dnsTCP.tcp); err != nil {
			p.o.Logger.Error("serve DNS", "error", err.Error())
		}
	})
	p.serving.Go(func() { _ = p.egress.Run(p.lifetime, g.relayUDP.udp, g.relayTCP.tcp) }) // it fails only with its context
}

// close ends all connections and closes all sockets.
func (p *plane) close() {
	p.cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.balancer.setBackends(Backends{})
	p.serving.Wait()
	for _, socket := range p.gateway.list() {
		socket.close()
	}
}

// handle carries out a request.
func (p *plane) handle(q request) (r response) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.applyState(q.State)
	if q.Retain != nil {
		p.retainPorts(*q.Retain)
	}
	if q.Open != nil {
		err = errors.Join(err, p.openPort(*q.Open))
	}
	if q.Retain != nil || q.Open != nil || q.ListPorts {
		for port, open := range p.ports {
			r.Ports = append(r.Ports, openPort{port, open.number})
		}
	}
	if q.ResolveDeclared && !p.retired {
		p.serving.Go(func() {
			if err := p.egress.ResolveDeclared(p.lifetime); err != nil {
				p.o.Logger.Error("resolve declared hosts", "error", err.Error())
			}
		})
	}
	if q.Poll {
		r.Refused = p.names.Refused()
	}
	if q.CollectTraffic {
		r.Collected = p.egress.CollectTraffic()
	}
	if q.CollectRequests {
		r.Requests = p.ingress.CollectRequests()
	}
	if c := q.Count; c != nil {
		r.Traffic.Connections, r.Traffic.Bytes = p.egress.Traffic(c.DependencyUID, c.Destination)
		r.Hosts = p.egress.ListHosts(c.DependencyUID, c.Destination)
	}
	if d := q.Describe; d != nil {
		r.Description = p.egress.Describe(d.From, netip.AddrPortFrom(d.To, d.Port), d.Proto)
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

// applyState replaces the parts of the state that s has.
func (p *plane) applyState(s state) error {
	p.state.merge(s)
	if s.APIAddress != nil {
		if before := p.apiAddress.Swap(s.APIAddress); before != nil && *before != *s.APIAddress {
			p.egress.ResetAPIConnections()
		}
	}
	if s.Backends != nil {
		p.balancer.setBackends(*s.Backends)
	}
	if s.Routes != nil {
		p.balancer.noteChange()
		p.cordoned.Store(s.Routes.Cordoned)
		p.fault.Store(new(s.Routes.Fault))
		p.ingress.SetTrust(s.Routes.Trust)
		p.ingress.Configure(s.Routes.Ingresses, s.Routes.getSecret)
	}
	if s.Access == nil {
		return nil
	}
	p.names.SetClusterServices(s.Access.Services)
	// A name must not lead to what is refused.
	if err := p.egress.SetPods(s.Access.Pods); err != nil {
		return err
	}
	p.names.SetViews(s.Access.Views)
	p.serveGateway()
	return nil
}
