package nodeagent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
	"github.com/writ-dev/writ/nodeagent/internal/relay"
)

const (
	// maxProxied bounds the connections through one published port.
	maxProxied = 1024
	// dialTimeout bounds an attempt to reach one endpoint.
	dialTimeout = 3 * time.Second
	// publishRetry is how often unavailable ports and failed writes are retried.
	publishRetry = 2 * time.Second
	// requestTimeout bounds one request of the publisher to the API.
	requestTimeout = 10 * time.Second
)

// publisher opens ports on the host for node ports, LoadBalancer Services and
// Ingresses. Every node publishes node ports. Only the entry node publishes the
// others, so that their status has one writer.
type publisher struct {
	a         *agent
	ingresses mirror[networkingv1.Ingress]
	classes   mirror[networkingv1.IngressClass]
	proxy     *ingress.Proxy
	wake      signal

	// The rest belongs to the goroutine that reconciles.
	open        map[publishedPort]*hostPort
	http, https *hostPort
	secrets     map[[2]string]cachedSecret
	// warned holds the warnings of this reconcile and of the one before.
	warned, warnedBefore map[eventKey]bool
}

// publishedPort is a Service port and where it should be on the host.
type publishedPort struct {
	backend      ingress.Backend
	protocol     corev1.Protocol
	host         string
	port         int32
	loadBalancer bool
}

func newPublisher(a *agent) *publisher {
	p := &publisher{a: a, wake: newSignal(), open: map[publishedPort]*hostPort{}, secrets: map[[2]string]cachedSecret{}}
	p.classes.changed = p.wake.raise
	p.ingresses.changed = func() { p.wake.raise(); a.programs.pokeInbound() }
	p.proxy = ingress.New(ingress.Options{
		Endpoints: func(b ingress.Backend) ([]netip.AddrPort, string) {
			return a.services.pickEndpoints(b, corev1.ProtocolTCP)
		},
		Dial: p.dialPod, Logger: a.log,
	})
	return p
}

// run publishes until ctx ends, then closes all ports.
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
			p.publishServices(ctx, nil, false)
			p.publishIngresses(ctx, false)
			return g.Wait()
		}
		p.warned, p.warnedBefore = map[eventKey]bool{}, p.warned
		entry := findEntryNode(p.a.peers.nodes.all()) == p.a.o.Name
		p.publishServices(ctx, p.a.services.services.all(), entry)
		p.publishIngresses(ctx, entry)
	}
}

// findEntryNode returns the name of the oldest ready node.
func findEntryNode(nodes []*corev1.Node) string {
	nodes = slices.DeleteFunc(nodes, func(n *corev1.Node) bool { return !affinity.IsReady(n) })
	if len(nodes) == 0 {
		return ""
	}
	return slices.MinFunc(nodes, func(a, b *corev1.Node) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	}).Name
}

// listPorts returns where a Service is to be published.
func (p *publisher) listPorts(s *corev1.Service, entry bool) []publishedPort {
	var list []publishedPort
	for _, port := range s.Spec.Ports {
		backend := ingress.Backend{Namespace: s.Namespace, Service: s.Name, Port: networkingv1.ServiceBackendPort{Number: port.Port}}
		if port.NodePort != 0 {
			list = append(list, publishedPort{backend, port.Protocol, p.a.o.Publish, port.NodePort, false})
		}
		if entry && isBalanced(s) {
			list = append(list, publishedPort{backend, port.Protocol, p.loadBalancerHost(s), port.Port, true})
		}
	}
	return list
}

// isBalanced reports whether a Service asks for the default load balancer.
func isBalanced(s *corev1.Service) bool {
	return s.Spec.Type == corev1.ServiceTypeLoadBalancer && s.Spec.LoadBalancerClass == nil
}

// loadBalancerHost gives each Service its own address on loopback, so that
// several can use one port: 127.96.3.4 for the cluster IP 10.96.3.4.
func (p *publisher) loadBalancerHost(s *corev1.Service) string {
	clusterIP := net.ParseIP(s.Spec.ClusterIP).To4()
	if clusterIP == nil || !net.ParseIP(p.a.o.Publish).IsLoopback() {
		return p.a.o.Publish
	}
	clusterIP[0] = 127
	return clusterIP.String()
}

// advertise returns the IP address under which clients reach an open port.
func (p *publisher) advertise(host string) string {
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		return p.a.node.address()
	}
	return host
}

