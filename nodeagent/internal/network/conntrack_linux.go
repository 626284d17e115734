package network

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// tracker removes connection tracking entries that outlived what they were
// made for. The rules need no such help; address translation does, because it
// is decided once per connection.
type tracker struct {
	mu     sync.Mutex
	handle *netlink.Handle
}

func newTracker(t *thread) (*tracker, error) {
	var h *netlink.Handle
	err := t.do(func() error {
		var err error
		h, err = netlink.NewHandle(unix.NETLINK_NETFILTER)
		return err
	})
	return &tracker{handle: h}, err
}

func (t *tracker) close() { t.handle.Close() }

// forget removes the connections from and to an address.
func (t *tracker) forget(ip netip.Addr) error {
	return t.remove(func(f *netlink.ConntrackFlow) bool { return isLeftBehind(f, ip) })
}

// isLeftBehind reports whether a flow must go with an address. A finished
// connection through a Service stays: the client's next SYN from that port
// replaces it, and since flows are deleted by their original tuple, a deletion
// could hit that new connection to another endpoint and reset it.
func isLeftBehind(f *netlink.ConntrackFlow, ip netip.Addr) bool {
	is := net.IP(ip.AsSlice()).Equal
	if is(f.Forward.SrcIP) || is(f.Forward.DstIP) {
		return true
	}
	tcp, ok := f.ProtoInfo.(*netlink.ProtoInfoTCP)
	finished := ok && tcp.State == nl.TCP_CONNTRACK_TIME_WAIT
	return !finished && (is(f.Reverse.SrcIP) || is(f.Reverse.DstIP))
}

// backend is one endpoint behind one virtual address.
type backend struct {
	proto    Protocol
	virtual  netip.AddrPort
	endpoint netip.AddrPort
}

// forgetBackends removes flows translated to an endpoint that is no longer behind
// the virtual address: a UDP client with a fixed port would otherwise keep its old
// endpoint for ever. A TCP connection has an end, and may reach it: the endpoint
// may still answer what it was asked, and when it may not, it has no edge.
func (t *tracker) forgetBackends(gone map[backend]bool) error {
	maps.DeleteFunc(gone, func(b backend, _ bool) bool { return b.proto == TCP })
	if len(gone) == 0 {
		return nil
	}
	return t.remove(matchFlow(func(f *netlink.ConntrackFlow) bool {
		to, ok1 := netip.AddrFromSlice(f.Forward.DstIP)
		by, ok2 := netip.AddrFromSlice(f.Reverse.SrcIP)
		isGone := func(virtualPort, endpointPort uint16) bool {
			return gone[backend{
				proto:    Protocol(f.Forward.Protocol),
				virtual:  netip.AddrPortFrom(to.Unmap(), virtualPort),
				endpoint: netip.AddrPortFrom(by.Unmap(), endpointPort),
			}]
		}
		return ok1 && ok2 && (isGone(f.Forward.DstPort, f.Reverse.SrcPort) || isGone(0, 0))
	}))
}

// States of a TCP connection in which the last word is not said, as the kernel
// numbers them: from SYN_SENT to CLOSE_WAIT.
const (
	firstOpen = 1
	lastOpen  = 5
)

// serves reports whether a pod has a TCP connection that others made after a
// moment, and that is still open.
func (t *tracker) serves(ip netip.Addr, since time.Time) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	flows, err := t.handle.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(flows, func(f *netlink.ConntrackFlow) bool {
		tcp, ok := f.ProtoInfo.(*netlink.ProtoInfoTCP)
		by, _ := netip.AddrFromSlice(f.Reverse.SrcIP)
		return ok && tcp.State >= firstOpen && tcp.State <= lastOpen && by.Unmap() == ip && int64(f.TimeStart) > since.UnixNano()
	}), nil
}

func (t *tracker) remove(m matchFlow) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, err := t.handle.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, m)
	return err
}

// matchFlow is a netlink.CustomConntrackFilter.
type matchFlow func(*netlink.ConntrackFlow) bool

// MatchConntrackFlow calls m.
func (m matchFlow) MatchConntrackFlow(f *netlink.ConntrackFlow) bool { return m(f) }
