package network

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// meterEdges accepts the edges and counts them in the traffic set. Packets fill that
// set and Program never touches it, so revoking an edge need not read its counter
// first. These rules do not match a new edge while the set is full.
func (r *rules) meterEdges(c *nftables.Chain) {
	count := []expr.Any{&expr.Dynset{SrcRegKey: reg0, SetName: r.sets.traffic.Name, SetID: r.sets.traffic.ID, Operation: unix.NFT_DYNSET_OP_ADD}}
	r.rule(c, direction(original), matchEdge(r.sets.edges, offSource, offDestination, offPort), count, accept())
	r.rule(c, direction(reply), matchEdge(r.sets.edges, offDestination, offSource, offSourcePort), count, accept())

	r.rule(c, direction(original), matchAnyPort(r.sets.edges, offSource, offDestination), []expr.Any{transport(reg3, offPort)}, count, accept())
	r.rule(c, direction(reply), matchAnyPort(r.sets.edges, offDestination, offSource), []expr.Any{transport(reg3, offSourcePort)}, count, accept())
}

// CollectTraffic returns the traffic since the last call, including that of edges
// which have been removed since. The result is valid even with an error.
func (f *Fabric) CollectTraffic() (map[Edge]Count, error) {
	return f.rules.collectTraffic(maxTraffic)
}

// collectTraffic takes the number of counters at which the set is full.
func (r *rules) collectTraffic(capacity int) (map[Edge]Count, error) {
	r.collect.Lock()
	defer r.collect.Unlock()
	totals, err := r.readCounters(r.sets.traffic)
	if err != nil {
		return nil, err
	}
	added := map[Edge]Count{}
	var idle []Edge
	for e, total := range totals {
		if before := r.collected[e]; total == before {
			idle = append(idle, e)
		} else if total.Bytes < before.Bytes {
			added[e] = total // deleted by a transaction that reported an error
		} else {
			added[e] = Count{Packets: total.Packets - before.Packets, Bytes: total.Bytes - before.Bytes}
		}
		r.collected[e] = total
	}

	var full error
	if len(totals) >= capacity {
		full = ErrCountersFull
	}

	for edges := range slices.Chunk(idle, chunk) {
		if err := r.pruneTraffic(edges); err != nil {
			return added, errors.Join(full, fmt.Errorf("delete traffic counters: %w", err))
		}
	}
	return added, full
}

// ListInheritedTraffic returns the traffic from before the network was adopted, which
// CollectTraffic leaves out. An earlier process may have collected any part of it.
func (f *Fabric) ListInheritedTraffic() map[Edge]Count { return maps.Clone(f.inherited) }

// pruneTraffic deletes the counters of those edges that are no longer programmed.
func (r *rules) pruneTraffic(edges []Edge) error {
	var stale []nftables.SetElement
	if err := r.update(func() error {
		for _, e := range edges {
			key := edgeKey(e)
			if _, ok := r.content[r.sets.edges][key]; !ok {
				stale = append(stale, nftables.SetElement{Key: key[:keyLen]})
			}
		}
		return r.queueElements(r.sets.traffic, stale, nil)
	}); err != nil {
		return err
	}
	for _, element := range stale {
		e, _ := parseEdgeKey(element.Key)
		delete(r.collected, e)
	}
	return nil
}
