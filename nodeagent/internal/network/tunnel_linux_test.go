package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
)

// testNode is a Fabric on a host that is a namespace of the test.
type testNode struct {
	*Fabric
	peer    Peer
	options Options
	machine *thread
	ns      *os.File
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

const underlayMTU = 1400

// newNodePair connects 192.0.2.1 with 10.64.0.0/24 and 192.0.2.2 with 10.64.1.0/24.
// Each host has a spare address, 10 higher.
func newNodePair(t testing.TB, first, second Options) (a, b *testNode) {
	testenv.RequirePods(t)
	a, b = &testNode{options: first}, &testNode{options: second}
	for _, n := range []*testNode{a, b} {
		var err error
		n.machine, err = startThread()
		must(t, err)
		must(t, n.machine.do(func() error { n.ns, err = os.Open(threadNamespace); return err }))
		t.Cleanup(func() { n.ns.Close(); n.machine.stop() })
	}
	attrs := netlink.LinkAttrs{Name: "lan", MTU: underlayMTU}
	must(t, a.machine.do(func() error {
		return netlink.LinkAdd(&netlink.Veth{LinkAttrs: attrs, PeerName: attrs.Name, PeerNamespace: netlink.NsFd(b.ns.Fd())})
	}))
	for i, n := range []*testNode{a, b} {
		n.options.Address = netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})
		must(t, n.machine.do(func() error {
			link := &netlink.Device{LinkAttrs: attrs}
			address := func(last int) *netlink.Addr {
				return &netlink.Addr{IPNet: &net.IPNet{IP: net.IPv4(192, 0, 2, byte(last)), Mask: net.CIDRMask(24, 32)}}
			}
			return errors.Join(netlink.AddrAdd(link, address(i+1)), netlink.AddrAdd(link, address(i+11)), netlink.LinkSetUp(link))
		}))
		n.open(t)
		t.Cleanup(func() { must(t, n.close(false)) })
		n.peer = Peer{Endpoint: n.TunnelEndpoint(), Pods: netip.MustParsePrefix(fmt.Sprintf("10.64.%d.0/24", i))}
	}
	must(t, a.SetPeers(a.peer.Pods, []Peer{b.peer}), b.SetPeers(b.peer.Pods, []Peer{a.peer}))
	return a, b
}

func (n *testNode) open(t testing.TB) {
	var err error
	n.Fabric, err = openOnHost(n.options, func() error { return unix.Setns(int(n.ns.Fd()), unix.CLONE_NEWNET) })
	must(t, err)
}

// forEachCarrier runs a test on two nodes, with a client that may reach an echo server.
func forEachCarrier(t *testing.T, test func(t *testing.T, a, b *testNode, client, server *testPod)) {
	for name, userSpace := range map[string]bool{"kernel": false, "user space": true} {
		t.Run(name, func(t *testing.T) {
			if err := unix.Access("/dev/net/tun", unix.W_OK); userSpace && err != nil {
				t.Skipf("this user cannot open /dev/net/tun: %v", err)
			}
			a, b := newNodePair(t, Options{userSpace: userSpace}, Options{userSpace: userSpace})
			client, server := pod(t, a.Fabric, 2), pod(t, b.Fabric, 258)
			server.echo(80)
			program(t, a.Fabric, grantEcho(client, server))
			program(t, b.Fabric, grantEcho(client, server))
			test(t, a, b, client, server)
		})
	}
}

const echoService = "10.96.0.20:8000"

func grantEcho(client, server *testPod) State {
	to := netip.MustParseAddrPort(echoService)
	return State{
		Edges:    []Edge{edge(client, server, TCP, 80), edge(client, server, UDP, 81)},
		Services: []Service{{IP: to.Addr(), Port: to.Port(), Proto: TCP, Endpoints: []netip.AddrPort{netip.AddrPortFrom(server.ip, 80)}}},
	}
}

// echoBytes sends size bytes and reads them back.
func echoBytes(c net.Conn, size int) error {
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	go func() { _, _ = c.Write(make([]byte, size)) }()
	_, err := io.CopyN(io.Discard, c, int64(size))
	return err
}