func (p *publisher) publishServices(ctx context.Context, services []*corev1.Service, entry bool) {
	wanted := map[publishedPort]bool{}
	for _, s := range services {
		for _, port := range p.listPorts(s, entry) {
			wanted[port] = true
		}
	}
	for port, open := range p.open {
		if !wanted[port] {
			open.stop()
			delete(p.open, port)
		}
	}
	// After a restart or a change of the entry node, those who had a port come first.
	for _, s := range services {
		for _, port := range p.listPorts(s, entry) {
			if hadPort(s, port) {
				p.ensurePort(ctx, s, port)
			}
		}
	}
	for _, s := range services {
		var ports []corev1.PortStatus
		for _, port := range p.listPorts(s, entry) {
			if open := p.ensurePort(ctx, s, port); open != nil && port.loadBalancer {
				ports = append(ports, corev1.PortStatus{Port: open.number, Protocol: port.protocol})
			}
		}
		if entry && isBalanced(s) {
			p.reportLoadBalancer(ctx, s, ports)
		}
	}
}

// reportLoadBalancer writes the address and the ports that are really open.
func (p *publisher) reportLoadBalancer(ctx context.Context, s *corev1.Service, ports []corev1.PortStatus) {
	var status corev1.LoadBalancerStatus
	if len(ports) == len(s.Spec.Ports) {
		status.Ingress = []corev1.LoadBalancerIngress{{IP: p.advertise(p.loadBalancerHost(s)), IPMode: new(corev1.LoadBalancerIPModeProxy), Ports: ports}}
	}
	if !equality.Semantic.DeepEqual(status, s.Status.LoadBalancer) {
		s = s.DeepCopy()
		s.Status.LoadBalancer = status
		p.updateStatus(ctx, api.Service, s)
	}
}

// ensurePort opens a port unless it is open. It warns and returns nil if it cannot.
func (p *publisher) ensurePort(ctx context.Context, s *corev1.Service, port publishedPort) *hostPort {
	if open := p.open[port]; open != nil {
		return open
	}
	numbers, reason := []int32{port.port}, "NodePortUnavailable"
	var isReserved func(int32) bool
	if port.loadBalancer {
		numbers, reason = listBalancerPorts(s, port), "LoadBalancerUnavailable"
		isReserved = func(number int32) bool { return p.isReserved(port, number) }
	}
	open, err := openHostPort(port.protocol, port.host, numbers, isReserved)
	if err != nil {
		p.warn(referTo(api.Service, &s.ObjectMeta), reason, fmt.Sprintf("cannot publish port %d of the Service: %v", port.backend.Port.Number, err))
		return nil
	}
	if !slices.Contains(withFallbacks(port.port), open.number) {
		p.warn(referTo(api.Service, &s.ObjectMeta), "LoadBalancerPortMoved", fmt.Sprintf("port %d is reserved or in use on the node, so it is published as port %d", port.port, open.number))
	}
	open.start(ctx, func(ctx context.Context) {
		if open.udp != nil {
			relay.ServeDatagrams(ctx, open.udp, maxProxied, p.a.log, func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
				return p.dialService(ctx, "udp", port)
			})
			return
		}
		relay.ServeStreams(ctx, open.tcp, maxProxied, p.a.log, func(ctx context.Context, _ net.Conn) (net.Conn, error) {
			return p.dialService(ctx, "tcp", port)
		})
	})
	p.open[port] = open
	return open
}

// dialService connects to the first ready endpoint that answers.
func (p *publisher) dialService(ctx context.Context, network string, port publishedPort) (c net.Conn, err error) {
	endpoints, _ := p.a.services.pickEndpoints(port.backend, port.protocol)
	err = errors.New("no ready endpoint")
	for _, e := range endpoints {
		if c, err = p.dialPod(ctx, network, e.String()); err == nil {
			break
		}
	}
	return c, err
}

func (p *publisher) dialPod(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return p.a.fabric.Dial(ctx, network, address)
}

// updateStatus writes a status. The next reconcile retries a failed write.
func (p *publisher) updateStatus(ctx context.Context, k api.Kind, typed runtime.Object) {
	request, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	o, err := api.Encode(k, typed)
	if err == nil {
		_, err = p.a.o.Client.UpdateStatus(request, o)
	}
	if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		p.a.log.Warn("write published address", "kind", k.Kind, "error", err.Error())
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
