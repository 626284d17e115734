//go:build linux

package network

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

var vip = netip.MustParseAddr("10.96.0.10")

// TestAwaitAnswers: connections made just now are waited for until they end, older
// ones and those that the pod has made itself are not.
func TestAwaitAnswers(t *testing.T) {
	f := newFabric(t)
	web, store := pod(t, f, 1), pod(t, f, 2)
	store.echo(6379)
	program(t, f, State{Edges: []Edge{edge(web, store, TCP, 6379)}})
	c := web.works("tcp", store.addr(6379))
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := f.AwaitAnswers(short, store.ip, time.Hour); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with a new connection: %v", err)
	}
	if err := f.AwaitAnswers(t.Context(), store.ip, 0); err != nil {
		t.Errorf("with an old connection: %v", err)
	}
	if err := f.AwaitAnswers(t.Context(), web.ip, time.Hour); err != nil {
		t.Errorf("with a connection of its own: %v", err)
	}
	c.Close()
	if err := f.AwaitAnswers(t.Context(), store.ip, time.Hour); err != nil {
		t.Errorf("with a connection that has ended: %v", err)
	}
}

func TestTrafficOutlivesItsEdge(t *testing.T) {
	f := newFabric(t)
	web, store := pod(t, f, 1), pod(t, f, 2)
	store.echo(6379)
	e, want := edge(web, store, UDP, 6379), Count{Packets: 2, Bytes: 66}
	for range 2 {
		program(t, f, State{Edges: []Edge{e}})
		web.works("udp", store.addr(6379))
		if got, err := f.Counters(); got[e] != want {
			t.Errorf("counters: %v, %v; want %v", got, err, want)
		}
		program(t, f, State{})
		web.refused("udp", store.addr(6379), store)
		for _, want := range []Count{want, {}} {
			if got, err := f.CollectTraffic(); err != nil || got[e] != want {
				t.Errorf("collected %v, %v; want %v", got, err, want)
			}
		}
		if left, err := f.rules.readCounters(f.rules.sets.traffic); err != nil || len(left) > 0 {
			t.Errorf("left in the kernel: %v, %v", left, err)
		}
	}
}

func TestEdgeOnAllPorts(t *testing.T) {
	f := newFabric(t)
	web, store, other := pod(t, f, 1), pod(t, f, 2), pod(t, f, 3)
	store.echo(6379)
	web.echo(80)

	program(t, f, State{Edges: []Edge{edge(web, store, UDP, 0)}})
	web.works("udp", store.addr(6379))
	web.refused("tcp", store.addr(6379), store)
	other.refused("udp", store.addr(6379), store)
	store.refused("udp", web.addr(80), web)

	want := Count{Packets: 2, Bytes: 66}
	if got, err := f.CollectTraffic(); err != nil || got[edge(web, store, UDP, 6379)] != want {
		t.Errorf("collected %v, %v; want %v on the port that was used", got, err, want)
	}

	program(t, f, State{})
	web.refused("udp", store.addr(6379), store)
}

func TestServiceOnAllPorts(t *testing.T) {
	f := newFabric(t)
	web, old, next, other := pod(t, f, 1), pod(t, f, 2), pod(t, f, 3), pod(t, f, 4)
	old.echo(6379)
	next.echo(6379)
	next.echo(80)
	address := netip.AddrPortFrom(vip, 6379).String()
	leadTo := func(backend *testPod, port uint16) (s State) {
		for _, proto := range []Protocol{TCP, UDP} {
			s.Services = append(s.Services, Service{IP: vip, Proto: proto, Endpoints: []netip.AddrPort{netip.AddrPortFrom(backend.ip, 0)}})
			s.Edges = append(s.Edges, edge(web, backend, proto, port), edge(backend, backend, proto, 0))
		}
		return s
	}

	program(t, f, leadTo(old, 0))
	web.works("tcp", address)
	datagrams := web.works("udp", address)
	old.works("tcp", address)
	other.refused("tcp", address, old)
	if got, err := f.CollectTraffic(); err != nil || got[edge(web, old, TCP, 6379)].Packets == 0 {
		t.Errorf("collected %v, %v; want packets on the port that was used", got, err)
	}

	program(t, f, leadTo(next, 6379))
	if err := ask(datagrams, 5*time.Second); err != nil {
		t.Errorf("a UDP client does not follow the Service: %v", err)
	}
	stream := web.works("tcp", address)
	web.refused("tcp", netip.AddrPortFrom(vip, 80).String(), next)
	refusalTo(t, f, web, netip.AddrPortFrom(vip, 80).String(), TCP)

	program(t, f, leadTo(next, 80))
	if err := ask(stream, 5*time.Second); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("a revoked connection: %v", err)
	}
}

func TestFullTrafficSetIsReported(t *testing.T) {
	f := newFabric(t)
	web, store := pod(t, f, 1), pod(t, f, 2)
	store.echo(6379)
	e := edge(web, store, UDP, 6379)
	program(t, f, State{Edges: []Edge{e}})

	// Reading a set of the real size times out on a busy machine.
	const capacity = 2
	key := edgeKey(edge(store, web, TCP, 80))
	stale := []nftables.SetElement{{Key: key[:keyLen]}}
	if err := f.rules.update(func() error { return f.rules.queueElements(f.rules.sets.traffic, nil, stale) }); err != nil {
		t.Fatal(err)
	}

	web.works("udp", store.addr(6379))
	if got, err := f.rules.collectTraffic(capacity); !errors.Is(err, ErrCountersFull) || got[e].Packets == 0 {
		t.Errorf("with a full set: %v, %v", got[e], err)
	}

	web.works("udp", store.addr(6379))
	if got, err := f.rules.collectTraffic(capacity); err != nil || got[e].Packets == 0 {
		t.Errorf("after pruning: %v, %v", got[e], err)
	}
}

// The agent reaches pods, and its answers come back; nothing else of the host
// is in the namespace.
func TestDialFromNode(t *testing.T) {
	f := newFabric(t)
	web := pod(t, f, 1)
	web.echo(8080)
	for _, network := range []string{"tcp", "udp"} {
		c, err := f.Dial(t.Context(), network, web.addr(8080))
		if err != nil {
			t.Fatal(err)
		}
		if err := ask(c, 20*time.Second); err != nil {
			t.Errorf("%s: %v", network, err)
		}
		if from := c.LocalAddr().String(); netip.MustParseAddrPort(from).Addr() != Gateway() {
			t.Errorf("%s: source %s", network, from)
		}
		c.Close()
	}
	if _, err := f.Dial(t.Context(), "tcp", web.addr(8081)); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("closed port: %v", err)
	}
	for _, bad := range []string{"localhost:80", "[::1]:80", "10.64.0.1"} {
		if _, err := f.Dial(t.Context(), "tcp", bad); err == nil {
			t.Errorf("dialled %s", bad)
		}
	}
}