func TestTunnelIsEnforcedOnBothEnds(t *testing.T) {
	forEachCarrier(t, func(t *testing.T, a, b *testNode, client, server *testPod) {
		link, err := client.link.LinkByName(podLink)
		if err != nil || link.Attrs().MTU != underlayMTU-50 {
			t.Errorf("pod link: %+v, %v; want MTU %d", link, err, underlayMTU-50)
		}
		for _, revoking := range []*testNode{a, b} {
			c := client.works("tcp", echoService)
			must(t, echoBytes(c, 1<<20))
			program(t, revoking.Fabric, State{})
			if err := ask(c, 20*time.Second); !errors.Is(err, unix.ECONNRESET) && !errors.Is(err, unix.EPIPE) {
				t.Errorf("after %s alone revoked: got %v, want a reset", revoking.peer.Endpoint, err)
			}
			program(t, revoking.Fabric, grantEcho(client, server))
		}
	})
}

func TestConnectionWaitsForTheTargetsGrant(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	forEachCarrier(t, func(t *testing.T, a, b *testNode, _, server *testPod) {
		before, dialed := server.received(), make(chan error)
		go func() {
			c, err := a.Dial(t.Context(), "tcp", server.addr(80))
			if err == nil {
				err = errors.Join(ask(c, time.Minute), c.Close())
			}
			dialed <- err
		}()
		time.Sleep(100 * time.Millisecond)
		if server.received() != before {
			t.Error("another node reached a pod without an edge")
		}
		program(t, b.Fabric, State{Edges: []Edge{{From: a.peer.Address(), To: server.ip, Proto: TCP, Port: 80}}})
		must(t, <-dialed)
	})
}

// encapsulate builds a VXLAN datagram that carries UDP to port 81.
func encapsulate(to Peer, source, destination netip.Addr, payload byte) []byte {
	ip := slices.Concat([]byte{0x45, 0, 0, 29, 0, 0, 0, 0, 64, byte(UDP), 0, 0}, source.AsSlice(), destination.AsSlice())
	binary.BigEndian.PutUint16(ip[10:], checksum(ip))
	return slices.Concat([]byte{8, 0, 0, 0, 0, 0, tunnelVNI, 0}, to.hardware(), hardware(9, source), []byte{8, 0}, ip, []byte{1, 0, 0, 81, 0, 9, 0, 0, payload})
}

func TestTunnelAcceptsOnlyPeers(t *testing.T) {
	forEachCarrier(t, func(t *testing.T, a, b *testNode, client, server *testPod) {
		client.works("tcp", echoService)
		third := netip.MustParseAddr("10.64.2.2")
		program(t, b.Fabric, State{Edges: []Edge{edge(client, server, UDP, 81), {From: third, To: server.ip, Proto: UDP, Port: 81}}})
		var inbox *net.UDPConn
		server.in(func() (err error) { inbox, err = net.ListenUDP("udp4", &net.UDPAddr{Port: 81}); return err })
		defer inbox.Close()
		port := ":600"
		if a.options.userSpace {
			must(t, a.tunnel.close(false))
			port = fmt.Sprint(":", RootlessTunnelPort)
		}
		for i, c := range []struct {
			name, from    string
			inner         netip.Addr
			removed, want bool
		}{
			{"the peer", "192.0.2.1" + port, client.ip, false, true},
			{"another host", "192.0.2.11" + port, client.ip, false, false},
			{"a user of the peer", "192.0.2.1:40000", client.ip, false, false},
			{"the peer, as another node's pod", "192.0.2.1" + port, third, false, false},
			{"a removed peer", "192.0.2.1" + port, client.ip, true, false},
		} {
			if c.removed {
				must(t, b.SetPeers(b.peer.Pods, nil))
			}
			must(t, a.machine.do(func() error {
				socket, err := net.DialUDP("udp4", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(c.from)), net.UDPAddrFromAddrPort(b.peer.Endpoint))
				if err != nil {
					return err
				}
				_, err = socket.Write(encapsulate(b.peer, c.inner, server.ip, byte(i)))
				return errors.Join(err, socket.Close())
			}))
			wait := map[bool]time.Duration{true: 20 * time.Second, false: 100 * time.Millisecond}[c.want]
			must(t, inbox.SetDeadline(time.Now().Add(wait)))
			if _, from, err := inbox.ReadFromUDPAddrPort(make([]byte, 1)); (err == nil) != c.want || c.want && from.Addr() != c.inner {
				t.Errorf("%s: received from %v, %v; want delivery: %t", c.name, from, err, c.want)
			}
		}
	})
}

