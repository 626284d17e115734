package observer

import (
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/writ-dev/writ/internal/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testLink is two new network namespaces, with the addresses .1 and .2, and a capture in
// the first. The test's thread stays in the first, and ends with the test.
type testLink struct {
	*testing.T
	capture   *capture
	near, far netns.NsHandle
}

func newTestLink(t *testing.T) *testLink {
	testenv.RequireRoot(t)
	runtime.LockOSThread()
	l := &testLink{T: t}

	for _, namespace := range []*netns.NsHandle{&l.far, &l.near} {
		var err error
		if *namespace, err = netns.New(); err != nil {
			testenv.SkipOrFail(t, "cannot create a network namespace: "+err.Error(), "run the test with CAP_SYS_ADMIN")
		}
		t.Cleanup(func() { namespace.Close() })
	}
	must(t, netlink.LinkAdd(&netlink.Veth{Name: "eth0", PeerName: "eth0", PeerNamespace: netlink.NsFd(l.far)}))

	for i, namespace := range []netns.NsHandle{l.far, l.near} {
		must(t, netns.Set(namespace))
		link, err := netlink.LinkByName("eth0")
		must(t, err)
		for _, format := range []string{"10.0.0.%d/24", "fd00::%d/64"} {
			address, err := netlink.ParseAddr(fmt.Sprintf(format, 2-i))
			must(t, err)
			address.Flags = 0x02 // no duplicate address detection
			must(t, netlink.AddrAdd(link, address))
		}
		must(t, netlink.LinkSetUp(link))

		// Package net probes the loopback interface for IPv6.
		must(t, netlink.LinkSetUp(&netlink.Device{Name: "lo"}))
	}

	var err error
	l.capture, err = openCapture()
	must(t, err)
	t.Cleanup(l.capture.close)
	return l
}

// listenFar listens on TCP port 80 and UDP port 8125.
func (l *testLink) listenFar() {
	must(l.T, netns.Set(l.far))
	listener, err := net.Listen("tcp", ":80")
	must(l.T, err)
	l.Cleanup(func() { listener.Close() })

	sink, err := net.ListenPacket("udp", ":8125")
	must(l.T, err)
	l.Cleanup(func() { sink.Close() })

	must(l.T, netns.Set(l.near))
}

func (l *testLink) dial(network string, host netip.Addr, port uint16) net.Conn {
	conn, err := net.Dial(network, netip.AddrPortFrom(host, port).String())
	must(l.T, err)
	l.Cleanup(func() { conn.Close() })
	return conn
}

// readAll returns what was captured so far. A datagram to a closed port marks the end.
func (l *testLink) readAll(host netip.Addr) []packet {
	_, err := l.dial("udp", host, 9).Write([]byte("end"))
	must(l.T, err)

	var packets []packet
	isEnd := func(p packet) bool { return p.kind == packetUnreachable }
	for deadline := time.Now().Add(time.Minute); !slices.ContainsFunc(packets, isEnd); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			l.Fatalf("no ICMP error among %d packets", len(packets))
		}

		l.capture.readPackets(packetsPerRead, func(data []byte, _ bool, _ time.Time) {
			p, ok := parsePacket(data)
			if !ok || len(p.payload) > 0 {
				l.Errorf("the filter passed %x", data)
			}
			packets = append(packets, p)
		})
	}
	return packets
}

func TestCapture(t *testing.T) {
	for _, host := range []netip.Addr{netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("fd00::2")} {
		t.Run("outcomes at "+host.String(), func(t *testing.T) {
			l := newTestLink(t)
			l.listenFar()
			_, err := l.dial("tcp", host, 80).Write([]byte("payload"))
			must(t, err)
			if _, err := net.Dial("tcp", netip.AddrPortFrom(host, 81).String()); err == nil {
				t.Fatal("connected to a closed port")
			}

			flows := newTracker()
			for _, p := range l.readAll(host) {
				flows.trackPacket(p, false, epoch)
			}

			var got []string
			for _, s := range flows.sweep(after(3)) {
				got = append(got, fmt.Sprint(s.destination.Port(), " ", outcomeNames[s.outcome]))
			}
			checkLines(t, got, "80 answered", "81 reset", "9 rejected")
		})

		t.Run("bulk UDP to "+host.String(), func(t *testing.T) {
			l := newTestLink(t)
			l.listenFar()
			l.dial("tcp", host, 80) // resolves the neighbor
			conn := l.dial("udp", host, 8125)

			bulk := newMuter()
			for i := range maxMuted * muteThreshold {
				flow := buildTuple(protocolUDP, conn.LocalAddr().String(), conn.RemoteAddr().String())
				flow.destination = netip.AddrPortFrom(host, uint16(8125+i%maxMuted))
				bulk.countDatagram(flow, epoch)
			}
			muted, _ := bulk.takeChange()
			must(t, l.capture.setFilter(muted))

			const sent = 40 * sampleRate
			for range sent {
				_, err := conn.Write([]byte("payload"))
				must(t, err)
			}

			// About 40 are expected, with a standard deviation of 6.
			if got := len(l.readAll(host)); got < 5 || got > 200 {
				t.Errorf("captured %d of %d datagrams, want one in %d", got, sent, sampleRate)
			}
		})
	}
}

func TestFullRingCountsDrops(t *testing.T) {
	host := netip.MustParseAddr("10.0.0.2")
	l := newTestLink(t)
	l.listenFar()
	l.dial("tcp", host, 80)

	conn := l.dial("udp", host, 8125)
	for range blockSize * blockCount / 64 {
		_, err := conn.Write(nil)
		must(t, err)
	}

	dropped, err := l.capture.takeDropped()
	if dropped == 0 || err != nil {
		t.Errorf("got %d dropped packets and error %v, want some and none", dropped, err)
	}
}
