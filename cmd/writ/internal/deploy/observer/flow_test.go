package observer

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func after(seconds int) time.Time { return epoch.Add(time.Duration(seconds) * time.Second) }

var outcomeNames = []string{"none", "answered", "silent", "rejected", "reset", "open", "active"}

func formatSightings(list []sighting) []string {
	var lines []string
	for _, s := range list {
		line := fmt.Sprintf("%s > %s > %s %s", s.source, s.destination, s.target, outcomeNames[s.outcome])
		for _, r := range s.resolutions {
			line += " " + r.host
		}
		lines = append(lines, line)
	}
	return lines
}

func checkLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestTracker(t *testing.T) {
	type step struct {
		packet
		isSent bool
	}
	receive := func(kind packetType, t tuple, mark uint32) step {
		return step{packet{tuple: t, kind: kind, mark: mark}, false}
	}
	send := func(kind packetType, t tuple, mark uint32) step {
		return step{packet{tuple: t, kind: kind, mark: mark}, true}
	}

	service := buildTuple(protocolTCP, "10.0.0.1:40000", "10.96.0.1:80")
	backend := buildTuple(protocolTCP, "10.0.0.1:40000", "10.0.0.2:8080")
	masqueraded := buildTuple(protocolTCP, "172.16.0.1:1234", "10.0.0.2:8080")
	query := buildTuple(protocolUDP, "10.0.0.1:40000", "10.96.0.10:53")
	forwardedQuery := buildTuple(protocolUDP, "10.0.0.1:40000", "10.0.0.3:53")
	otherQuery := buildTuple(protocolUDP, "10.0.0.9:40001", "10.96.0.10:53")
	answer := step{tuple: forwardedQuery.reverse(), kind: packetDatagram, payload: encodeAnswer(t, "example.com.")}

	const direct, translated = "10.0.0.1:40000 > 10.96.0.1:80 > 10.96.0.1:80 ", "10.0.0.1:40000 > 10.96.0.1:80 > 10.0.0.2:8080 "
	for _, c := range []struct {
		name  string
		steps []step
		want  []string
	}{
		{
			"both addresses translated, and the answer seen only before it is translated back",
			[]step{receive(packetSYN, service, 1), send(packetSYN, masqueraded, 1), receive(packetSYNACK, masqueraded.reverse(), 1)},
			[]string{translated + "answered"},
		},
		{
			"a bridge translates",
			[]step{receive(packetSYN, service, 1), receive(packetSYN, backend, 1), send(packetSYN, backend, 1)},
			[]string{translated + "silent"},
		},
		{"a retransmission", []step{receive(packetSYN, service, 1), receive(packetSYN, service, 1)}, []string{direct + "silent"}},
		{"rejected", []step{receive(packetSYN, service, 1), send(packetUnreachable, service, 0)}, []string{direct + "rejected"}},
		{"a closed port", []step{receive(packetSYN, service, 1), send(packetReset, service.reverse(), 1)}, []string{direct + "reset"}},
		{
			"a reset after the handshake",
			[]step{receive(packetSYN, service, 1), send(packetSYNACK, service.reverse(), 1), send(packetReset, service.reverse(), 1)},
			[]string{direct + "answered"},
		},
		{
			"a port is used again",
			[]step{receive(packetSYN, service, 1), send(packetSYNACK, service.reverse(), 1), receive(packetSYN, service, 2)},
			[]string{direct + "answered", direct + "silent"},
		},
		{
			"a DNS query",
			[]step{receive(packetDatagram, query, 5), send(packetDatagram, forwardedQuery, 5), answer},
			[]string{"10.0.0.1:40000 > 10.96.0.10:53 > 10.0.0.3:53 answered example.com"},
		},
		{"unsolicited DNS answers", []step{answer, answer}, nil},
		{
			"datagrams of two clients with one mark",
			[]step{receive(packetDatagram, query, 5), receive(packetDatagram, otherQuery, 5)},
			[]string{"10.0.0.1:40000 > 10.96.0.10:53 > 10.96.0.10:53 silent", "10.0.0.9:40001 > 10.96.0.10:53 > 10.96.0.10:53 silent"},
		},
		{
			"a reply to a request from before the start",
			[]step{receive(packetDatagram, buildTuple(protocolUDP, "10.0.0.2:123", "10.0.0.1:40000"), 5)},
			[]string{"10.0.0.1:40000 > 10.0.0.2:123 > 10.0.0.2:123 answered"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			flows := newTracker()
			for _, s := range c.steps {
				flows.trackPacket(s.packet, s.isSent, epoch)
			}

			checkLines(t, formatSightings(flows.sweep(after(1))))
			checkLines(t, formatSightings(flows.sweep(after(3))), c.want...)
		})
	}
}