func FuzzAcceptsDatagram(f *testing.F) {
	peer := Peer{netip.MustParseAddrPort("192.0.2.1:8473"), netip.MustParsePrefix("10.64.0.0/24")}
	f.Add(encapsulate(peer, peer.Address(), peer.Address(), 0))
	f.Add([]byte{8})
	f.Fuzz(func(t *testing.T, datagram []byte) {
		if (endpointTable{{10, 64, 0}: peer.Endpoint}).acceptsDatagram(peer.Endpoint, datagram) && !peer.Pods.Contains(netip.AddrFrom4([4]byte(datagram[34:]))) {
			t.Error("accepted a foreign source address")
		}
	})
}

func TestPinnedNetworkIsAdopted(t *testing.T) {
	if os.Getenv(inUserNamespace) != "" {
		t.Skip("only root can pin a network")
	}
	pin := filepath.Join(t.TempDir(), "netns")
	a, b := newNodePair(t, Options{Pin: pin}, Options{})
	client, stranger, server := newPod(t, 2), newPod(t, 3), pod(t, b.Fabric, 258)
	must(t, a.Attach(t.Context(), client.describe()), a.Attach(t.Context(), stranger.describe()))
	server.echo(80)
	state := grantEcho(client, server)
	must(t, a.Program(state), b.Program(state))
	c := client.works("tcp", echoService)
	for _, step := range []func(){
		func() { must(t, a.Close()) },
		func() { a.open(t) },
		func() {
			must(t, a.Attach(t.Context(), client.describe()), a.SetPeers(a.peer.Pods, []Peer{b.peer}), a.Program(state))
		},
	} {
		step()
		must(t, ask(c, 20*time.Second))
		client.works("tcp", echoService)
		stranger.refused("tcp", server.addr(80), nil)
	}

	if got := a.ListInheritedTraffic(); got[edge(client, server, TCP, 80)].Packets == 0 {
		t.Errorf("the traffic before the adoption is lost: %v", got)
	}

	must(t, a.Program(State{}), a.Prune(func(uid string) bool { return uid == client.uid }))
	client.refused("tcp", server.addr(80), nil)
	if _, err := stranger.link.LinkByName(podLink); err == nil {
		t.Error("a pruned pod still has its link")
	}
	must(t, a.Detach(client.uid), a.Close())
	if _, err := os.Stat(pin); err == nil {
		t.Error("a network without pods stayed pinned")
	}
}

// BenchmarkTunnelThroughput alternates between two pairs of nodes: one with 10,000
// edges and one with no rules at all.
func BenchmarkTunnelThroughput(b *testing.B) {
	var connections [2]net.Conn
	for i := range connections {
		from, to := newNodePair(b, Options{}, Options{})
		client, server := newPod(b, 2), newPod(b, 258)
		must(b, from.Attach(b.Context(), client.describe()), to.Attach(b.Context(), server.describe()))
		server.echo(80)
		var state State
		for port := range uint16(10_000) {
			state.Edges = append(state.Edges, edge(client, server, TCP, port+1))
		}
		for _, n := range []*testNode{from, to} {
			must(b, n.Program(state))
			if i == 0 {
				must(b, n.rules.update(func() error {
					for _, name := range []string{"source", "service", "access", "agent", "hairpin", "balance"} {
						n.rules.w.conn.DelChain(&nftables.Chain{Table: n.rules.table, Name: name})
					}
					return nil
				}), vxlanCarrier{n.Fabric}.replaceFilter(func(*nftables.Conn, *nftables.Table) error { return nil }))
			}
		}
		connections[i] = client.works("tcp", server.addr(80))
	}
	const size = 16 << 20
	var took [2]time.Duration
	for b.Loop() {
		for i, c := range connections {
			start := time.Now()
			must(b, echoBytes(c, size))
			took[i] += time.Since(start)
		}
	}
	b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "x-without-rules")
	b.ReportMetric(float64(b.N)*size*2*8/1e9/took[1].Seconds(), "Gbit/s")
}
