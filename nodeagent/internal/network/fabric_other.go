//go:build !linux

package network

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// Fabric is the network of one node. It exists on Linux only.
type Fabric struct{}

// Open returns ErrUnsupported.
func Open(Options) (*Fabric, error) { return nil, ErrUnsupported }

// Close does nothing.
func (f *Fabric) Close() error { return nil }

// Attach returns ErrUnsupported.
func (f *Fabric) Attach(context.Context, PodNet) error { return ErrUnsupported }

// Detach returns ErrUnsupported.
func (f *Fabric) Detach(string) error { return ErrUnsupported }

// Program returns ErrUnsupported.
func (f *Fabric) Program(State) error { return ErrUnsupported }

// AwaitAnswers returns ErrUnsupported.
func (f *Fabric) AwaitAnswers(context.Context, netip.Addr, time.Duration) error {
	return ErrUnsupported
}

// Counters returns ErrUnsupported.
func (f *Fabric) Counters() (map[Edge]Count, error) { return nil, ErrUnsupported }

// ListInheritedTraffic returns nil.
func (f *Fabric) ListInheritedTraffic() map[Edge]Count { return nil }

// CollectTraffic returns ErrUnsupported.
func (f *Fabric) CollectTraffic() (map[Edge]Count, error) { return nil, ErrUnsupported }

// Refusals returns ErrUnsupported.
func (f *Fabric) Refusals() ([]Refusal, error) { return nil, ErrUnsupported }

// Observations returns ErrUnsupported.
func (f *Fabric) Observations() ([]Refusal, error) { return nil, ErrUnsupported }

// ProgramEgress returns ErrUnsupported.
func (f *Fabric) ProgramEgress([]Egress) error { return ErrUnsupported }

// StreamDestination returns ErrUnsupported.
func (f *Fabric) StreamDestination(net.Conn) (netip.AddrPort, error) {
	return netip.AddrPort{}, ErrUnsupported
}

// DatagramDestination returns ErrUnsupported.
func (f *Fabric) DatagramDestination(netip.AddrPort) (netip.AddrPort, error) {
	return netip.AddrPort{}, ErrUnsupported
}

// Dial returns ErrUnsupported.
func (f *Fabric) Dial(context.Context, string, string) (net.Conn, error) {
	return nil, ErrUnsupported
}

// Listen returns ErrUnsupported.
func (f *Fabric) Listen(context.Context, string, string) (net.Listener, error) {
	return nil, ErrUnsupported
}

// ListenPacket returns ErrUnsupported.
func (f *Fabric) ListenPacket(context.Context, string, string) (net.PacketConn, error) {
	return nil, ErrUnsupported
}

// Adopted returns false.
func (f *Fabric) Adopted() bool { return false }

// Prune returns ErrUnsupported.
func (f *Fabric) Prune(func(uid string) bool) error { return ErrUnsupported }

// SetNetworks returns ErrUnsupported.
func (f *Fabric) SetNetworks(api.Networks) error { return ErrUnsupported }

// SetPeers returns ErrUnsupported.
func (f *Fabric) SetPeers(netip.Prefix, []Peer) error { return ErrUnsupported }

// ProbeTunnel returns ErrUnsupported.
func (f *Fabric) ProbeTunnel(context.Context, []Peer) ([]api.TunnelProbe, error) {
	return nil, ErrUnsupported
}

// CheckEncrypted returns ErrUnsupported.
func (f *Fabric) CheckEncrypted(Peer) error { return ErrUnsupported }

// TunnelEndpoint returns the zero value.
func (f *Fabric) TunnelEndpoint() netip.AddrPort { return netip.AddrPort{} }

// Join returns ErrUnsupported.
func Join(string) (*Fabric, error) { return nil, ErrUnsupported }

// Leave does nothing.
func (f *Fabric) Leave() error { return nil }

// HasPods returns false.
func (f *Fabric) HasPods() bool { return false }

// ResetConnections returns ErrUnsupported.
func (f *Fabric) ResetConnections(context.Context, netip.Prefix) error { return ErrUnsupported }

// RebalanceConnects returns ErrUnsupported.
func (f *Fabric) RebalanceConnects(netip.Prefix) error { return ErrUnsupported }
