package network

import (
	"errors"
	"fmt"
	"net/netip"
)

// The UDP ports of VXLAN between nodes. Nodes on a loopback address use any free
// port, so that several fit on one machine.
const (
	TunnelPort         = 8473
	RootlessTunnelPort = 8474
)

// Peer is a node on the pod network.
type Peer struct {
	// Endpoint is its Fabric's TunnelEndpoint.
	Endpoint netip.AddrPort
	// Pods is the /24 of its pods.
	Pods netip.Prefix
}

// Address is the source of the node's own connections to other nodes' pods.
func (p Peer) Address() netip.Addr { return p.Pods.Addr().Next() }

// CheckReachable returns why a node with a tunnel endpoint cannot reach p.
func (p Peer) CheckReachable(from netip.AddrPort) error {
	switch {
	case !p.Pods.Addr().Is4() || p.Pods.Bits() != 24:
		return fmt.Errorf("its pod CIDR %s is not an IPv4 /24", p.Pods)
	case !p.Endpoint.Addr().Is4() || !from.Addr().Is4():
		return errors.New("both agents need an IPv4 --address and a version of Writ that has a pod network")
	case p.Endpoint.Addr().IsLoopback() != from.Addr().IsLoopback(), p.Endpoint == from:
		return fmt.Errorf("%s cannot reach %s; give each agent its own --address, which the other machines can reach", from.Addr(), p.Endpoint.Addr())
	case !from.Addr().IsLoopback() && from.Port() != p.Endpoint.Port():
		// On virtual links the kernel leaves checksums and segmentation to the receiver.
		return errors.New("one agent is root and the other is rootless; run both as root")
	}
	return nil
}
