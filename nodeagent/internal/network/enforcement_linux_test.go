package network

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
)

const (
	storePort    = 6379
	storeService = "10.96.0.10:80"
)

// scene has web and intruder on the near node, and store and spare on the far one,
// which may be the same. All echo on storePort. At first only web may use store.
type scene struct {
	t                           *testing.T
	near, far                   *testNode
	web, intruder, store, spare *testPod
	// control is an allowed flow from web to store.
	control net.Conn
}

// forEachTopology runs a case on one node and across two, with an allowed control
// before and after it.
func forEachTopology(t *testing.T, check func(*testing.T, *scene)) {
	for subnet, name := range []string{"one node", "two nodes"} {
		t.Run(name, func(t *testing.T) {
			a, b := newNodePair(t, Options{}, Options{})
			s := &scene{t: t, near: a, far: []*testNode{a, b}[subnet]}
			s.web, s.intruder = s.addPod(s.near, 2), s.addPod(s.near, 3)
			s.store, s.spare = s.addPod(s.far, 4), s.addPod(s.far, 5)
			s.program(grantService(s.web, s.store))
			s.control = s.web.works("udp", storeService)
			check(t, s)
			s.program(grantService(s.web, s.store))
			s.web.works("tcp", storeService)
			s.web.works("udp", s.store.addr(storePort))
		})
	}
}

func (s *scene) addPod(n *testNode, last int) *testPod {
	p := newPod(s.t, int(n.peer.Pods.Addr().As4()[2])<<8+last)
	must(s.t, n.Attach(s.t.Context(), p.describe()))
	p.echo(storePort)
	return p
}

func (s *scene) program(state State) { must(s.t, s.far.Program(state), s.near.Program(state)) }

// grantService lets a client use storeService, with the given endpoints.
func grantService(client *testPod, endpoints ...*testPod) (state State) {
	for _, proto := range []Protocol{TCP, UDP} {
		service := Service{IP: vip, Proto: proto, Port: 80}
		for _, e := range endpoints {
			state.Edges = append(state.Edges, edge(client, e, proto, storePort))
			service.Endpoints = append(service.Endpoints, netip.AddrPortFrom(e.ip, storePort))
		}
		state.Services = append(state.Services, service)
	}
	return state
}

// countArrivals counts the packets that send causes on the link of web or store. It
// waits for them with a round trip of the control, which adds one packet to each.
func (s *scene) countArrivals(at *testPod, send func()) uint64 {
	before := at.received()
	send()
	time.Sleep(10 * time.Millisecond)
	must(s.t, ask(s.control, 20*time.Second))
	return at.received() - before - 1
}

// expectRefused checks TCP and UDP.
func expectRefused(from *testPod, address string, server *testPod) {
	from.t.Helper()
	from.refused("tcp", address, server)
	from.refused("udp", address, server)
}

// expectEnded checks that flows fail and deliver nothing to the server.
func expectEnded(server *testPod, flows ...net.Conn) {
	server.t.Helper()
	before := server.received()
	for _, c := range flows {
		if err := ask(c, 300*time.Millisecond); err == nil || server.received() != before {
			server.t.Errorf("%s flow: %v, and %d packets arrived", c.LocalAddr().Network(), err, server.received()-before)
		}
	}
}

func TestEnforcement(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	if os.Getenv(inUserNamespace) == "" {
		t.Skip("runs once, in the user namespace: root has the same rules")
	}
	for name, check := range enforcementCases {
		t.Run(name, func(t *testing.T) { forEachTopology(t, check) })
	}
}

