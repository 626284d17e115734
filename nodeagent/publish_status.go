package nodeagent

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
)

// Pauses before a status that was overwritten is written again.
const minRewritePause, maxRewritePause = time.Second, 30 * time.Second

// readyNode is a node that may be in a status.
type readyNode struct {
	name string
	// address is where other nodes reach it, and published is where clients do.
	address, published string
}

// listReadyNodes returns the oldest first.
func listReadyNodes(nodes []*corev1.Node) (ready []readyNode) {
	slices.SortFunc(nodes, func(a, b *corev1.Node) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	for _, n := range nodes {
		address := findNodeAddress(n, corev1.NodeInternalIP)
		if address != "" && affinity.IsReady(n) {
			published := cmp.Or(findNodeAddress(n, corev1.NodeExternalIP), address)
			ready = append(ready, readyNode{name: n.Name, address: address, published: published})
		}
	}
	return ready
}

// findNodeAddress returns a node's first address of a type, or "".
func findNodeAddress(n *corev1.Node, addressType corev1.NodeAddressType) string {
	for _, a := range n.Status.Addresses {
		if a.Type == addressType {
			return a.Address
		}
	}
	return ""
}

// findBalancerHost gives each Service its own address on loopback, so that several
// can use one port: 127.96.3.4 for the cluster IP 10.96.3.4.
func findBalancerHost(host, clusterIP string) string {
	ip := net.ParseIP(clusterIP).To4()
	if ip == nil || !net.ParseIP(host).IsLoopback() {
		return host
	}
	ip[0] = 127
	return ip.String()
}

// roster is who publishes one Ingress or LoadBalancer.
type roster struct {
	// addresses are those of the ready nodes, in the order of the status.
	addresses []string
	// own is this node's index in addresses, or -1.
	own int
	// yields says that another agent on this machine has this node's address.
	yields bool
}

// buildRoster gives each address to the oldest ready node that has it. clusterIP is
// that of a LoadBalancer, and empty for an Ingress. Machines that share a published
// address, such as a floating one, all open their ports, and the oldest writes the entry.
func buildRoster(ready []readyNode, self readyNode, clusterIP string) roster {
	r := roster{own: -1}
	for _, n := range ready {
		if address := findBalancerHost(n.published, clusterIP); !slices.Contains(r.addresses, address) {
			if n.name == self.name {
				r.own = len(r.addresses)
			}
			r.addresses = append(r.addresses, address)
		}
	}

	first := slices.IndexFunc(ready, func(n readyNode) bool { return n.sharesPorts(self, clusterIP) })
	r.yields = r.own < 0 && first >= 0 && ready[first].name != self.name
	return r
}

// sharesPorts reports whether two agents would open the same ports on one machine.
func (n readyNode) sharesPorts(other readyNode, clusterIP string) bool {
	areBothOnLoopback := net.ParseIP(n.address).IsLoopback() && net.ParseIP(other.address).IsLoopback()
	isSameMachine := n.address == other.address || areBothOnLoopback
	return isSameMachine && findBalancerHost(n.published, clusterIP) == findBalancerHost(other.published, clusterIP)
}

// mergeEntries returns a status with this node's entries, and the existing ones of
// the other ready nodes.
func mergeEntries[T any](r roster, existing, own []T, addressOf func(T) string) (merged []T) {
	for i, address := range r.addresses {
		if i == r.own {
			merged = append(merged, own...)
		} else if j := slices.IndexFunc(existing, func(e T) bool { return addressOf(e) == address }); j >= 0 {
			merged = append(merged, existing[j])
		}
	}
	return merged
}

// statusWrite is the last write of an object's status.
type statusWrite struct {
	// cause is what this node knew: its own entry and the roster.
	cause string
	at    time.Time
	pause time.Duration
}

// updateStatus writes a status; the next reconcile retries a failure. Writes for an
// unchanged cause back off, because an agent from before every node published replaces
// the whole status at once.
func (p *publisher) updateStatus(ctx context.Context, k api.Kind, typed runtime.Object, uid types.UID, cause string) {
	last, pause := p.written[uid], minRewritePause
	if last.cause == cause {
		if time.Since(last.at) < last.pause {
			return
		}
		pause = min(2*last.pause, maxRewritePause)
	}
	request, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	o, err := api.Encode(k, typed)
	if err == nil {
		_, err = p.a.o.Client.UpdateStatus(request, o)
	}
	if err == nil {
		p.written[uid] = statusWrite{cause, time.Now(), pause}
	} else if ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		p.a.log.Warn("write published address", "kind", k.Kind, "error", err.Error())
	}
}
