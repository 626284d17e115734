package network

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Tunnel packets come from a privileged port, so that neither a node's users nor
// its pods' relayed datagrams can forge them.
const firstSourcePort, unprivilegedPort = 512, 1024

// vxlanCarrier is the kernel's VXLAN. The link is in the node's namespace and its
// socket in the host's, so the host gets no link or route, only a filter for
// TunnelPort in a table of its own.
type vxlanCarrier struct{ f *Fabric }

func openVXLAN(f *Fabric) (carrier, error) {
	c := vxlanCarrier{f}
	link, _ := f.route.LinkByName(tunnelLink)
	if old, ok := link.(*netlink.Vxlan); ok && old.SrcAddr.Equal(f.tunnel.endpoint.Addr().AsSlice()) {
		return c, f.route.LinkSetMTU(link, f.tunnel.mtu)
	}
	if err := f.removeLink(tunnelLink); err != nil {
		return nil, err
	}
	var namespace *os.File
	if err := f.thread.do(func() (err error) { namespace, err = os.Open(threadNamespace); return err }); err != nil {
		return nil, err
	}
	defer namespace.Close()
	// The link stays down until setPeers has loaded the filter. The kernel needs a
	// moment to remove the link of a killed agent.
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := f.host.do(func() error {
			return netlink.LinkAdd(&netlink.Vxlan{
				Name: tunnelLink, MTU: f.tunnel.mtu, Namespace: netlink.NsFd(namespace.Fd()),
				VxlanId: tunnelVNI, SrcAddr: f.tunnel.endpoint.Addr().AsSlice(), UDPCSum: true,
				Port: TunnelPort, PortLow: firstSourcePort, PortHigh: unprivilegedPort - 1,
			})
		})
		if err == nil {
			return c, nil
		}
		if !errors.Is(err, unix.EEXIST) || time.Since(start) > kernelTimeout {
			return nil, fmt.Errorf("create VXLAN link: %w", f.tunnel.describeBusyPort(err))
		}
	}
}

func (c vxlanCarrier) setPeers(peers []Peer) (netlink.Link, error) {
	addFilters := func(conn *nftables.Conn, table *nftables.Table) error {
		err := addTunnelFilter(conn, table, peers)
		if kind := c.f.tunnel.requiredKind; kind != "" {
			addLinkFilter(conn, table, kind)
		}
		return err
	}
	if err := c.replaceFilter(addFilters); err != nil {
		return nil, fmt.Errorf("filter UDP port %d: %w", TunnelPort, err)
	}
	route := c.f.route
	link, err := route.LinkByName(tunnelLink)
	if err != nil {
		return nil, err
	}
	entries, err := route.NeighList(link.Attrs().Index, unix.AF_BRIDGE)
	errs := []error{err}
	for _, e := range entries {
		if !slices.ContainsFunc(peers, func(p Peer) bool { return slices.Equal(p.hardware(), e.HardwareAddr) }) {
			errs = append(errs, route.NeighDel(&e))
		}
	}
	for _, p := range peers {
		errs = append(errs, route.NeighSet(&netlink.Neigh{
			LinkIndex: link.Attrs().Index, Family: unix.AF_BRIDGE, Flags: netlink.NTF_SELF, State: netlink.NUD_PERMANENT,
			HardwareAddr: p.hardware(), IP: p.Endpoint.Addr().AsSlice(),
		}))
	}
	return link, errors.Join(errs...)
}

// replaceFilter deletes the host's table and calls add, in one transaction.
func (c vxlanCarrier) replaceFilter(add func(*nftables.Conn, *nftables.Table) error) error {
	host, err := openChannel(c.f.host)
	if err != nil {
		return err
	}
	table := host.conn.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: "writ-tunnel"})
	host.conn.DelTable(table)
	if err = add(host.conn, table); err == nil {
		err = host.flush()
	}
	return errors.Join(err, host.close())
}

// addTunnelFilter drops tunnel packets unless the outer source address and the
// inner one's /24 are those of one peer.
func addTunnelFilter(conn *nftables.Conn, table *nftables.Table, peers []Peer) error {
	conn.AddTable(table)
	set := &nftables.Set{Table: table, Name: "peers", Concatenation: true, KeyType: nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeIPAddr)}
	err := conn.AddSet(set, nil)
	for part := range slices.Chunk(peers, chunk) {
		var list []nftables.SetElement
		for _, p := range part {
			list = append(list, nftables.SetElement{Key: append(p.Endpoint.Addr().AsSlice(), p.Pods.Addr().AsSlice()...)})
		}
		err = errors.Join(err, conn.SetAddElements(set, list))
	}
	chain := conn.AddChain(&nftables.Chain{
		Table: table, Name: "input", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityFilter,
	})
	const udpHeaderLen = 8
	port := binaryutil.BigEndian.PutUint16(TunnelPort)
	toTunnel := append(protocol(UDP), transport(reg0, offPort), equal(reg0, port))
	conn.AddRule(newRule(chain, toTunnel, []expr.Any{
		transport(reg0, offSourcePort), &expr.Cmp{Op: expr.CmpOpLt, Register: reg0, Data: binaryutil.BigEndian.PutUint16(unprivilegedPort)},
		// Behind a VLAN tag the source address would be at another offset.
		transport(reg0, udpHeaderLen+offEtherType), equal(reg0, binaryutil.BigEndian.PutUint16(unix.ETH_P_IP)),
		network(reg0, offSource),
		&expr.Payload{DestRegister: reg1, Base: expr.PayloadBaseTransportHeader, Offset: udpHeaderLen + offInnerSource, Len: 4},
		&expr.Bitwise{SourceRegister: reg1, DestRegister: reg1, Len: 4, Mask: net.CIDRMask(24, 32), Xor: make([]byte, 4)},
		&expr.Lookup{SourceRegister: reg0, SetName: set.Name, SetID: set.ID},
	}, accept()))
	conn.AddRule(newRule(chain, toTunnel, []expr.Any{&expr.Counter{}}, drop()))
	return err
}

func (c vxlanCarrier) close(keep bool) error {
	if keep {
		return nil
	}
	if err := c.f.removeLink(tunnelLink); err != nil {
		return err
	}
	return c.replaceFilter(func(*nftables.Conn, *nftables.Table) error { return nil })
}