var enforcementCases = map[string]func(*testing.T, *scene){
	"undeclared pod address is refused": func(t *testing.T, s *scene) {
		expectRefused(s.intruder, s.store.addr(storePort), s.store)
		if r := refusalTo(t, s.near.Fabric, s.intruder, s.store.addr(storePort), TCP); r.Packets != 1 {
			t.Errorf("one attempt was counted %d times", r.Packets)
		}
	},
	"undeclared Service address is refused": func(t *testing.T, s *scene) {
		expectRefused(s.intruder, storeService, s.store)
		refusalTo(t, s.near.Fabric, s.intruder, storeService, UDP)
	},
	"undeclared port is refused": func(_ *testing.T, s *scene) {
		s.store.echo(storePort + 1)
		expectRefused(s.web, s.store.addr(storePort+1), s.store)
	},
	"server cannot call its client": func(_ *testing.T, s *scene) {
		expectRefused(s.store, s.web.addr(storePort), s.web)
	},
	"access is not transitive": func(_ *testing.T, s *scene) {
		s.program(State{Edges: slices.Concat(grantService(s.web, s.store).Edges, grantService(s.store, s.spare).Edges)})
		expectRefused(s.web, s.spare.addr(storePort), s.spare)
		s.store.works("tcp", s.spare.addr(storePort))
	},
	"pod reaches itself through its Service": func(_ *testing.T, s *scene) {
		s.program(grantService(s.store, s.store))
		expectRefused(s.web, storeService, s.store)
		s.store.works("tcp", storeService)
		s.store.works("udp", storeService)
	},
	"flows follow the endpoints": func(t *testing.T, s *scene) {
		for _, move := range [][2]*testPod{{s.store, s.spare}, {s.spare, s.store}} {
			s.program(grantService(s.web, move[1]))
			must(t, ask(s.control, 20*time.Second))
			s.web.works("tcp", storeService)
			expectRefused(s.web, move[0].addr(storePort), move[0])
		}
		s.program(grantService(s.web))
		s.web.refused("tcp", storeService, s.store)
	},
	"draining endpoint keeps only its connections": func(t *testing.T, s *scene) {
		live := s.web.works("tcp", storeService)
		s.program(State{Edges: grantService(s.web, s.store, s.spare).Edges, Services: grantService(s.web, s.spare).Services})
		if s.web.works("tcp", storeService); s.spare.received() == 0 {
			t.Error("a new connection went to the endpoint that had left")
		}
		must(t, ask(live, 20*time.Second))
	},
	"reused server address inherits no flow": func(t *testing.T, s *scene) {
		if err := s.far.Attach(t.Context(), PodNet{UID: "other", IP: s.store.ip, NetNS: s.spare.ns}); err == nil {
			t.Error("an address was given away twice")
		}
		must(t, s.far.Detach(s.store.uid), s.far.Program(State{})) // the other node lags
		if err := s.far.Detach(s.store.uid); !errors.Is(err, ErrNotAttached) {
			t.Errorf("detached twice: %v", err)
		}
		s.store = s.addPod(s.far, 4)
		expectEnded(s.store, s.control)
	},
	"reused client address inherits no access": func(t *testing.T, s *scene) {
		must(t, s.near.Detach(s.web.uid), s.near.Program(State{})) // the other node lags
		s.web = s.addPod(s.near, 2)
		expectRefused(s.web, s.store.addr(storePort), s.store)
	},
	"cloned MAC and IP address attract nothing": func(t *testing.T, s *scene) {
		link, err := s.spare.link.LinkByName(podLink)
		must(t, err, s.spare.link.LinkSetHardwareAddr(link, hardware(1, s.store.ip)), s.spare.link.AddrAdd(link, &netlink.Addr{IPNet: host(s.store.ip)}))
		s.spare.in(func() error { return announceAddress(link.Attrs().Index, s.store.ip) })
		if s.web.works("tcp", s.store.addr(storePort)); s.spare.received() != 0 {
			t.Errorf("the clone received %d packets", s.spare.received())
		}
	},
	"revocation ends idle flows for good": func(_ *testing.T, s *scene) {
		stream := s.web.works("tcp", storeService)
		s.program(State{})
		expectEnded(s.store, stream, s.control)
		s.program(grantService(s.web, s.store))
		expectEnded(s.store, stream)
	},
	"revocation resets a busy connection": func(t *testing.T, s *scene) {
		ended := keepAsking(t.Context(), s.web.works("tcp", storeService))
		must(t, s.near.Program(State{}), s.far.Program(State{}))
		if err := <-ended; !errors.Is(err, unix.ECONNRESET) && !errors.Is(err, unix.EPIPE) {
			t.Errorf("got %v, want a reset", err)
		}
	},
	"revoked source port cannot be reused": func(_ *testing.T, s *scene) {
		c := s.web.works("udp", s.store.addr(storePort))
		s.program(State{})
		c.Close()
		s.web.in(func() (err error) {
			c, err = (&net.Dialer{LocalAddr: c.LocalAddr()}).Dial("udp", s.store.addr(storePort))
			return err
		})
		defer c.Close()
		expectEnded(s.store, c)
	},
	"bulk change interrupts nothing": func(t *testing.T, s *scene) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		ended := keepAsking(ctx, s.web.works("tcp", storeService))
		for round := range uint16(3) {
			state := grantService(s.web, s.store)
			for port := range uint16(10_000) {
				state.Edges = append(state.Edges, edge(s.intruder, s.spare, TCP, 1+round*10_000+port))
			}
			s.program(state)
		}
		stop()
		must(t, <-ended)
		if counts, err := s.far.Counters(); len(counts) != 10_002 {
			t.Errorf("got %d edges, %v; want 10002", len(counts), err)
		}
	},
	"ICMP errors about allowed flows arrive": func(t *testing.T, s *scene) {
		const closed = storePort + 1
		state := grantService(s.web, s.store)
		state.Edges = append(state.Edges, edge(s.web, s.store, UDP, closed))
		s.program(state)
		c, err := s.web.dial("udp", s.store.addr(closed))
		must(t, err)
		defer c.Close()
		if err := ask(c, 20*time.Second); !errors.Is(err, unix.ECONNREFUSED) {
			t.Errorf("a closed UDP port: %v", err)
		}
		sent := ipv4(s.web.ip, s.store.ip, UDP, 1, 0x4000, udp(uint16(c.LocalAddr().(*net.UDPAddr).Port), closed, nil))
		message := append([]byte{3, 4, 0, 0, 0, 0, 0x02, 0x40}, sent...)
		binary.BigEndian.PutUint16(message[2:], checksum(message))
		s.store.inject(ipv4(s.store.ip, s.web.ip, ICMP, 2, 0, message))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, unix.EMSGSIZE) {
			t.Errorf("a path MTU message: %v", err)
		}
	},
	"IPv6 is closed": func(t *testing.T, s *scene) {
		for _, p := range []*testPod{s.web, s.store} {
			link, err := p.link.LinkByName(podLink)
			must(t, err)
			if addresses, err := p.link.AddrList(link, unix.AF_INET6); err != nil || len(addresses) > 0 {
				t.Errorf("IPv6 addresses: %v, %v", addresses, err)
			}
			if p.link.AddrAdd(link, &netlink.Addr{IPNet: netlink.NewIPNet(net.ParseIP("fd00::2"))}) == nil {
				t.Error("the pod's link accepts an IPv6 address")
			}
		}
	},
	"node offers only DNS": func(t *testing.T, s *scene) {
		gateway := &testPod{t: t, th: s.near.thread, ip: Gateway()}
		gateway.echo(53)
		gateway.echo(10250)
		s.web.works("tcp", gateway.addr(53))
		expectRefused(s.web, gateway.addr(10250), nil)
		refusalTo(t, s.near.Fabric, s.web, gateway.addr(10250), TCP)
	},
	"other resolvers and host ports are refused": func(_ *testing.T, s *scene) {
		machine := &testPod{t: s.t, th: s.far.machine, ip: s.far.options.Address}
		for _, port := range []uint16{53, 443, 853, 10250} {
			machine.echo(port)
			s.store.echo(port)
			s.web.refused("tcp", machine.addr(port), nil)
			s.web.refused("tcp", s.store.addr(port), s.store)
		}
		s.web.refused("udp", machine.addr(53), nil)
		s.web.refused("udp", s.store.addr(53), s.store)
	},
	"flushing the host firewall opens nothing to pods": func(t *testing.T, s *scene) {
		for _, n := range []*testNode{s.near, s.far} {
			firewall, err := openChannel(n.machine)
			must(t, err)
			firewall.conn.FlushRuleset()
			must(t, firewall.flush(), firewall.close())
		}
		expectRefused(s.intruder, s.store.addr(storePort), s.store)
	},
}

// keepAsking uses a connection until it fails or ctx ends. A request without an
// answer is followed by the next.
func keepAsking(ctx context.Context, c net.Conn) <-chan error {
	ended := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		defer close(ended)
		for ctx.Err() == nil {
			if err := ask(c, 100*time.Millisecond); err != nil && !os.IsTimeout(err) {
				ended <- err
				return
			}
		}
	}()
	return ended
}

// announceAddress sends a gratuitous ARP reply on a link of the calling thread's namespace.
func announceAddress(link int, ip netip.Addr) error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	claim := slices.Concat(hardware(1, ip), ip.AsSlice())
	return unix.Sendto(fd, slices.Concat([]byte{0, 1, 8, 0, 6, 4, 0, 2}, claim, claim), 0, &unix.SockaddrLinklayer{
		Protocol: binary.NativeEndian.Uint16([]byte{8, 6}), Ifindex: link, Halen: 6, Addr: [8]byte{255, 255, 255, 255, 255, 255},
	})
}
