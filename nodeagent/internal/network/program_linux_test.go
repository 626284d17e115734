package network

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

// expectNoRefusal connects to a closed port without pause while the rules change,
// so that some packets are halfway through them when a transaction commits.
//
// The rules tolerate one transaction during a packet's passage, so each change waits
// until the connection attempt that overlapped the previous change has ended.
func expectNoRefusal(t *testing.T, f *Fabric, client *testPod, address string, change func(round int) error) {
	t.Helper()
	must(t, change(0))

	// The deadline keeps the test short on a busy machine, where each change waits for the scheduler.
	deadline := time.Now().Add(3 * time.Second)

	attemptEnded := make(chan struct{})
	changed := make(chan error, 1)
	go func() {
		var err error
		for round := 1; round < 3000 && err == nil && time.Now().Before(deadline); round++ {
			<-attemptEnded
			err = change(round)
		}
		changed <- err
	}()

	client.in(func() error {
		for len(changed) == 0 {
			if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("connect to the closed port %s: got %v, want a reset", address, err)
				break
			}

			select {
			case attemptEnded <- struct{}{}:
			default:
			}
		}
		close(attemptEnded)

		return <-changed
	})

	refusals, err := f.Refusals()
	must(t, err)
	if len(refusals) > 0 {
		t.Errorf("the rules refused what every program allowed: %+v", refusals)
	}
}

func TestResizingAServiceRefusesNothing(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	f := newFabric(t)
	client, server := pod(t, f, 2), pod(t, f, 3)
	edges := []Edge{edge(client, server, TCP, 1), edge(client, server, TCP, 2), edge(client, server, TCP, 3)}
	ports := [][]uint16{{1, 2}, {1, 2, 3}, {2, 3}, {3}}

	expectNoRefusal(t, f, client, netip.AddrPortFrom(vip, 80).String(), func(round int) error {
		service := Service{IP: vip, Port: 80, Proto: TCP}
		for _, port := range ports[round%len(ports)] {
			service.Endpoints = append(service.Endpoints, netip.AddrPortFrom(server.ip, port))
		}

		return f.Program(State{Edges: edges, Services: []Service{service}})
	})
}

func TestDeclaringAnObservedEdgeRefusesNothing(t *testing.T) {
	f := newFabric(t)
	client, server := pod(t, f, 2), pod(t, f, 3)
	edges := []Edge{edge(client, server, TCP, 80)}
	states := []State{{Observed: edges}, {Edges: edges}}

	expectNoRefusal(t, f, client, server.addr(80), func(round int) error {
		return f.Program(states[round%len(states)])
	})
}

func TestNarrowingAnEgressRangeRefusesNothing(t *testing.T) {
	f := newFabric(t)
	client := pod(t, f, 2)
	ranges := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("192.0.2.1/32")}

	expectNoRefusal(t, f, client, "192.0.2.1:80", func(round int) error {
		return f.ProgramEgress([]Egress{{From: client.ip, To: ranges[round%len(ranges)], Proto: TCP, Port: 80}})
	})
}
