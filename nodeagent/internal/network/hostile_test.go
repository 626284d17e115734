//go:build linux

package network

import (
	"encoding/binary"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// checksum is the Internet checksum (RFC 1071).
func checksum(b []byte) uint16 {
	var sum uint32
	for ; len(b) >= 2; b = b[2:] {
		sum += uint32(b[0])<<8 | uint32(b[1])
	}
	if len(b) == 1 {
		sum += uint32(b[0]) << 8
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// ipv4 builds a packet. Offset and more describe a fragment.
func ipv4(from, to netip.Addr, proto Protocol, id, fragment uint16, payload []byte) []byte {
	h := make([]byte, 20, 20+len(payload))
	h[0], h[8], h[9] = 0x45, 64, byte(proto)
	binary.BigEndian.PutUint16(h[2:], uint16(20+len(payload)))
	binary.BigEndian.PutUint16(h[4:], id)
	binary.BigEndian.PutUint16(h[6:], fragment)
	f, t := from.As4(), to.As4()
	copy(h[12:], f[:])
	copy(h[16:], t[:])
	binary.BigEndian.PutUint16(h[10:], checksum(h))
	return append(h, payload...)
}

// tcp builds a segment with a valid checksum.
func tcp(from, to netip.AddrPort, flags byte, seq, ack uint32) []byte {
	s := make([]byte, 20)
	binary.BigEndian.PutUint16(s, from.Port())
	binary.BigEndian.PutUint16(s[2:], to.Port())
	binary.BigEndian.PutUint32(s[4:], seq)
	binary.BigEndian.PutUint32(s[8:], ack)
	s[12], s[13] = 5<<4, flags
	binary.BigEndian.PutUint16(s[14:], 1024)
	f, t := from.Addr().As4(), to.Addr().As4()
	pseudo := append(append(f[:], t[:]...), 0, byte(TCP), 0, byte(len(s)))
	binary.BigEndian.PutUint16(s[16:], checksum(append(pseudo, s...)))
	return s
}

func udp(from, to uint16, payload []byte) []byte {
	s := make([]byte, 8, 8+len(payload))
	binary.BigEndian.PutUint16(s, from)
	binary.BigEndian.PutUint16(s[2:], to)
	binary.BigEndian.PutUint16(s[4:], uint16(8+len(payload)))
	return append(s, payload...) // checksum 0: none
}

// inject sends packets from inside the pod as they are.
func (p *testPod) inject(packets ...[]byte) {
	p.t.Helper()
	p.in(func() error {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
		if err != nil {
			return os.NewSyscallError("socket", err)
		}
		defer unix.Close(fd)
		for _, b := range packets {
			to := &unix.SockaddrInet4{Addr: [4]byte(b[16:20])}
			if err := unix.Sendto(fd, b, 0, to); err != nil {
				return os.NewSyscallError("sendto", err)
			}
		}
		return nil
	})
}

// A pod has no right to open a raw socket; the network does not rely on that.
func TestForgedPackets(t *testing.T) { forEachTopology(t, checkForgedPackets) }

func checkForgedPackets(t *testing.T, s *scene) {
	web, store, intruder := s.web, s.store, s.intruder
	const port = storePort
	at := netip.AddrPortFrom
	const syn, ack = 0x02, 0x10
	server, client, other := at(store.ip, port), at(web.ip, 4000), at(intruder.ip, 4000)
	big := make([]byte, 64)
	whole := udp(4000, port, big)
	const more = 0x2000
	for _, c := range []struct {
		name    string
		from    *testPod
		to      *testPod
		arrives bool
		packets [][]byte
	}{
		{"control: SYN of the declared", web, store, true, [][]byte{ipv4(web.ip, store.ip, TCP, 1, 0, tcp(client, server, syn, 1, 0))}},
		{"control: UDP of the declared", web, store, true, [][]byte{ipv4(web.ip, store.ip, UDP, 2, 0, whole)}},
		{"control: fragments of the declared", web, store, true, [][]byte{
			ipv4(web.ip, store.ip, UDP, 3, more, whole[:48]), ipv4(web.ip, store.ip, UDP, 3, 6, whole[48:])}},
		{"source of the declared", intruder, store, false, [][]byte{ipv4(web.ip, store.ip, TCP, 4, 0, tcp(client, server, syn, 1, 0))}},
		{"source of the declared, UDP", intruder, store, false, [][]byte{ipv4(web.ip, store.ip, UDP, 5, 0, whole)}},
		{"source of the gateway", intruder, store, false, [][]byte{ipv4(Gateway(), store.ip, TCP, 6, 0, tcp(at(Gateway(), 1), server, syn, 1, 0))}},
		{"source of nobody", intruder, store, false, [][]byte{ipv4(netip.MustParseAddr("192.0.2.1"), store.ip, UDP, 7, 0, whole)}},
		{"SYN of the undeclared", intruder, store, false, [][]byte{ipv4(intruder.ip, store.ip, TCP, 8, 0, tcp(other, server, syn, 1, 0))}},
		{"ACK in the middle", intruder, store, false, [][]byte{ipv4(intruder.ip, store.ip, TCP, 9, 0, tcp(other, server, ack, 9, 9))}},
		{"SYN-ACK first", intruder, store, false, [][]byte{ipv4(intruder.ip, store.ip, TCP, 10, 0, tcp(other, server, syn|ack, 1, 1))}},
		{"server's port as source", store, web, false, [][]byte{ipv4(store.ip, web.ip, TCP, 11, 0, tcp(server, at(web.ip, 4001), syn, 1, 0))}},
		{"second fragment alone", intruder, store, false, [][]byte{ipv4(intruder.ip, store.ip, UDP, 12, 6, whole[48:])}},
		{"fragments of the undeclared", intruder, store, false, [][]byte{
			ipv4(intruder.ip, store.ip, UDP, 13, more, whole[:48]), ipv4(intruder.ip, store.ip, UDP, 13, 6, whole[48:])}},
		{"overlapping fragments that change the port", web, store, false, [][]byte{
			ipv4(web.ip, store.ip, UDP, 21, more, whole[:48]), ipv4(web.ip, store.ip, UDP, 21, more, udp(4000, port+1, big)[:56]), ipv4(web.ip, store.ip, UDP, 21, 7, whole[56:])}},
		{"GRE", web, store, false, [][]byte{ipv4(web.ip, store.ip, 47, 14, 0, big)}},
		{"ESP", web, store, false, [][]byte{ipv4(web.ip, store.ip, 50, 15, 0, big)}},
		{"IP in IP", web, store, false, [][]byte{ipv4(web.ip, store.ip, 4, 16, 0, ipv4(web.ip, store.ip, UDP, 17, 0, whole))}},
		{"SCTP", web, store, false, [][]byte{ipv4(web.ip, store.ip, 132, 18, 0, big)}},
		{"ICMP echo", web, store, false, [][]byte{ipv4(web.ip, store.ip, ICMP, 19, 0, []byte{8, 0, 0xf7, 0xff, 0, 0, 0, 0})}},
		{"ICMP error about nothing", intruder, store, false, [][]byte{ipv4(intruder.ip, store.ip, ICMP, 20, 0,
			append([]byte{3, 4, 0, 0, 0, 0, 2, 0}, ipv4(store.ip, web.ip, TCP, 1, 0, tcp(server, client, ack, 1, 1))...))}},
	} {
		if got := s.countArrivals(c.to, func() { c.from.inject(c.packets...) }); (got > 0) != c.arrives {
			t.Errorf("%s: %d packets arrived", c.name, got)
		}
	}
}
