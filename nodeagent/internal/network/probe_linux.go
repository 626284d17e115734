package network

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/net/icmp"
	netipv4 "golang.org/x/net/ipv4"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	probeAttempts = 6
	probeWait     = 250 * time.Millisecond
	// echoOverhead is the IPv4 and ICMP headers.
	echoOverhead = 28
	// probeTokenLen is the random start of a probe's data, and all of a small probe's.
	probeTokenLen = 16
)

// echo is a probe of one size to one node.
type echo struct {
	to   netip.Addr
	size int
}

// ProbeTunnel sends a small and a full-sized ICMP echo to each peer along the path of
// pod traffic, and waits for up to 1.5 seconds. The peer's kernel answers.
func (f *Fabric) ProbeTunnel(ctx context.Context, peers []Peer) ([]api.TunnelProbe, error) {
	if len(peers) == 0 {
		return nil, nil
	}

	conn, err := f.ListenPacket(ctx, "ip4:1", "0.0.0.0")
	if err != nil {
		return nil, fmt.Errorf("open a socket for probes: %w", err)
	}
	defer conn.Close()

	data := make([]byte, f.tunnel.mtu-echoOverhead)
	_, _ = rand.Read(data[:probeTokenLen]) // never fails
	missing := map[echo]bool{}
	for _, p := range peers {
		missing[echo{p.Address(), probeTokenLen}] = true
		missing[echo{p.Address(), len(data)}] = true
	}

	for attempt := 0; attempt < probeAttempts && len(missing) > 0 && ctx.Err() == nil; attempt++ {
		sendEchoes(conn, missing, data)
		receiveEchoes(conn, missing, data)
	}

	results := make([]api.TunnelProbe, len(peers))
	for i, p := range peers {
		isLargeLost := missing[echo{p.Address(), len(data)}]
		if isLargeLost && missing[echo{p.Address(), probeTokenLen}] {
			results[i].Unanswered = true
		} else if isLargeLost {
			results[i].LostBytes = f.tunnel.mtu
		}
	}
	return results, ctx.Err()
}

func sendEchoes(conn net.PacketConn, echoes map[echo]bool, data []byte) {
	_ = conn.SetWriteDeadline(time.Now().Add(probeWait))
	for e := range echoes {
		request := icmp.Message{Type: netipv4.ICMPTypeEcho, Body: &icmp.Echo{Data: data[:e.size]}}
		packet, _ := request.Marshal(nil)                            // an echo is always valid
		_, _ = conn.WriteTo(packet, &net.IPAddr{IP: e.to.AsSlice()}) // a pod's packet would be lost too
	}
}

// receiveEchoes removes from missing what is answered within probeWait.
func receiveEchoes(conn net.PacketConn, missing map[echo]bool, data []byte) {
	_ = conn.SetReadDeadline(time.Now().Add(probeWait))
	buffer := make([]byte, len(data)+echoOverhead)

	for len(missing) > 0 {
		n, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return
		}

		message, err := icmp.ParseMessage(int(ICMP), buffer[:n])
		if err != nil || message.Type != netipv4.ICMPTypeEchoReply {
			continue
		}
		if answer, ok := message.Body.(*icmp.Echo); ok && bytes.HasPrefix(data, answer.Data) {
			source, _ := netip.ParseAddr(from.String())
			delete(missing, echo{source, len(answer.Data)})
		}
	}
}

// matchProbe matches ICMP between two nodes' own addresses, which end in 1.
func matchProbe() []expr.Any {
	const lastByte = 3
	match := protocol(ICMP)
	for _, address := range []uint32{offSource, offDestination} {
		load := &expr.Payload{DestRegister: reg0, Base: expr.PayloadBaseNetworkHeader, Offset: address + lastByte, Len: 1}
		match = append(match, load, equal(reg0, []byte{1}))
	}
	return match
}
