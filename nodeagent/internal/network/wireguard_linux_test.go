package network

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/writ-dev/writ/internal/testenv"
)

// The test's hosts are connected by a veth, which stands in for WireGuard.
func TestTunnelStaysOnItsKindOfLink(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	a, b := newNodePair(t, Options{}, Options{})
	requireKind := func(kind string) {
		a.tunnel.requiredKind = kind
		must(t, a.SetPeers(a.peer.Pods, []Peer{b.peer}))
	}

	// countReceived returns how many frames a probe adds to the tunnel link of the other node.
	countReceived := func(from, to *testNode) uint64 {
		before, err := to.route.LinkByName(tunnelLink)
		must(t, err)
		_, err = from.ProbeTunnel(t.Context(), []Peer{to.peer})
		must(t, err)
		after, err := to.route.LinkByName(tunnelLink)
		must(t, err)
		return after.Attrs().Statistics.RxPackets - before.Attrs().Statistics.RxPackets
	}

	requireKind(wireGuardKind)
	if sent, accepted := countReceived(a, b), countReceived(b, a); sent != 0 || accepted != 0 {
		t.Errorf("on another kind of link, the node sent %d frames and accepted %d", sent, accepted)
	}
	if err := a.CheckEncrypted(b.peer); err == nil || !strings.Contains(err.Error(), "192.0.2.2 does not use WireGuard") {
		t.Errorf("got %v, want an error that names the peer", err)
	}

	requireKind("veth")
	if sent, accepted := countReceived(a, b), countReceived(b, a); sent == 0 || accepted == 0 {
		t.Errorf("on its kind of link, the node sent %d frames and accepted %d", sent, accepted)
	}
	must(t, a.CheckEncrypted(b.peer))
}

func TestPodMTUFollowsPointToPointAddress(t *testing.T) {
	a, _ := newNodePair(t, Options{}, Options{})
	single := netip.MustParseAddr("10.8.0.1")
	withPeer := netip.MustParseAddr("10.8.0.2")
	peer := &net.IPNet{IP: net.IPv4(10, 8, 0, 3), Mask: net.CIDRMask(32, 32)}

	must(t, a.machine.do(func() error {
		link := &netlink.Veth{Name: "wg0", MTU: 1280, PeerName: "other"}
		return errors.Join(
			netlink.LinkAdd(link),
			netlink.AddrAdd(link, &netlink.Addr{IPNet: host(single)}),
			netlink.AddrAdd(link, &netlink.Addr{IPNet: host(withPeer), Peer: peer}),
		)
	}))

	for _, address := range []netip.Addr{single, withPeer} {
		tunnel := tunnel{endpoint: netip.AddrPortFrom(address, TunnelPort)}
		if err := a.machine.do(tunnel.fitHostLink); err != nil || tunnel.mtu != 1230 {
			t.Errorf("%s: got MTU %d, %v; want 1230", address, tunnel.mtu, err)
		}
	}
}
