package nodeagent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

const (
	// dialTimeout bounds an attempt of the agent itself to reach a pod.
	dialTimeout = 3 * time.Second
	// publishRetry is how often unavailable ports and failed writes are retried.
	publishRetry = 2 * time.Second
	// requestTimeout bounds one request of the publisher to the API.
	requestTimeout = 10 * time.Second
	// healthPort serves the health check for outside load balancers, as in kube-proxy.
	healthPort = 10256
)

// publisher has the data plane open ports on the host for node ports, LoadBalancer
// Services and Ingresses, and keeps this node's entry in their status.
type publisher struct {
	a         *agent
	address   publishAddress
	ingresses mirror[networkingv1.Ingress]
	classes   mirror[networkingv1.IngressClass]
	wake      signal

	mu             sync.Mutex // guards what was last sent to the data plane
	routes         *dataplane.Routes
	ports          []dataplane.Port
	isShuttingDown bool
	// reports are the Ingress ports, and fault is why one of them is not open.
	reports []api.PublishedPort
	fault   string

	// The rest belongs to the goroutine that reconciles.
	ready []readyNode
	// open has the actual number of each open port.
	open map[dataplane.Port]int32
	// permitted caches mayOpen.
	permitted map[int32]bool
	secrets   map[[2]string]cachedSecret
	// routed is set once this agent has replaced the routes.
	routed  bool
	written map[types.UID]statusWrite
	// warned holds the warnings of this reconcile and of the one before.
	warned, warnedBefore map[eventKey]bool
}

func newPublisher(a *agent) *publisher {
	p := &publisher{a: a, wake: newSignal(), secrets: map[[2]string]cachedSecret{}, written: map[types.UID]statusWrite{}, permitted: map[int32]bool{}}
	p.address = findPublishAddress(a.o)
	a.node.externalIP = p.address.external

	p.classes.changed = p.wake.raise
	p.ingresses.changed = func() { a.programs.poke(); p.wake.raise() }
	return p
}

// run publishes until ctx ends.
func (p *publisher) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.a.follow(ctx, api.Ingress, api.ListOptions{FewBookmarks: true}, &p.ingresses) })
	g.Go(func() error {
		return p.a.follow(ctx, api.IngressClass, api.ListOptions{FewBookmarks: true}, &p.classes)
	})
	tick := time.NewTicker(publishRetry)
	defer tick.Stop()
	for {
		select {
		case <-p.wake:
		case <-tick.C:
		case <-ctx.Done():
			return g.Wait()
		}
		// An adopted proxy keeps its ports until everything is listed, and a new port
		// needs its backends.
		if known, _ := p.classes.complete(1); !known || p.a.programs.settle(ctx) != nil {
			continue
		}
		if err := p.reconcile(ctx); err != nil {
			p.a.log.Error("publish ports", "error", err.Error())
		}
	}
}

func (p *publisher) reconcile(ctx context.Context) (err error) {
	p.warned, p.warnedBefore = map[eventKey]bool{}, p.warned
	maps.DeleteFunc(p.written, func(_ types.UID, w statusWrite) bool { return time.Since(w.at) > 2*maxRewritePause })
	nodes := p.a.peers.nodes.all()
	p.ready = listReadyNodes(nodes)
	// In one order, so that all nodes give a contested port to the same Service.
	services := slices.SortedFunc(slices.Values(p.a.services.services.all()), func(a, b *corev1.Service) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID))
	})
	served := p.listServedIngresses()
	ingressPorts := p.listIngressPorts(served...)
	wanted := slices.Clone(ingressPorts)
	for _, s := range services {
		wanted = append(wanted, p.listPorts(s)...)
	}
	health := dataplane.Port{Role: dataplane.Health, Protocol: corev1.ProtocolTCP, Host: p.address.listen, Number: healthPort}
	if len(wanted) > 0 {
		wanted = append(wanted, health)
	}
	cordoned := slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return n.Name == p.a.o.Name && n.Spec.Unschedulable })
	if p.open, err = p.sendRoutes(p.buildRoutes(ctx, served, cordoned), wanted); err != nil {
		return err
	}
	failures := p.openIngressPorts(ingressPorts)
	if len(wanted) > 0 {
		// Agents on loopback share the port, and no outside load balancer reaches them.
		if err := p.ensureOpen(health, []int32{healthPort}, nil); err != nil && !net.ParseIP(health.Host).IsLoopback() {
			p.warn(referTo(api.Node, &p.a.node.registered.Load().ObjectMeta), "HealthCheckUnavailable", fmt.Sprintf("%v; stop the program that uses the port", err))
		}
	}
	p.publishServices(ctx, services)
	p.publishIngresses(ctx, served, failures)
	return nil
}