func TestLastingUDPFlow(t *testing.T) {
	const prefix = "10.0.0.1:40000 > 10.0.0.2:8125 > 10.0.0.2:8125 "
	request := buildTuple(protocolUDP, "10.0.0.1:40000", "10.0.0.2:8125")
	flows := newTracker()

	for _, step := range []struct {
		packet         packet
		sent, reported int
		want           string
	}{
		{packet{tuple: request, kind: packetDatagram}, 0, 3, "silent"},
		{packet{tuple: request, kind: packetDatagram}, 10, 33, "active"},
		{packet{tuple: request.reverse(), kind: packetDatagram}, 40, 63, "open"},
		{packet{tuple: request, kind: packetUnreachable}, 64, 64, "rejected"},
	} {
		flows.trackPacket(step.packet, false, after(step.sent))
		checkLines(t, formatSightings(flows.sweep(after(step.reported))), prefix+step.want)
	}
}

func TestFloodLeavesSpaceForOthers(t *testing.T) {
	flows := newTracker()
	flood := buildTuple(protocolTCP, "10.0.0.1:1", "10.0.0.2:80")
	for i := range maxFlows {
		flood.source = netip.AddrPortFrom(flood.source.Addr(), uint16(i))
		flows.trackPacket(packet{tuple: flood, kind: packetSYN, mark: uint32(i)}, false, epoch)
	}
	flows.trackPacket(packet{tuple: buildTuple(protocolTCP, "10.0.0.9:1", "10.0.0.2:80"), kind: packetSYN}, false, epoch)

	if got, want := flows.takeDropped(), int64(maxFlows-maxFlowsPerSource); got != want {
		t.Errorf("dropped %d packets, want %d", got, want)
	}
	checkLines(t, formatSightings(flows.sweep(after(3))[maxFlowsPerSource:]), "10.0.0.9:1 > 10.0.0.2:80 > 10.0.0.2:80 silent")
}

// A Service picks a backend again for a retransmitted SYN, and when that of a UDP flow has ended.
func TestFlowMovesToAnotherBackend(t *testing.T) {
	for kind, protocol := range map[packetType]uint8{packetSYN: protocolTCP, packetDatagram: protocolUDP} {
		flows := newTracker()
		var sightings []sighting

		for i := range 2 * maxLegs {
			p := packet{tuple: buildTuple(protocol, "10.0.0.1:40000", "10.96.0.1:80"), kind: kind, mark: 1}
			if kind == packetDatagram {
				p.mark += uint32(i)
			}
			flows.trackPacket(p, false, after(i))

			p.destination = netip.MustParseAddrPort(fmt.Sprintf("10.0.1.%d:8080", i))
			flows.trackPacket(p, true, after(i))
			sightings = append(sightings, flows.sweep(after(i))...)
		}

		checkLines(t, formatSightings(append(sightings, flows.sweep(after(40))...)),
			"10.0.0.1:40000 > 10.96.0.1:80 > 10.0.1.3:8080 silent",
			"10.0.0.1:40000 > 10.96.0.1:80 > 10.0.1.7:8080 active")

		flows.sweep(after(80))
		if left := len(flows.byLeg) + len(flows.byMark); left > 0 {
			t.Errorf("protocol %d: %d index entries outlast the flow", protocol, left)
		}
	}
}
