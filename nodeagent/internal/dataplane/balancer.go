package dataplane

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

const (
	// dialTimeout bounds an attempt to reach one endpoint. It allows for one lost SYN.
	dialTimeout = 1500 * time.Millisecond
	// probePause separates the probes of an endpoint that has failed.
	probePause = time.Second
	// maxSilence is how long a pod's kernel may acknowledge nothing, and stallCheck how
	// often that is checked.
	maxSilence = 3 * time.Second
	stallCheck = 500 * time.Millisecond
)

// balancer chooses the pods for published ports, and avoids those that do not answer.
type balancer struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error)
	// changedAt is when routes last changed, or a pool lost its endpoints.
	changedAt atomic.Pointer[time.Time]

	mu    sync.Mutex // guards what follows, and all that pools and endpoints hold
	pools map[poolKey]*pool
	// endpoints has those of TCP ports.
	endpoints    map[netip.AddrPort]*endpoint
	silent, lost []netip.Prefix
}

type poolKey struct {
	backend  ingress.Backend
	protocol corev1.Protocol
}

type pool struct {
	ServicePort
	next int
}

type endpoint struct {
	// failed is set while the endpoint is probed.
	failed bool
	// replaceable says that one of its Services has another endpoint. Otherwise nothing
	// is gained by giving up a connection.
	replaceable bool
}

func newBalancer(dial func(ctx context.Context, network, address string) (net.Conn, error)) *balancer {
	return &balancer{dial: dial}
}

func (b *balancer) setBackends(all Backends) {
	b.mu.Lock()
	defer b.mu.Unlock()
	pools, endpoints := map[poolKey]*pool{}, map[netip.AddrPort]*endpoint{}
	for _, port := range all.Ports {
		key := poolKey{ingress.Backend{Namespace: port.Namespace, Service: port.Service, Port: networkingv1.ServiceBackendPort{Number: port.Number}}, port.Protocol}
		p := &pool{ServicePort: port}
		if old := b.pools[key]; old != nil {
			p.next = old.next
		}
		pools[key] = p
		if port.Name != "" {
			key.backend.Port = networkingv1.ServiceBackendPort{Name: port.Name}
			pools[key] = p
		}
		if port.Protocol != corev1.ProtocolTCP {
			continue
		}
		for _, address := range port.Endpoints {
			e := b.endpoints[address]
			if endpoints[address] != nil {
				e = endpoints[address]
			} else if e == nil {
				e = new(endpoint)
			} else {
				e.replaceable = false
			}
			e.replaceable = e.replaceable || len(port.Endpoints) > 1
			endpoints[address] = e
		}
	}
	if losesEndpoints(b.pools, pools) {
		b.noteChange()
	}
	b.pools, b.endpoints, b.silent = pools, endpoints, all.Silent
	b.lost = all.Lost
}

// isSilent reports whether an endpoint's node has stopped answering. b.mu is held.
func (b *balancer) isSilent(address netip.AddrPort) bool {
	return slices.ContainsFunc(b.silent, func(pods netip.Prefix) bool { return pods.Contains(address.Addr()) })
}

// pickEndpoints returns the ready endpoints of a Service port, and its appProtocol.
// They start with another one each time; those that may be dead come last.
func (b *balancer) pickEndpoints(backend ingress.Backend, protocol corev1.Protocol) ([]netip.AddrPort, string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.pools[poolKey{backend, protocol}]
	if p == nil {
		return nil, ""
	}
	var healthy, suspect []netip.AddrPort
	for _, address := range p.Endpoints {
		if e := b.endpoints[address]; e != nil && e.failed || b.isSilent(address) {
			suspect = append(suspect, address)
		} else {
			healthy = append(healthy, address)
		}
	}
	if len(healthy) == 0 {
		healthy, suspect = suspect, nil
	}
	p.next = (p.next + 1) % max(1, len(healthy))
	return slices.Concat(healthy[p.next:], healthy[:p.next], suspect), p.AppProtocol
}

// dialService connects to the first endpoint that answers.
func (b *balancer) dialService(ctx context.Context, port Port) (c net.Conn, err error) {
	endpoints, _ := b.pickEndpoints(port.Backend, port.Protocol)
	err = errors.New("no ready endpoint")
	for _, e := range endpoints {
		if c, err = b.dialPod(ctx, strings.ToLower(string(port.Protocol)), e.String()); err == nil {
			break
		}
	}
	return c, err
}

func (b *balancer) dialOnce(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return b.dial(ctx, network, address)
}

// dialPod connects to one endpoint, and notes if that fails.
func (b *balancer) dialPod(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := b.dialOnce(ctx, network, address)
	to, _ := netip.ParseAddrPort(address) // what is invalid is no endpoint
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.endpoints[to]
	if e != nil && err != nil && ctx.Err() == nil {
		b.markFailed(to, e)
	}
	if tcp, ok := c.(*net.TCPConn); ok && e != nil {
		time.AfterFunc(stallCheck, func() { b.watchConnection(tcp, to, e, false) })
	}
	return c, err
}

// watchConnection closes a connection when the node of a replaceable pod acknowledges
// nothing, or that of any pod is lost, so that the client moves on.
// It repeats until the connection is closed.
func (b *balancer) watchConnection(c *net.TCPConn, address netip.AddrPort, e *endpoint, wasReplaceable bool) {
	stalled, err := isStalled(c)
	if err != nil {
		return
	}
	b.mu.Lock()
	replaceable := e.replaceable
	isLost := slices.ContainsFunc(b.lost, func(pods netip.Prefix) bool { return pods.Contains(address.Addr()) })
	if stalled && replaceable {
		b.markFailed(address, e)
	}
	b.mu.Unlock()
	if isLost || stalled && replaceable {
		_ = c.SetLinger(0) // so that the request is not delivered later
		c.Close()
		return
	}
	if replaceable != wasReplaceable {
		// Keepalives cover an idle connection. The pod's kernel answers them, however busy the pod is.
		config := net.KeepAliveConfig{Enable: true}
		if replaceable {
			config.Idle, config.Interval, config.Count = time.Second, time.Second, int(maxSilence/time.Second)
		}
		_ = c.SetKeepAliveConfig(config) // fails only if it is closed
	}
	time.AfterFunc(stallCheck, func() { b.watchConnection(c, address, e, replaceable) })
}

// markFailed avoids an endpoint until it answers a probe. b.mu is held.
func (b *balancer) markFailed(address netip.AddrPort, e *endpoint) {
	if !e.failed {
		e.failed = true
		go b.probeEndpoint(address, e)
	}
}

// probeEndpoint ends when the endpoint answers or is removed.
func (b *balancer) probeEndpoint(address netip.AddrPort, e *endpoint) {
	for again := true; again; {
		c, err := b.dialOnce(context.Background(), "tcp", address.String())
		if err == nil {
			c.Close()
		} else {
			time.Sleep(probePause)
		}
		b.mu.Lock()
		again = err != nil && b.endpoints[address] == e
		e.failed = again
		b.mu.Unlock()
	}
}
