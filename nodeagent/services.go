package nodeagent

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

// serviceTable mirrors Services and their endpoints. They name refused
// addresses for people, and are the backends of published ports. Nothing here
// allows a pod anything.
type serviceTable struct {
	a        *agent
	services mirror[corev1.Service]
	slices   mirror[discoveryv1.EndpointSlice]
}

func newServiceTable(a *agent) *serviceTable {
	t := &serviceTable{a: a}
	t.slices.changed = func() { a.programs.poke() }
	t.services.changed = func() { a.programs.poke(); a.publisher.wake.raise() }
	return t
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
	return findEndpoints(t.slices.all(), s, port)
}

func findEndpoints(among []*discoveryv1.EndpointSlice, s *corev1.Service, port string) []endpoint {
	var list []endpoint
	for _, slice := range among {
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

func isBackend(b ingress.Backend, s *corev1.Service, port corev1.ServicePort) bool {
	return s.Namespace == b.Namespace && s.Name == b.Service && (port.Port == b.Port.Number || port.Name != "" && port.Name == b.Port.Name)
}

// listBackends returns the Service ports that published ports may lead to. It has all
// those of a namespace with an Ingress, so that a route can change before or after it.
func (t *serviceTable) listBackends(ingresses []*networkingv1.Ingress) []dataplane.ServicePort {
	routed := map[string]bool{}
	for _, in := range ingresses {
		routed[in.Namespace] = true
	}
	byService := map[[2]string][]*discoveryv1.EndpointSlice{}
	for _, slice := range t.slices.all() {
		key := [2]string{slice.Namespace, slice.Labels[discoveryv1.LabelServiceName]}
		byService[key] = append(byService[key], slice)
	}
	var list []dataplane.ServicePort
	for _, s := range t.services.all() {
		for _, port := range s.Spec.Ports {
			if port.NodePort == 0 && !isBalanced(s) && !routed[s.Namespace] {
				continue
			}
			p := dataplane.ServicePort{Namespace: s.Namespace, Service: s.Name, Name: port.Name, Number: port.Port, Protocol: port.Protocol}
			if port.AppProtocol != nil {
				p.AppProtocol = *port.AppProtocol
			}
			for _, e := range findEndpoints(byService[[2]string{s.Namespace, s.Name}], s, port.Name) {
				// An EndpointSlice may name any address, such as the node's own.
				if e.ready && t.a.networks.Pods.Contains(e.address.Addr()) {
					p.Endpoints = append(p.Endpoints, e.address)
				}
			}
			slices.SortFunc(p.Endpoints, netip.AddrPort.Compare)
			list = append(list, p)
		}
	}
	slices.SortStableFunc(list, func(a, b dataplane.ServicePort) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Service, b.Service))
	})
	return list
}
