package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const (
	tunnelLink = "tunnel"
	tunnelVNI  = 1
	// tunnelOverhead is the outer IPv4, UDP and VXLAN headers and the inner Ethernet header.
	tunnelOverhead = 50
	defaultMTU     = 1500
	// The VXLAN header (RFC 7348), and offsets of the inner frame in a UDP payload.
	vxlanHeaderLen = 8
	offEtherType   = vxlanHeaderLen + 12
	offInnerSource = vxlanHeaderLen + 14 + offSource
)

// carrier moves the tunnel link's frames over the host's network. It accepts a
// frame only from the peer that owns its source address.
type carrier interface {
	// setPeers replaces the peers and returns the link, if there is one yet.
	setPeers(peers []Peer) (netlink.Link, error)
	// close leaves what is in the kernel there if keep is set.
	close(keep bool) error
}

// tunnel is a Fabric's connection to other nodes.
type tunnel struct {
	endpoint netip.AddrPort
	mtu      int
	// requiredKind is the only kind of link that the kernel's tunnel may use, or empty.
	requiredKind string

	mu      sync.Mutex // guards what follows
	carrier carrier
}

// openTunnel uses the kernel's VXLAN where it may, and otherwise a UDP socket.
func (f *Fabric) openTunnel(o Options) error {
	t := &f.tunnel
	t.mtu = defaultMTU
	if !o.Address.Is4() {
		return nil
	}
	t.endpoint = netip.AddrPortFrom(o.Address, 0)
	var err error
	if !o.Address.IsLoopback() {
		t.endpoint = netip.AddrPortFrom(o.Address, TunnelPort)
		if err = f.host.do(t.fitHostLink); err != nil {
			return err
		}
	}
	if o.MTU != 0 {
		t.mtu = o.MTU
	}
	if !o.Address.IsLoopback() && !o.userSpace {
		if t.carrier, err = openVXLAN(f); !errors.Is(err, unix.EPERM) {
			return err
		}
	}
	if !o.Address.IsLoopback() {
		t.endpoint = netip.AddrPortFrom(o.Address, RootlessTunnelPort)
		t.requiredKind = "" // only root can filter the host's packets
	}
	t.carrier, err = openUDPCarrier(f)
	return err
}

// fitHostLink adapts the tunnel to the interface that has its address.
func (t *tunnel) fitHostLink() error {
	link, err := findHostLink(t.endpoint.Addr())
	if err != nil {
		return err
	}

	t.mtu = min(link.Attrs().MTU, 65535) - tunnelOverhead
	if link.Type() == wireGuardKind {
		t.requiredKind = wireGuardKind
	}
	return nil
}

func findHostLink(address netip.Addr) (netlink.Link, error) {
	addresses, err := netlink.AddrList(nil, unix.AF_INET)
	for _, a := range addresses {
		if a.IP.Equal(address.AsSlice()) {
			return netlink.LinkByIndex(a.LinkIndex)
		}
	}
	return nil, errors.Join(err, fmt.Errorf("no interface of this machine has the address %s; choose one of its own with --address", address))
}

// TunnelEndpoint is where other nodes send this node's pod traffic. It is zero
// without an IPv4 Options.Address.
func (f *Fabric) TunnelEndpoint() netip.AddrPort { return f.tunnel.endpoint }

// SetPeers routes the other nodes' pods through the tunnel, and accepts their
// traffic for this node's /24. Source addresses are kept, and both nodes apply
// their rules. Calling it again repairs the filter in the host's network.
func (f *Fabric) SetPeers(pods netip.Prefix, peers []Peer) error {
	t := &f.tunnel
	for _, p := range peers {
		if err := p.CheckReachable(t.endpoint); err != nil {
			return fmt.Errorf("connect to %s: %w", p.Pods, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.carrier == nil {
		return nil
	}
	link, err := t.carrier.setPeers(peers)
	if err == nil && link != nil {
		err = f.routePeers(link, Peer{Pods: pods}, peers)
	}
	if err != nil {
		return fmt.Errorf("connect to other nodes: %w", err)
	}
	return nil
}

func (f *Fabric) routePeers(link netlink.Link, self Peer, peers []Peer) error {
	index := link.Attrs().Index
	if !slices.Equal(link.Attrs().HardwareAddr, self.hardware()) {
		if err := f.route.LinkSetHardwareAddr(link, self.hardware()); err != nil {
			return err
		}
	}
	routes, err := f.route.RouteList(link, unix.AF_INET)
	errs := []error{err, f.route.AddrReplace(link, &netlink.Addr{IPNet: host(self.Address())}), f.route.LinkSetUp(link)}
	for _, route := range routes {
		if !slices.ContainsFunc(peers, func(p Peer) bool { return route.Gw.Equal(p.Address().AsSlice()) }) {
			errs = append(errs, f.route.RouteDel(&route))
			_ = f.route.NeighDel(&netlink.Neigh{LinkIndex: index, IP: route.Gw}) // unused without its route
		}
	}
	for _, p := range peers {
		errs = append(errs,
			f.route.NeighSet(&netlink.Neigh{LinkIndex: index, State: netlink.NUD_PERMANENT, IP: p.Address().AsSlice(), HardwareAddr: p.hardware()}),
			f.route.RouteReplace(&netlink.Route{
				LinkIndex: index, Dst: &net.IPNet{IP: p.Pods.Addr().AsSlice(), Mask: net.CIDRMask(24, 32)},
				Gw: p.Address().AsSlice(), Src: self.Address().AsSlice(), Flags: int(netlink.FLAG_ONLINK),
			}))
	}
	return errors.Join(append(errs, f.rules.update(func() error {
		return f.rules.replaceElements(f.rules.sets.tunnel, elements{linkKey(index, self.Pods.Addr()): {}})
	}))...)
}

// hardware is the MAC address of the node's tunnel link.
func (p Peer) hardware() net.HardwareAddr { return hardware(2, p.Pods.Addr()) }

func (t *tunnel) close(keep bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.carrier == nil {
		return nil
	}
	defer func() { t.carrier = nil }()
	return t.carrier.close(keep)
}

func (t *tunnel) describeBusyPort(err error) error {
	if errors.Is(err, unix.EADDRINUSE) || errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("UDP port %d is in use, probably by another agent or the pods that it left running; run one agent per machine, always with the same --dir", t.endpoint.Port())
	}
	return err
}