// sendRoutes returns the open ports. With nil routes, the data plane keeps those it has.
func (p *publisher) sendRoutes(routes *dataplane.Routes, ports []dataplane.Port) (map[dataplane.Port]int32, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routes = routes
	p.ports = ports
	return p.sendRoutesLocked()
}

func (p *publisher) sendRoutesLocked() (map[dataplane.Port]int32, error) {
	if p.routes != nil {
		p.routes = new(*p.routes) // the client remembers the old value
		p.routes.Cordoned = p.routes.Cordoned || p.isShuttingDown
		p.routes.Fault = p.fault
	}
	return p.a.plane.Publish(p.routes, p.ports)
}

// failHealthCheck turns outside load balancers away, and reports whether any port is
// published. It does not wait for a reconcile, which may be waiting for a server.
func (p *publisher) failHealthCheck() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isShuttingDown = true
	if len(p.ports) == 0 {
		return false
	}

	if _, err := p.sendRoutesLocked(); err != nil {
		p.a.log.Warn("leave the load balancer", "error", err.Error())
	}
	return true
}

func (p *publisher) buildRoster(clusterIP string) roster {
	self := readyNode{name: p.a.o.Name, address: p.a.node.address(), published: p.advertise(p.address.listen)}
	return buildRoster(p.ready, self, clusterIP)
}

// listPorts returns where a Service is to be published.
func (p *publisher) listPorts(s *corev1.Service) []dataplane.Port {
	var list []dataplane.Port
	balanced := isBalanced(s) && !p.buildRoster(s.Spec.ClusterIP).yields
	for _, port := range s.Spec.Ports {
		backend := ingress.Backend{Namespace: s.Namespace, Service: s.Name, Port: networkingv1.ServiceBackendPort{Number: port.Port}}
		if port.NodePort != 0 {
			list = append(list, dataplane.Port{Role: dataplane.NodePort, Backend: backend, Protocol: port.Protocol, Host: p.address.listen, Number: port.NodePort})
		}
		if balanced {
			host := findBalancerHost(p.address.listen, s.Spec.ClusterIP)
			list = append(list, dataplane.Port{Role: dataplane.LoadBalancer, Backend: backend, Protocol: port.Protocol, Host: host, Number: port.Port})
		}
	}
	return list
}

// isBalanced reports whether a Service asks for the default load balancer.
func isBalanced(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && s.Spec.LoadBalancerClass == nil
}

// advertise returns the IP address under which clients reach an open port.
func (p *publisher) advertise(host string) string {
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		return cmp.Or(p.address.external, p.a.node.address())
	}
	return host
}

func (p *publisher) publishServices(ctx context.Context, services []*corev1.Service) {
	// After a restart and on a new node, those who had a port come first.
	for _, s := range services {
		for _, port := range p.listPorts(s) {
			if p.hadPort(s, port) {
				p.ensureServicePort(s, port)
			}
		}
	}
	for _, s := range services {
		var ports []corev1.PortStatus
		for _, port := range p.listPorts(s) {
			if p.ensureServicePort(s, port); p.open[port] != 0 && port.Role == dataplane.LoadBalancer {
				ports = append(ports, corev1.PortStatus{Port: p.open[port], Protocol: port.Protocol})
			}
		}
		if isBalanced(s) {
			p.reportLoadBalancer(ctx, s, ports)
		}
	}
}

