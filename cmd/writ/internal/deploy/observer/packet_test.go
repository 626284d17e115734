package observer

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func buildTuple(protocol uint8, source, destination string) tuple {
	return tuple{netip.MustParseAddrPort(source), netip.MustParseAddrPort(destination), protocol}
}

// encodeIP puts a header with the identification or flow label 7 before body.
func encodeIP(t tuple, protocol uint8, body []byte) []byte {
	header := []byte{0x60, 0, 0, 7, 0, 0, protocol, 64}
	if t.source.Addr().Is4() {
		header = []byte{0x45, 0, 0, 0, 0, 7, 0x40, 0, 64, protocol, 0, 0}
	}
	return slices.Concat(header, t.source.Addr().AsSlice(), t.destination.Addr().AsSlice(), body)
}

func encodePorts(t tuple) []byte {
	return binary.BigEndian.AppendUint32(nil, uint32(t.source.Port())<<16|uint32(t.destination.Port()))
}

// encodeTCP uses the sequence number 100 and acknowledges 200.
func encodeTCP(t tuple, flags byte) []byte {
	return encodeIP(t, protocolTCP, append(encodePorts(t), 0, 0, 0, 100, 0, 0, 0, 201, 0x50, flags, 0, 0, 0, 0, 0, 0))
}

func encodeUDP(t tuple) []byte {
	return encodeIP(t, protocolUDP, append(encodePorts(t), 0, 8, 0, 0))
}

func encodeICMP(t tuple, protocol, icmpType, code uint8) []byte {
	return encodeIP(t.reverse(), protocol, slices.Concat([]byte{icmpType, code, 0, 0, 0, 0, 0, 0}, encodeTCP(t, flagSYN)))
}

type packetCase struct {
	name string
	data []byte
	// want is zero for a packet that is ignored.
	want packet
}

func listPacketCases() []packetCase {
	v4 := buildTuple(protocolTCP, "10.0.0.1:40000", "10.0.0.2:80")
	v6 := buildTuple(protocolTCP, "[fd00::1]:40000", "[fd00::2]:80")
	udp := buildTuple(protocolUDP, "[fd00::1]:40000", "[fd00::2]:8125")
	fragment := encodeTCP(v4, flagSYN)
	fragment[7] = 1

	return []packetCase{
		{"SYN", encodeTCP(v4, flagSYN), packet{tuple: v4, kind: packetSYN, mark: 100}},
		{"SYN with ECN", encodeTCP(v6, flagSYN|0xc0), packet{tuple: v6, kind: packetSYN, mark: 100}},
		{"SYN-ACK", encodeTCP(v4, flagSYN|flagACK), packet{tuple: v4, kind: packetSYNACK, mark: 200}},
		{"reset", encodeTCP(v6, flagRST|flagACK), packet{tuple: v6, kind: packetReset, mark: 200}},
		{"datagram", encodeUDP(udp), packet{tuple: udp, kind: packetDatagram, mark: 7<<12 | 8}},
		{"ICMP", encodeICMP(v4, protocolICMP, 3, 3), packet{tuple: v4, kind: packetUnreachable}},
		{"ICMPv6", encodeICMP(v6, protocolICMPv6, 1, 4), packet{tuple: v6, kind: packetUnreachable}},
		{name: "fragmentation needed", data: encodeICMP(v4, protocolICMP, 3, 4)},
		{name: "ACK", data: encodeTCP(v4, flagACK)},
		{name: "later fragment", data: fragment},
		{name: "truncated", data: encodeTCP(v4, flagSYN)[:30]},
	}
}

func TestParsePacket(t *testing.T) {
	for _, c := range listPacketCases() {
		got, _ := parsePacket(c.data)
		if got.tuple != c.want.tuple || got.kind != c.want.kind || got.mark != c.want.mark {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func FuzzParsePacket(f *testing.F) {
	for _, c := range listPacketCases() {
		f.Add(c.data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		p, ok := parsePacket(data)
		if !ok {
			return
		}
		if !p.source.IsValid() || !p.destination.IsValid() || p.protocol != protocolTCP && p.protocol != protocolUDP {
			t.Fatalf("accepted %+v", p)
		}

		flows := newTracker()
		flows.trackPacket(p, false, epoch)
		flows.sweep(epoch.Add(settleTime))
		flows.sweep(epoch.Add(settleTime + refreshTime))
		if left := len(flows.flows) + len(flows.byLeg) + len(flows.byMark) + len(flows.bySource); left != 0 {
			t.Fatalf("%d entries outlive the flow of %+v", left, p)
		}
	})
}

// encodeAnswer answers the first name with a chain of the others, and then 192.0.2.10.
func encodeAnswer(t testing.TB, names ...string) []byte {
	t.Helper()
	name := dnsmessage.MustNewName(names[0])
	message := dnsmessage.Message{Response: true, Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypeA}}}
	for _, alias := range names[1:] {
		next := dnsmessage.MustNewName(alias)
		message.Answers = append(message.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: name}, Body: &dnsmessage.CNAMEResource{CNAME: next}})
		name = next
	}
	message.Answers = append(message.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: name}, Body: &dnsmessage.AResource{A: [4]byte{192, 0, 2, 10}}})

	data, err := message.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestParseResolution(t *testing.T) {
	for want, names := range map[string][]string{
		"example.com":       {"Example.COM.", "edge.cdn.example."},
		"db.vendor.example": {"db.shop.svc.cluster.local.", "db.vendor.example.", "edge.cdn.example."},
		"":                  {"$(reboot).example."},
	} {
		got, ok := parseResolution(encodeAnswer(t, names...))
		if ok != (want != "") || ok && (got.host != want || len(got.addresses) != 1) {
			t.Errorf("%q: got %v, %t, want %q", names, got, ok, want)
		}
	}
}

func FuzzParseResolution(f *testing.F) {
	f.Add(encodeAnswer(f, "db.shop.svc.cluster.local.", "db.vendor.example."))

	f.Fuzz(func(t *testing.T, data []byte) {
		r, ok := parseResolution(data)
		if ok && (r.host == "" || len(r.host) > 253 || len(r.addresses) > maxAnswerAddresses) {
			t.Fatalf("accepted %+v", r)
		}
	})
}
