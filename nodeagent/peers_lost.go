package nodeagent

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

const (
	lossCheckPeriod = time.Second
	// lossDelay lets connections survive a short interruption of the network.
	lossDelay = 5 * time.Second
)

// resetLostConnections ends the connections to nodes that are gone, which would otherwise
// hang for a quarter of an hour, or for ever if they wait for an answer.
func (t *peerTable) resetLostConnections(ctx context.Context) {
	var since map[netip.Prefix]time.Time
	for ; ctx.Err() == nil; sleep.For(ctx, lossCheckPeriod) {
		var lost []netip.Prefix
		next := map[netip.Prefix]time.Time{}
		for _, peer := range t.findUnresponsive(ctx) {
			next[peer.Pods] = cmp.Or(since[peer.Pods], time.Now())
			if time.Since(next[peer.Pods]) >= lossDelay {
				lost = append(lost, peer.Pods)
			}
		}

		since = next
		t.setLost(ctx, lost)
	}
}

// findUnresponsive returns the silent or unready nodes that answer neither through the
// tunnel nor beside it. A node whose agent is down, or whose firewall drops one of the
// two probes, still has working connections.
func (t *peerTable) findUnresponsive(ctx context.Context) (found []network.Peer) {
	suspects := t.listSuspects()
	tunnels, err := t.a.fabric.ProbeTunnel(ctx, suspects)
	if err != nil { // the health check of the tunnel reports it
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, peerProbePeriod)
	defer cancel()
	for i, hasAnswered := range probePeers(ctx, t.a.o.Address, suspects) {
		// Nodes on loopback share one kernel, so its answer means nothing.
		if tunnels[i].Unanswered && (!hasAnswered || t.a.o.Address.IsLoopback()) {
			found = append(found, suspects[i])
		}
	}
	return found
}

func (t *peerTable) listSuspects() []network.Peer {
	if !t.hasPeers() {
		return nil
	}

	ranges := slices.Clone(t.listSilent())
	for _, n := range t.nodes.all() {
		if !affinity.IsReady(n) {
			ranges = append(ranges, readPeer(n).Pods)
		}
	}
	return slices.DeleteFunc(slices.Clone(t.current.Load().connected), func(p network.Peer) bool { return !slices.Contains(ranges, p.Pods) })
}

func (t *peerTable) setLost(ctx context.Context, lost []netip.Prefix) {
	before := t.listLost()
	if ctx.Err() != nil || slices.Equal(before, lost) {
		return
	}
	t.lost.Store(&lost)
	t.a.programs.poke()

	for _, pods := range lost {
		if slices.Contains(before, pods) {
			continue
		}

		t.a.log.Warn("a node is lost; resetting the connections with its pods", "podRange", pods)
		if err := t.a.fabric.ResetConnections(ctx, pods); err != nil {
			t.a.log.Warn("reset connections", "podRange", pods, "error", err.Error())
		}
	}
}

// listLost returns the pod ranges of the nodes whose connections are reset.
func (t *peerTable) listLost() []netip.Prefix {
	if lost := t.lost.Load(); lost != nil {
		return *lost
	}
	return nil
}
