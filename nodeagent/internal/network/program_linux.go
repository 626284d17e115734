package network

import (
	"encoding/binary"
	"fmt"
	"net/netip"
)

// keyLen is the length of an edge's key: four registers.
const keyLen = 16

// program makes the kernel hold s, and returns which endpoints left which
// Service. It uses one transaction if the socket allows. Otherwise the order
// keeps what both programs allow working throughout.
func (r *rules) program(s State) (gone map[backend]bool, err error) {
	edges, err := encodeEdges(s.Edges)
	if err != nil {
		return nil, err
	}
	observed, err := encodeEdges(s.Observed)
	if err != nil {
		return nil, err
	}
	endpoints, sizes, err := encodeServices(s.Services)
	if err != nil {
		return nil, err
	}
	err = r.update(func() error {
		gone = findDeparted(r.content[r.sets.services], endpoints)
		for _, step := range []func() error{
			func() error { return r.putElements(r.sets.edges, edges) },
			func() error { return r.putElements(r.sets.observable, observed) },
			func() error { return r.putElements(r.sets.services, endpoints) },
			func() error { return r.setBalancingRules(sizes) },
			func() error { return r.pruneElements(r.sets.services, endpoints) },
			func() error { return r.pruneElements(r.sets.edges, edges) },
			func() error { return r.pruneElements(r.sets.observable, observed) },
		} {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	})
	return gone, err
}

func encodeEdges(list []Edge) (elements, error) {
	set := make(elements, len(list))
	for _, e := range list {
		if !e.From.Is4() || !e.To.Is4() {
			return nil, fmt.Errorf("edge %s to %s is not IPv4", e.From, e.To)
		}
		set[edgeKey(e)] = elementValue{}
	}
	return set, nil
}

// programSources lets each attached pod send from its address on its link.
func (f *Fabric) programSources() error {
	r := f.rules
	err := r.update(func() error {
		sources, hairpins := elements{}, elements{}
		f.mu.Lock()
		for _, a := range f.pods {
			if a.index != 0 {
				sources[linkKey(a.index, a.ip)] = elementValue{}
				hairpins[edgeKey(Edge{From: a.ip, To: a.ip})] = elementValue{}
			}
		}
		f.mu.Unlock()
		if err := r.replaceElements(r.sets.pods, sources); err != nil {
			return err
		}
		return r.replaceElements(r.sets.hairpin, hairpins)
	})
	if err != nil {
		return fmt.Errorf("program the source addresses of pods: %w", err)
	}
	return nil
}

// linkKey is iif . address.
func linkKey(index int, ip netip.Addr) (k elementKey) {
	binary.NativeEndian.PutUint32(k[:], uint32(index))
	copy(k[4:], ip.AsSlice())
	return k
}

// edgeKey is saddr . daddr . proto . port, each padded to four bytes.
func edgeKey(e Edge) (k elementKey) {
	from, to := e.From.As4(), e.To.As4()
	copy(k[:], from[:])
	copy(k[4:], to[:])
	k[8] = byte(e.Proto)
	binary.BigEndian.PutUint16(k[12:], e.Port)
	return k
}

func parseEdgeKey(k []byte) (Edge, bool) {
	if len(k) < keyLen {
		return Edge{}, false
	}
	return Edge{
		From: netip.AddrFrom4([4]byte(k[0:4])), To: netip.AddrFrom4([4]byte(k[4:8])),
		Proto: Protocol(k[8]), Port: binary.BigEndian.Uint16(k[12:]),
	}, true
}
