package network

import (
	"fmt"
	"log/slog"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Join enters the network that another process has opened with Options.Pin, and
// changes nothing. Use the result only for sockets and egress, which the other process
// must then leave alone. It lasts as long as the process; do not close it.
func Join(pin string) (*Fabric, error) {
	file, err := os.Open(pin)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &Fabric{log: slog.New(slog.DiscardHandler)}
	if f.thread, err = startThreadIn(func() error { return unix.Setns(int(file.Fd()), unix.CLONE_NEWNET) }); err != nil {
		return nil, fmt.Errorf("enter network namespace %s: %w", pin, err)
	}
	f.rules = newRules(f.thread)
	if f.tracks, err = newTracker(f.thread); err != nil {
		f.thread.stop()
		return nil, fmt.Errorf("open connection tracking: %w", err)
	}
	return f, nil
}

// Leave is Close, but a pinned network stays even without pods.
func (f *Fabric) Leave() error { return f.close(f.pin != "") }

// HasPods reports whether any pod is attached.
func (f *Fabric) HasPods() bool { return len(f.attached()) > 0 }

// RebalanceConnects lets the unanswered TCP connection requests that Services sent to
// a range of pods choose an endpoint again, when they are retransmitted.
func (f *Fabric) RebalanceConnects(pods netip.Prefix) error {
	return f.tracks.remove(func(flow *netlink.ConntrackFlow) bool {
		tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
		endpoint, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
		return ok && tcp.State == nl.TCP_CONNTRACK_SYN_SENT && pods.Contains(endpoint.Unmap()) && !flow.Forward.DstIP.Equal(flow.Reverse.SrcIP)
	})
}
