package nodeagent

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// grantTable mirrors the grants that concern this node.
type grantTable struct {
	mirror[api.Grant]
	client api.Client
	own    api.ListOptions

	// listing is held by whoever lists, so that many who wait share one list.
	listing sync.Mutex
}

func newGrantTable(c api.Client, node string) *grantTable {
	return &grantTable{client: c, own: api.ListOptions{FieldSelector: "spec.nodes=" + node}}
}

// listAfter is how long await trusts the watch to come that far by itself.
const listAfter = 5 * time.Millisecond

// await makes sure that everything up to a revision is in. The watch may be
// slow, or silent because no grant changes: then list.
func (t *grantTable) await(ctx context.Context, revision uint64) error {
	timer := time.NewTimer(listAfter)
	defer timer.Stop()
	for late := false; !late; {
		done, moved := t.complete(revision)
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-timer.C:
			late = true
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	t.listing.Lock()
	defer t.listing.Unlock()
	if done, _ := t.complete(revision); done {
		return nil
	}
	list, err := t.client.List(ctx, api.GrantKind, t.own)
	if err != nil {
		return err
	}
	t.replace(list.Items, list.Revision)
	return nil
}

// tenant is a pod of this node.
type tenant struct {
	uid, namespace string
}

// tenants says which of this node's pods holds an address.
type tenants map[netip.Addr]tenant

// holds reports whether the pod of a grant is the one that holds the address
// here. An address that is nobody's here may be on another node.
func (t tenants) holds(ip netip.Addr, uid string) (here, ok bool) {
	p, here := t[ip]
	return here, !here || p.uid == uid
}

// rulesOf turns grants into what the network allows, as far as it concerns
// this node's pods, and into what they may resolve.
func rulesOf(grants []*api.Grant, pods tenants) (network.State, map[netip.Addr]dns.View) {
	b := &builder{
		pods: pods, views: make(map[netip.Addr]dns.View, len(pods)),
		services: map[serviceKey]*balancer{},
	}
	for ip, p := range pods {
		b.views[ip] = dns.View{Namespace: p.namespace}
	}
	for _, g := range grants {
		b.add(&g.Spec)
	}
	for k, balancer := range b.services {
		s := network.Service{IP: k.to.Addr(), Port: k.to.Port(), Proto: k.proto, Endpoints: balancer.listEndpoints()}
		b.state.Services = append(b.state.Services, s)
	}
	return b.state, b.views
}

type serviceKey struct {
	to    netip.AddrPort
	proto network.Protocol
}

type builder struct {
	pods     tenants
	state    network.State
	services map[serviceKey]*balancer
	views    map[netip.Addr]dns.View
}

// add takes one grant. What it does not understand allows nothing.
func (b *builder) add(g *api.GrantSpec) {
	if g.ServiceName == "" {
		return // only external targets, which are the egress gateway's
	}
	virtual, _ := netip.ParseAddr(g.ClusterIP) // None and empty are headless
	name := dns.Service{Namespace: g.ServiceNamespace, Name: g.ServiceName, IP: virtual, Hosts: map[string]netip.Addr{}}
	if len(g.External) > 0 {
		name.ExternalName = g.External[0].Host
	}
	for _, p := range g.Ports {
		proto, err := network.ParseProtocol(p.Protocol)
		if err != nil {
			continue
		}
		port := dns.Port{Name: p.Name, Protocol: strings.ToLower(proto.String()), Port: uint16(p.Port)}
		for _, e := range p.Endpoints {
			if end, ok := b.endpoint(p, e); ok {
				port.Endpoints = append(port.Endpoints, end)
				if e.Hostname != "" && !virtual.IsValid() {
					name.Hosts[e.Hostname] = end.Addr()
				}
			}
		}
		b.edges(g, p, proto)
		if virtual.IsValid() {
			k := serviceKey{netip.AddrPortFrom(virtual, findBalancedPort(g, port.Port)), proto}
			if b.services[k] == nil {
				b.services[k] = &balancer{ready: map[netip.AddrPort]bool{}, allowedBy: map[netip.AddrPort]int{}}
			}
			b.balance(b.services[k], g, p, port.Endpoints)
		}
		name.Ports = append(name.Ports, port)
	}
	names := []dns.Service{name}
	if g.Alias != "" {
		name.Namespace, name.Name, _ = strings.Cut(g.Alias, "/")
		names = append(names, name)
	}
	for _, f := range g.From {
		ip, err := netip.ParseAddr(f.IP)
		if err != nil {
			continue
		}
		if here, ok := b.pods.holds(ip, f.PodUID); here && ok {
			v := b.views[ip]
			v.Services = append(v.Services, names...)
			b.views[ip] = v
		}
	}
}

// endpoint parses an endpoint, unless its address belongs to another pod now.
func (b *builder) endpoint(p api.GrantPort, e api.GrantEndpoint) (netip.AddrPort, bool) {
	ip, err := netip.ParseAddr(e.IP)
	isAnyPort := p.Port == 0 && e.Port == 0
	if err != nil || (e.Port < 1 && !isAnyPort) || e.Port > 65535 {
		return netip.AddrPort{}, false
	}
	_, ok := b.pods.holds(ip, e.PodUID)
	return netip.AddrPortFrom(ip, uint16(e.Port)), ok
}

// edges allows every source to reach every endpoint, ready or not, but what is
// closed.
func (b *builder) edges(g *api.GrantSpec, p api.GrantPort, proto network.Protocol) {
	edges := &b.state.Edges
	if g.Observed {
		edges = &b.state.Observed
	}
	for _, f := range g.From {
		source, err := netip.ParseAddr(f.IP)
		if err != nil {
			continue
		}
		fromHere, ok := b.pods.holds(source, f.PodUID)
		if !ok {
			continue
		}
		for _, list := range [][]api.GrantEndpoint{p.Endpoints, p.NotReady} {
			for _, e := range list {
				end, ok := b.endpoint(p, e)
				if _, toHere := b.pods[end.Addr()]; !ok || !fromHere && !toHere || p.ClosedBy(f.PodUID, e.PodUID) != "" {
					continue
				}
				*edges = append(*edges, network.Edge{From: source, To: end.Addr(), Proto: proto, Port: end.Port()})
			}
		}
	}
}

// declares reports whether any grant lets a pod reach an address, and which
// NetworkPolicies close that. What is refused without them has no ready
// endpoint, or is being changed right now.
func declares(grants []*api.Grant, from netip.Addr, uid string, r network.Refusal) (declared bool, closedBy string) {
	for _, g := range grants {
		if !grantedTo(&g.Spec, from, uid) {
			continue
		}
		for _, p := range g.Spec.Ports {
			if p.Protocol != r.Proto.String() && !(p.Protocol == "" && r.Proto == network.TCP) {
				continue
			}
			virtual := g.Spec.ClusterIP == r.To.String() && (p.Port == int32(r.Port) || p.Port == 0)
			declared = declared || virtual
			for _, list := range [][]api.GrantEndpoint{p.Endpoints, p.NotReady} {
				for _, e := range list {
					if virtual || (e.IP == r.To.String() && (e.Port == int32(r.Port) || p.Port == 0)) {
						declared = true
						closedBy = cmp.Or(closedBy, p.ClosedBy(uid, e.PodUID))
					}
				}
			}
		}
	}
	return declared, closedBy
}

func grantedTo(g *api.GrantSpec, ip netip.Addr, uid string) bool {
	for _, f := range g.From {
		if f.PodUID == uid && f.IP == ip.String() {
			return true
		}
	}
	return false
}

// workload names what a pod belongs to, as events do: "Deployment/web". A
// grant knows; without one it is read off the owner. It is for people only.
func workload(grants []*api.Grant, p *corev1.Pod) string {
	for _, g := range grants {
		for _, f := range g.Spec.From {
			if name := cmp.Or(g.Spec.Consumer, f.Workload); name != "" && f.PodUID == string(p.UID) {
				return name
			}
		}
	}
	for _, r := range p.OwnerReferences {
		isWorkload := slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == r.Kind })
		if r.Controller == nil || !*r.Controller || !isWorkload || api.IsAdopted(p.Labels) {
			continue
		}
		hash := p.Labels["pod-template-hash"]
		if name, ok := strings.CutSuffix(r.Name, "-"+hash); ok && r.Kind == "ReplicaSet" && hash != "" {
			return "Deployment/" + name
		}
		return r.Kind + "/" + r.Name
	}
	return "Pod/" + p.Name
}
