package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/api"
)

// addEgressRules redirects new connections that match the egress set to the
// relay. There is one hash lookup per prefix length, because an interval set
// cannot hold overlapping ranges. Only a connection's first packet pays for it.
func (r *rules) addEgressRules(nat *nftables.Chain) error {
	c := r.w.conn.AddChain(&nftables.Chain{Table: r.table, Name: "egress"})
	r.w.conn.FlushChain(c)

	// The second pass finds a range that moved to an earlier lookup during the first.
	r.rule(nat, jump(c))
	r.rule(nat, jump(c))

	gateway := Gateway().As4()
	redirect := append(setMark(egressMark),
		&expr.Immediate{Register: reg0, Data: gateway[:]},
		&expr.Immediate{Register: reg1, Data: binaryutil.BigEndian.PutUint16(RelayPort)},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: reg0, RegProtoMin: reg1, Specified: true},
	)
	anyPort := &expr.Immediate{Register: reg3, Data: make([]byte, 4)}
	for bits := 32; bits >= 0; bits-- {
		if err := r.w.reserve(ruleSize); err != nil {
			return err
		}
		for _, port := range []expr.Any{transport(reg3, offPort), anyPort} {
			r.rule(c, maskDestination(reg1, bits), []expr.Any{
				network(reg0, offSource), &expr.Meta{Key: expr.MetaKeyL4PROTO, Register: reg2}, port,
				&expr.Immediate{Register: reg4, Data: binaryutil.NativeEndian.PutUint32(uint32(bits))},
				&expr.Lookup{SourceRegister: reg0, SetName: r.sets.egress.Name},
			}, redirect)
		}
		if bits == 32 {
			r.rule(c, jump(r.reserved))
		}
	}
	return nil
}

// SetNetworks replaces api.DefaultNetworks as the ranges that an Egress never covers.
func (f *Fabric) SetNetworks(n api.Networks) error {
	r := f.rules
	return r.update(func() error {
		r.w.conn.FlushChain(r.reserved)
		// Accepting here only ends translation; the access chain still decides.
		for _, reserved := range n.ListReserved() {
			r.rule(r.reserved, maskDestination(reg0, reserved.Prefix.Bits()), []expr.Any{equal(reg0, reserved.Prefix.Addr().AsSlice())}, accept())
		}
		return nil
	})
}

func maskDestination(reg uint32, bits int) []expr.Any {
	return []expr.Any{
		network(reg, offDestination),
		&expr.Bitwise{SourceRegister: reg, DestRegister: reg, Len: 4, Mask: net.CIDRMask(bits, 32), Xor: make([]byte, 4)},
	}
}

func egressKey(e Egress) elementKey {
	key := edgeKey(Edge{From: e.From, To: e.To.Masked().Addr(), Proto: e.Proto, Port: e.Port})
	binary.NativeEndian.PutUint32(key[keyLen:], uint32(e.To.Bits()))
	return key
}

// ProgramEgress replaces the set of connections that are redirected to
// RelayPort. It does not affect connections that exist.
func (f *Fabric) ProgramEgress(list []Egress) error {
	want := make(elements, len(list))
	for _, e := range list {
		if !e.From.Is4() || !e.To.IsValid() || !e.To.Addr().Is4() {
			return fmt.Errorf("program egress: %s to %s is not IPv4", e.From, e.To)
		}
		want[egressKey(e)] = elementValue{}
	}
	if err := f.rules.update(func() error { return f.rules.replaceElements(f.rules.sets.egress, want) }); err != nil {
		return fmt.Errorf("program egress: %w", err)
	}
	return nil
}

// StreamDestination returns the address that a pod dialed, for a TCP connection
// accepted on RelayPort.
func (f *Fabric) StreamDestination(c net.Conn) (netip.AddrPort, error) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return netip.AddrPort{}, fmt.Errorf("read original destination: %T is not a TCP connection", c)
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return netip.AddrPort{}, err
	}
	// The option is a sockaddr_in; IPv6Mreq only serves as a buffer of that size.
	var option *unix.IPv6Mreq
	controlErr := raw.Control(func(fd uintptr) {
		option, err = unix.GetsockoptIPv6Mreq(int(fd), unix.SOL_IP, unix.SO_ORIGINAL_DST)
	})
	if err := errors.Join(controlErr, err); err != nil {
		return netip.AddrPort{}, fmt.Errorf("read original destination: %w", err)
	}
	b := option.Multiaddr
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[4:8])), binary.BigEndian.Uint16(b[2:4])), nil
}

// DatagramDestination returns the address that a pod sent to, for a UDP flow
// that arrives on RelayPort from an address. The kernel gives each flow its own
// source port, and keeps it for at least 30 seconds after the last packet.
func (f *Fabric) DatagramDestination(from netip.AddrPort) (netip.AddrPort, error) {
	f.tracks.mu.Lock()
	defer f.tracks.mu.Unlock()
	flows, err := f.tracks.handle.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET)
	for _, flow := range flows { // an interrupted dump may still hold the flow
		if flow.Mark == egressMark && Protocol(flow.Forward.Protocol) == UDP &&
			flow.Reverse.DstPort == from.Port() && flow.Reverse.DstIP.Equal(from.Addr().AsSlice()) {
			to, _ := netip.AddrFromSlice(flow.Forward.DstIP)
			return netip.AddrPortFrom(to.Unmap(), flow.Forward.DstPort), nil
		}
	}
	return netip.AddrPort{}, errors.Join(fmt.Errorf("no tracked flow from %s", from), err)
}
