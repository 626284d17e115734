package nodeagent

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

// serviceTable mirrors Services and their endpoints. They name refused
// addresses for people, and are the backends of published ports. Nothing here
// allows a pod anything.
type serviceTable struct {
	a        *agent
	services mirror[corev1.Service]
	slices   mirror[discoveryv1.EndpointSlice]

	mu sync.Mutex
	// pools caches ready endpoints until a Service or EndpointSlice changes.
	pools map[poolKey]*pool
}

type poolKey struct {
	backend  ingress.Backend
	protocol corev1.Protocol
}

// pool is the ready endpoints of a Service port.
type pool struct {
	ready       []netip.AddrPort
	appProtocol string
	next        int
}

func newServiceTable(a *agent) *serviceTable {
	t := &serviceTable{a: a, pools: map[poolKey]*pool{}}
	t.slices.changed = func() { t.clearPools(); a.programs.pokeInbound() }
	t.services.changed = func() { t.slices.changed(); a.publisher.wake.raise() }
	return t
}

func (t *serviceTable) clearPools() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.pools)
}

// run follows both kinds until ctx ends.
func (t *serviceTable) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return t.a.follow(ctx, api.Service, api.ListOptions{}, &t.services) })
	g.Go(func() error { return t.a.follow(ctx, api.EndpointSlice, api.ListOptions{}, &t.slices) })
	return g.Wait()
}

// endpoint is a pod behind a Service port.
type endpoint struct {
	address netip.AddrPort
	ready   bool
}

// endpoints returns what is behind a Service's port of that name.
func (t *serviceTable) endpoints(s *corev1.Service, port string) []endpoint {
	var list []endpoint
	for _, slice := range t.slices.all() {
		if slice.Namespace != s.Namespace || slice.Labels[discoveryv1.LabelServiceName] != s.Name {
			continue
		}
		for _, p := range slice.Ports {
			if p.Port == nil || (p.Name == nil && port != "") || (p.Name != nil && *p.Name != port) {
				continue
			}
			for _, e := range slice.Endpoints {
				for _, a := range e.Addresses {
					if ip, err := netip.ParseAddr(a); err == nil {
						ready := e.Conditions.Ready == nil || *e.Conditions.Ready
						list = append(list, endpoint{netip.AddrPortFrom(ip, uint16(*p.Port)), ready})
					}
				}
			}
		}
	}
	return list
}

// pickEndpoints returns the ready endpoints of a Service port, starting with
// another one each time, and the port's appProtocol.
func (t *serviceTable) pickEndpoints(b ingress.Backend, protocol corev1.Protocol) ([]netip.AddrPort, string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := poolKey{b, protocol}
	p := t.pools[key]
	if p == nil {
		p = t.buildPool(b, protocol)
		t.pools[key] = p
	}
	p.next = (p.next + 1) % max(1, len(p.ready))
	return slices.Concat(p.ready[p.next:], p.ready[:p.next]), p.appProtocol
}

func isBackend(b ingress.Backend, s *corev1.Service, port corev1.ServicePort) bool {
	return s.Namespace == b.Namespace && s.Name == b.Service && (port.Port == b.Port.Number || port.Name != "" && port.Name == b.Port.Name)
}

func (t *serviceTable) buildPool(b ingress.Backend, protocol corev1.Protocol) *pool {
	p := new(pool)
	for _, s := range t.services.all() {
		for _, port := range s.Spec.Ports {
			if port.Protocol != protocol || !isBackend(b, s, port) {
				continue
			}
			if port.AppProtocol != nil {
				p.appProtocol = *port.AppProtocol
			}
			for _, e := range t.endpoints(s, port.Name) {
				// An EndpointSlice may name any address, such as the node's own.
				if e.ready && t.a.networks.Pods.Contains(e.address.Addr()) {
					p.ready = append(p.ready, e.address)
				}
			}
		}
	}
	return p
}
