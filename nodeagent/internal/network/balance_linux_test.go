package network

import (
	"maps"
	"net/netip"
	"testing"
)

func TestEveryEndpointGetsTraffic(t *testing.T) {
	f := newFabric(t)
	client, server := pod(t, f, 2), pod(t, f, 3)
	state := State{Services: []Service{{IP: netip.MustParseAddr("10.96.0.20"), Port: 8000, Proto: TCP}}}
	for port := uint16(1); port <= 100; port++ {
		state.Edges = append(state.Edges, edge(client, server, TCP, port))
		state.Services[0].Endpoints = append(state.Services[0].Endpoints, netip.AddrPortFrom(server.ip, port))
	}
	program(t, f, state)
	// The chance of missing an endpoint is 100 * 0.99^3000, below 1e-11.
	for range 3000 {
		_, _ = client.dial("tcp", echoService) // nothing listens
	}
	counts, err := f.Counters()
	must(t, err)
	for _, e := range state.Edges {
		if counts[e].Packets == 0 {
			t.Errorf("endpoint %d got no traffic", e.Port)
		}
	}
}

func TestLargeProgramsFitTheDefaultSocket(t *testing.T) {
	f := newFabric(t)
	const defaultBuffer = 212992 // net.core.wmem_max and rmem_max
	must(t, f.rules.w.socket.SetWriteBuffer(defaultBuffer), f.rules.w.socket.SetReadBuffer(defaultBuffer))
	f.rules.w.budget = 2 * defaultBuffer * 3 / 4
	// Load, replace every value, and remove.
	for round, services := range []int{200, 200, 0} {
		var state State
		for size := 1; size <= services; size++ {
			s := Service{IP: netip.MustParseAddr("10.96.0.20"), Port: uint16(size), Proto: TCP}
			for i := range size {
				s.Endpoints = append(s.Endpoints, netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 64, byte(round), byte(i)}), 80))
			}
			state.Services = append(state.Services, s)
		}
		program(t, f, state)
		want, _, err := encodeServices(state.Services)
		rules, listErr := f.rules.w.listRules(f.rules.balance)
		must(t, err, listErr, f.rules.readContent())
		if got := f.rules.content[f.rules.sets.services]; !maps.Equal(got, want) || len(rules) != 2*services {
			t.Errorf("round %d: the kernel has %d endpoints and %d rules, want %d and %d", round, len(got), len(rules), len(want), 2*services)
		}
	}
}
