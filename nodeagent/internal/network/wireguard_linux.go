package network

import (
	"fmt"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
)

const wireGuardKind = "wireguard"

// NFT_META_IIFKIND and NFT_META_OIFKIND, which hold a link's kind in linkKindLen bytes.
const (
	metaInputKind  expr.MetaKey = 26
	metaOutputKind expr.MetaKey = 27
	linkKindLen                 = 16
)

// addLinkFilter drops tunnel packets on links of any other kind. Without it they would take
// the default route, unencrypted, whenever WireGuard has no route to a peer. It matches the
// kind because a restarted interface has a new index.
func addLinkFilter(conn *nftables.Conn, table *nftables.Table, kind string) {
	padded := make([]byte, linkKindLen)
	copy(padded, kind)
	toTunnel := slices.Concat(protocol(UDP), []expr.Any{transport(reg0, offPort), equal(reg0, binaryutil.BigEndian.PutUint16(TunnelPort))})

	addChain := func(name string, hook *nftables.ChainHook, key expr.MetaKey) {
		chain := conn.AddChain(&nftables.Chain{
			Table: table, Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityFilter,
		})

		// A physical link has no kind, and would not match a negated comparison.
		conn.AddRule(newRule(chain, toTunnel, []expr.Any{&expr.Meta{Key: key, Register: reg0}, equal(reg0, padded)}, accept()))
		conn.AddRule(newRule(chain, toTunnel, []expr.Any{&expr.Counter{}}, drop()))
	}
	addChain("input-link", nftables.ChainHookInput, metaInputKind)
	addChain("output-link", nftables.ChainHookOutput, metaOutputKind)
}

// CheckEncrypted returns an error if this node's address is on a WireGuard interface and the
// route to a peer is not. The tunnel then carries nothing to that peer.
func (f *Fabric) CheckEncrypted(p Peer) error {
	if f.tunnel.requiredKind == "" {
		return nil
	}

	var link netlink.Link
	err := f.host.do(func() error {
		routes, err := netlink.RouteGet(p.Endpoint.Addr().AsSlice())
		if err == nil && len(routes) > 0 {
			link, err = netlink.LinkByIndex(routes[0].LinkIndex)
		}
		return err
	})
	if err == nil && link != nil && link.Type() == f.tunnel.requiredKind {
		return nil
	}

	return fmt.Errorf("%s is a WireGuard address, but its route to %s does not use WireGuard; bring the interface up, and give each agent its WireGuard address as --address (see docs/wireguard.md)",
		f.tunnel.endpoint.Addr(), p.Endpoint.Addr())
}
