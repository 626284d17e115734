package nodeagent

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// publishAddress is where a node publishes ports.
type publishAddress struct {
	// listen is the host that the ports are opened on.
	listen string
	// external is the IP address at which clients reach them. It is empty if that is
	// the node's own address.
	external string
}

// hostNetwork is what the choice of a publishAddress depends on.
type hostNetwork struct {
	addresses []netip.Addr
	// defaultSource is the source address of the default route, or zero.
	defaultSource netip.Addr
}

// CheckPublishAddress returns an error if this machine cannot use an address for
// [Options.Publish]. It can use one of its own, 0.0.0.0, and a public address that a NAT
// forwards to it.
func CheckPublishAddress(address netip.Addr) error {
	return hostNetwork{addresses: listHostAddresses()}.checkPublishAddress(address)
}

func (h hostNetwork) checkPublishAddress(address netip.Addr) error {
	isOwn := address.IsLoopback() || address.IsGlobalUnicast() && slices.Contains(h.addresses, address)
	if isOwn || address.IsUnspecified() || isPublic(address) {
		return nil
	}
	return fmt.Errorf("%s is neither an address of this machine nor a public one; choose one from 'ip address', or 0.0.0.0 for all", address)
}

// findPublishAddress resolves Options.Publish on this machine.
func findPublishAddress(o Options) publishAddress {
	if o.Publish == o.Address.String() {
		return publishAddress{listen: o.Publish}
	}

	host := hostNetwork{addresses: listHostAddresses(), defaultSource: findDefaultSource()}
	return host.choosePublishAddress(o.Publish, o.Address)
}

func (h hostNetwork) choosePublishAddress(requested string, node netip.Addr) publishAddress {
	address, err := netip.ParseAddr(requested)

	switch {
	case err != nil || address == node:
		return publishAddress{listen: requested}
	case address.IsUnspecified() && (node.IsLoopback() || !h.defaultSource.IsValid()):
		return publishAddress{listen: requested}
	case address.IsUnspecified():
		return publishAddress{listen: requested, external: h.defaultSource.String()}
	case isPublic(address) && !slices.Contains(h.addresses, address):
		// A NAT or a floating address. A missing private address gets no such treatment,
		// because its ports would then be open to the internet.
		return publishAddress{listen: net.IPv4zero.String(), external: requested}
	}
	return publishAddress{listen: requested, external: requested}
}

func isPublic(address netip.Addr) bool {
	carrierNAT := netip.MustParsePrefix("100.64.0.0/10") // mesh VPNs use it too
	return address.IsGlobalUnicast() && !address.IsPrivate() && !carrierNAT.Contains(address)
}

func listHostAddresses() (addresses []netip.Addr) {
	all, _ := net.InterfaceAddrs() // without them, no address counts as the machine's
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			addresses = append(addresses, prefix.Addr())
		}
	}
	return addresses
}

// findDefaultSource looks up the route to an address that is reserved for documentation.
// Connecting a UDP socket sends nothing.
func findDefaultSource() netip.Addr {
	conn, err := net.Dial("udp4", "203.0.113.1:9")
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()

	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
