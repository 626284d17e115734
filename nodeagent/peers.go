package nodeagent

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// tunnelRepair is how often the tunnel is programmed without a change, because a
// reload of the host's firewall removes its filter.
const tunnelRepair = 10 * time.Second

// peerTable connects this node's pod network to the other nodes'.
type peerTable struct {
	a     *agent
	nodes mirror[corev1.Node]
	wake  signal
	// current is nil until the tunnel has been programmed.
	current atomic.Pointer[topology]
	// silent has the pod ranges of connected nodes that have stopped answering.
	silent atomic.Pointer[[]netip.Prefix]
	// lost has those that have answered nothing for lossDelay.
	lost atomic.Pointer[[]netip.Prefix]
	// warned holds the last warning about each node. It belongs to run.
	warned map[string]string
}

// topology is the other nodes, by whether the tunnel reaches them.
type topology struct {
	connected, unreachable []network.Peer
	// machines are the addresses of all nodes and servers, including this node.
	machines []netip.Addr
}

func (t *peerTable) run(ctx context.Context) error {
	tick := time.NewTicker(tunnelRepair)
	defer tick.Stop()
	for {
		select {
		case <-t.wake:
			t.connectPeers(false)
		case <-tick.C:
			t.connectPeers(true)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func readPeer(n *corev1.Node) (p network.Peer) {
	p.Endpoint, _ = netip.ParseAddrPort(n.Annotations[api.AnnotationTunnel])
	p.Pods, _ = netip.ParsePrefix(n.Spec.PodCIDR)
	return p
}

func (t *peerTable) connectPeers(repair bool) {
	nodes := t.nodes.all()
	i := slices.IndexFunc(nodes, func(n *corev1.Node) bool { return n.Name == t.a.o.Name })
	if i < 0 {
		return
	}
	self := nodes[i]
	next := topology{machines: t.a.listMachines(nodes)}
	nodes = slices.Delete(nodes, i, i+1)
	slices.SortFunc(nodes, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range nodes {
		peer := readPeer(n)
		err := peer.CheckReachable(t.a.fabric.TunnelEndpoint())
		t.reportUnreachable(self, "node "+n.Name, err)
		if err == nil {
			next.connected = append(next.connected, peer)
		} else {
			next.unreachable = append(next.unreachable, peer)
		}
	}
	was := t.current.Load()
	same := was != nil && slices.Equal(was.connected, next.connected) && slices.Equal(was.unreachable, next.unreachable) &&
		slices.Equal(was.machines, next.machines)
	if same && !repair {
		return
	}
	err := t.a.fabric.SetPeers(readPeer(self).Pods, next.connected)
	t.reportUnreachable(self, "other nodes", err)
	if same {
		return
	}
	if err != nil {
		next = topology{unreachable: slices.Concat(next.connected, next.unreachable), machines: next.machines}
	}
	t.current.Store(&next)
	t.a.programs.poke()
}

// reportUnreachable warns once for as long as an error lasts.
func (t *peerTable) reportUnreachable(self *corev1.Node, whom string, err error) {
	if err == nil {
		delete(t.warned, whom)
		return
	}
	message := fmt.Sprintf("pods on %s cannot reach pods on %s, so Services skip these pods: %v", self.Name, whom, err)
	if t.warned[whom] != message {
		t.warned[whom] = message
		t.a.warnAboutNode(self, "PodNetworkUnreachable", message)
	}
}

func (a *agent) warnAboutNode(n *corev1.Node, reason, message string) {
	a.log.Warn(message, "reason", reason)
	a.events.record(referTo(api.Node, &n.ObjectMeta), event{kind: corev1.EventTypeWarning, reason: reason, message: message})
}

// hasPeers reports whether the tunnel leads anywhere.
func (t *peerTable) hasPeers() bool {
	current := t.current.Load()
	return current != nil && len(current.connected) > 0
}

// dropUnreachable removes the endpoints that the tunnel does not reach.
func (t *topology) dropUnreachable(services []network.Service) {
	for _, peer := range t.unreachable {
		for i, s := range services {
			services[i].Endpoints = slices.DeleteFunc(s.Endpoints, func(e netip.AddrPort) bool { return peer.Pods.Contains(e.Addr()) })
		}
	}
}

// listInboundEdges lets other nodes' proxies reach this node's pods behind
// published Service ports. No other port is open to a node.
func (a *agent) listInboundEdges(peers []network.Peer, pods tenants) []network.Edge {
	if len(peers) == 0 {
		return nil
	}
	backends := ingress.ListBackends(a.publisher.ingresses.all())
	var edges []network.Edge
	for _, s := range a.services.services.all() {
		for _, port := range s.Spec.Ports {
			proto, err := network.ParseProtocol(string(port.Protocol))
			routed := slices.ContainsFunc(backends, func(b ingress.Backend) bool { return isBackend(b, s, port) })
			if err != nil || port.NodePort == 0 && !isBalanced(s) && !routed {
				continue
			}
			for _, e := range a.services.endpoints(s, port.Name) {
				if _, here := pods[e.address.Addr()]; !here {
					continue
				}
				for _, peer := range peers {
					edges = append(edges, network.Edge{From: peer.Address(), To: e.address.Addr(), Proto: proto, Port: e.address.Port()})
				}
			}
		}
	}
	return edges
}