// reportLoadBalancer writes this node's address and the ports that are really open.
func (p *publisher) reportLoadBalancer(ctx context.Context, s *corev1.Service, ports []corev1.PortStatus) {
	var own []corev1.LoadBalancerIngress
	if len(ports) == len(s.Spec.Ports) {
		own = append(own, corev1.LoadBalancerIngress{IP: p.advertise(findBalancerHost(p.address.listen, s.Spec.ClusterIP)), IPMode: new(corev1.LoadBalancerIPModeProxy), Ports: ports})
	}
	r := p.buildRoster(s.Spec.ClusterIP)
	entries := mergeEntries(r, s.Status.LoadBalancer.Ingress, own, func(e corev1.LoadBalancerIngress) string { return e.IP })
	if r.own >= 0 && !equality.Semantic.DeepEqual(entries, s.Status.LoadBalancer.Ingress) {
		s = s.DeepCopy()
		s.Status.LoadBalancer.Ingress = entries
		p.updateStatus(ctx, api.Service, s, s.UID, fmt.Sprint(r, ports))
	}
}

// ensureOpen opens a port at one of some numbers, unless it is open.
func (p *publisher) ensureOpen(port dataplane.Port, numbers []int32, reserved []dataplane.Range) (err error) {
	if p.open[port] == 0 {
		p.open[port], err = p.a.plane.Open(port, numbers, reserved)
	}
	return err
}

// ensureServicePort opens a port unless it is open, and warns if it cannot.
func (p *publisher) ensureServicePort(s *corev1.Service, port dataplane.Port) {
	if p.open[port] != 0 {
		return
	}
	numbers, reason := []int32{port.Number}, "NodePortUnavailable"
	var reserved []dataplane.Range
	if port.Role == dataplane.LoadBalancer {
		numbers, reserved, reason = p.listBalancerPorts(s, port), p.listReserved(port), "LoadBalancerUnavailable"
		numbers = p.fixNumbers(port, numbers, reserved)
	}
	about := referTo(api.Service, &s.ObjectMeta)
	name := fmt.Sprintf("LoadBalancer %s/%s:%d/%s", s.Namespace, s.Name, port.Number, port.Protocol)
	mayMove := port.Role == dataplane.NodePort && p.a.o.YieldsPorts
	if mayMove {
		name = NameNodePort(port.Number, port.Protocol)
		numbers = append(numbers, 0)
	}

	if err := p.ensureRemembered(name, port, numbers, reserved); err != nil {
		p.warn(about, reason, fmt.Sprintf("cannot publish port %d of the Service: %v", port.Backend.Port.Number, err))
	} else if !mayMove && !slices.Contains(withFallbacks(port.Number), p.open[port]) {
		p.warnForCluster(about, "LoadBalancerPortMoved", fmt.Sprintf("port %d is reserved or in use on the node, so it is published as port %d", port.Number, p.open[port]))
	}
}

// warnForCluster is warn for what all nodes find. Only the oldest records it.
func (p *publisher) warnForCluster(about corev1.ObjectReference, reason, message string) {
	if len(p.ready) > 0 && p.ready[0].name == p.a.o.Name {
		p.warn(about, reason, message)
	}
}

// warn records a warning once for as long as its cause lasts.
func (p *publisher) warn(about corev1.ObjectReference, reason, message string) {
	key := eventKey{about.UID, reason, message}
	if !p.warnedBefore[key] && !p.warned[key] {
		p.a.events.record(about, event{kind: corev1.EventTypeWarning, reason: reason, message: message})
	}
	p.warned[key] = true
}
