//go:build linux

package network

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"
)

var relayAddress = netip.AddrPortFrom(Gateway(), RelayPort).String()

func TestEgressIsRedirected(t *testing.T) {
	f := newFabric(t)
	a, b := pod(t, f, 2), pod(t, f, 3)
	b.echo(80)
	l, err := f.Listen(t.Context(), "tcp4", relayAddress)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := f.ProgramEgress([]Egress{
		{From: a.ip, To: netip.MustParsePrefix("0.0.0.0/0"), Proto: TCP},
		{From: b.ip, To: netip.MustParsePrefix("192.0.2.0/25"), Proto: TCP, Port: 443},
		{From: b.ip, To: netip.MustParsePrefix("192.0.2.0/32"), Proto: TCP, Port: 22},
	}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		from    *testPod
		to      string
		allowed bool
	}{
		{a, "203.0.113.9:1234", true}, {a, b.addr(80), false}, {a, "10.96.0.1:443", false}, {a, relayAddress, false},
		{b, "192.0.2.127:443", true}, {b, "192.0.2.128:443", false}, {b, "192.0.2.0:22", true}, {b, "192.0.2.1:22", false},
	} {
		client, err := c.from.dial("tcp4", c.to)
		if c.allowed && err != nil || !c.allowed && !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("%s to %s: %v, want allowed %v", c.from.ip, c.to, err, c.allowed)
		}
		if !c.allowed {
			continue
		}
		server, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.StreamDestination(server); got.String() != c.to {
			t.Errorf("original destination is %s (%v), want %s", got, err, c.to)
		}
		client.Close()
		server.Close()
	}
}

func TestOneSocketSendsToTwoExternalHosts(t *testing.T) {
	f := newFabric(t)
	p := pod(t, f, 2)
	l, err := f.ListenPacket(t.Context(), "udp4", relayAddress)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := f.ProgramEgress([]Egress{{From: p.ip, To: netip.MustParsePrefix("192.0.2.0/24"), Proto: UDP, Port: 123}}); err != nil {
		t.Fatal(err)
	}
	var client *net.UDPConn
	p.in(func() (err error) { client, err = net.ListenUDP("udp4", nil); return err })
	defer client.Close()
	_ = l.SetDeadline(time.Now().Add(time.Minute))
	for _, to := range []string{"192.0.2.1:123", "192.0.2.2:123"} {
		if _, err := client.WriteToUDPAddrPort([]byte("x"), netip.MustParseAddrPort(to)); err != nil {
			t.Fatal(err)
		}
		_, from, err := l.ReadFrom(make([]byte, 1))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.DatagramDestination(netip.MustParseAddrPort(from.String())); got.String() != to {
			t.Errorf("original destination is %s (%v), want %s", got, err, to)
		}
	}
}
