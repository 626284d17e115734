package nodeagent

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/writ-dev/writ/nodeagent/internal/network"
)

const (
	// peerProbePeriod is how often each node is probed, and how long it has to answer.
	// Large clusters add peerProbeCost for each node.
	peerProbePeriod = 500 * time.Millisecond
	peerProbeCost   = 10 * time.Millisecond
	// A node is silent from minMisses probes in a row. After maxMisses the cluster has
	// had time to judge it: if it still has ready pods, a firewall drops the probe.
	minMisses, maxMisses = 4, 240
)

// missCounts has the unanswered probes of each node that has ever answered one. A
// node behind a firewall has no entry.
type missCounts map[network.Peer]int

// record takes one round of probes and returns the pod ranges of silent nodes.
func (m missCounts) record(peers []network.Peer, answered []bool) (next missCounts, silent []netip.Prefix) {
	next = missCounts{}
	for i, peer := range peers {
		if misses, known := m[peer]; answered[i] {
			next[peer] = 0
		} else if known && misses < maxMisses {
			if next[peer] = misses + 1; next[peer] >= minMisses {
				silent = append(silent, peer.Pods)
			}
		}
	}
	return next, silent
}

// probePeer reports whether a node's kernel answers. Nothing listens on the TCP port
// of the tunnel's number, so the answer is a refusal, with or without an agent.
func probePeer(ctx context.Context, from netip.Addr, peer network.Peer) bool {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from.AsSlice()}}
	c, err := dialer.DialContext(ctx, "tcp4", peer.Endpoint.String())
	if err == nil {
		c.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}

func probePeers(ctx context.Context, from netip.Addr, peers []network.Peer) (answered []bool) {
	answered = make([]bool, len(peers))
	var probes sync.WaitGroup
	for i, peer := range peers {
		probes.Go(func() { answered[i] = probePeer(ctx, from, peer) })
	}
	probes.Wait()
	return answered
}

// watchLiveness finds the nodes that have lost power or their link, long before the
// cluster does.
func (t *peerTable) watchLiveness(ctx context.Context) error {
	var resetting sync.WaitGroup
	defer resetting.Wait()
	resetting.Go(func() { t.resetLostConnections(ctx) })

	var misses missCounts
	for ctx.Err() == nil {
		var peers []network.Peer
		if current := t.current.Load(); current != nil && !t.a.o.Address.IsLoopback() {
			peers = current.connected
		}
		round, cancel := context.WithTimeout(ctx, peerProbePeriod+time.Duration(len(peers))*peerProbeCost)
		answered := probePeers(round, t.a.o.Address, peers)
		var silent []netip.Prefix
		if misses, silent = misses.record(peers, answered); ctx.Err() == nil && !slices.Equal(silent, t.listSilent()) {
			t.a.log.Warn("the set of nodes that do not answer has changed; Services avoid their pods", "podRanges", silent)
			t.silent.Store(&silent)
			t.a.programs.poke()
		}
		<-round.Done()
		cancel()
	}
	return ctx.Err()
}

// listSilent returns the pod ranges of the nodes that have stopped answering.
func (t *peerTable) listSilent() []netip.Prefix {
	if silent := t.silent.Load(); silent != nil {
		return *silent
	}
	return nil
}

// dropSilent removes the endpoints on silent nodes from each Service that has others.
func dropSilent(services []network.Service, silent []netip.Prefix) {
	if len(silent) == 0 {
		return
	}
	for i, s := range services {
		others := slices.DeleteFunc(slices.Clone(s.Endpoints), func(e netip.AddrPort) bool {
			return slices.ContainsFunc(silent, func(pods netip.Prefix) bool { return pods.Contains(e.Addr()) })
		})
		if len(others) > 0 {
			services[i].Endpoints = others
		}
	}
}
