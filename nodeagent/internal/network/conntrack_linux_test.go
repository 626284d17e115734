package network

import (
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"

	"github.com/writ-dev/writ/internal/testenv"
)

func TestFlowsThatGoWithAnAddress(t *testing.T) {
	const client, service, endpoint = "10.64.0.3", "10.96.0.20", "10.64.0.4"
	for _, c := range []struct {
		gone  string
		state uint8
		want  bool
	}{
		{endpoint, nl.TCP_CONNTRACK_ESTABLISHED, true},
		{endpoint, nl.TCP_CONNTRACK_TIME_WAIT, false},
		{client, nl.TCP_CONNTRACK_TIME_WAIT, true},
		{"10.64.0.5", nl.TCP_CONNTRACK_ESTABLISHED, false},
	} {
		flow := &netlink.ConntrackFlow{
			Forward:   netlink.IPTuple{SrcIP: net.ParseIP(client), DstIP: net.ParseIP(service)},
			Reverse:   netlink.IPTuple{SrcIP: net.ParseIP(endpoint), DstIP: net.ParseIP(client)},
			ProtoInfo: &netlink.ProtoInfoTCP{State: c.state},
		}
		if got := isLeftBehind(flow, netip.MustParseAddr(c.gone)); got != c.want {
			t.Errorf("address %s, TCP state %d: got %t, want %t", c.gone, c.state, got, c.want)
		}
	}
}

// A client reuses its source ports while the flows to a former endpoint are deleted.
func TestForgettingAnEndpointResetsNoConnection(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	f := newFabric(t)
	client, servers := pod(t, f, 1), []*testPod{pod(t, f, 2), pod(t, f, 3)}
	client.in(func() error { return writeSysctl("ipv4/ip_local_port_range", "40000 40499") })
	var edges []Edge
	for _, s := range servers {
		var l net.Listener
		s.in(func() (err error) { l, err = net.Listen("tcp", ":8080"); return err })
		t.Cleanup(func() { l.Close() })
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				_, _ = io.CopyN(c, c, 1) // the client sees any error
				c.Close()
			}
		}()
		edges = append(edges, edge(client, s, TCP, 8080))
	}
	for round := range 20 {
		current, former := servers[round%2], servers[1-round%2]
		program(t, f, State{Edges: edges, Services: []Service{{IP: vip, Proto: TCP, Port: 80, Endpoints: []netip.AddrPort{netip.AddrPortFrom(current.ip, 8080)}}}})
		forgotten := make(chan error, 1)
		go func() { forgotten <- f.tracks.forget(former.ip) }()
		var open []net.Conn
		for range 200 {
			c, err := client.dial("tcp", "10.96.0.10:80")
			if err != nil {
				t.Fatal(err)
			}
			open = append(open, c)
		}
		<-forgotten
		// Without its flow, a connection would be translated again, to the other server.
		program(t, f, State{Edges: edges, Services: []Service{{IP: vip, Proto: TCP, Port: 80, Endpoints: []netip.AddrPort{netip.AddrPortFrom(former.ip, 8080)}}}})
		for _, c := range open {
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			_, _ = c.Write([]byte("x"))
			if answer, err := io.ReadAll(c); string(answer) != "x" {
				t.Fatalf("round %d: got %q, %v", round, answer, err)
			}
			c.Close()
		}
	}
}
