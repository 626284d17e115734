package network

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	netipv4 "golang.org/x/net/ipv4"
)

// ResetConnections resets the TCP connections between this node's pods and a range of
// other pods, also those that are idle or wait for an answer.
//
// The rules answer a segment of an untracked connection with a reset. So this removes the
// tracking entry, and makes the pod send a segment: TCP acknowledges any that is outside
// its window (RFC 9293, 3.10.7.4). That needs no knowledge of sequence numbers.
func (f *Fabric) ResetConnections(ctx context.Context, pods netip.Prefix) error {
	conn, err := f.ListenPacket(ctx, "ip4:255", "0.0.0.0")
	if err != nil {
		return fmt.Errorf("open a socket for resets: %w", err)
	}
	defer conn.Close()
	raw, err := netipv4.NewRawConn(conn)
	if err != nil {
		return fmt.Errorf("open a socket for resets: %w", err)
	}

	var sockets []netlink.IPTuple
	err = f.tracks.remove(func(flow *netlink.ConntrackFlow) bool {
		socket, ok := findLocalEnd(flow, pods)
		if ok {
			sockets = append(sockets, socket)
		}
		return ok
	})

	for _, socket := range sockets {
		segment := buildStraySegment(socket)
		header := &netipv4.Header{
			Version: netipv4.Version, Len: netipv4.HeaderLen, TotalLen: netipv4.HeaderLen + len(segment), TTL: 64,
			Protocol: int(TCP), Src: socket.DstIP, Dst: socket.SrcIP,
		}
		err = errors.Join(err, raw.WriteTo(header, segment, nil))
	}
	return err
}

// findLocalEnd returns the addresses in the packets that this node's end of an open TCP
// connection sends, if the other end is among pods.
func findLocalEnd(flow *netlink.ConntrackFlow, pods netip.Prefix) (netlink.IPTuple, bool) {
	tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	if !ok || tcp.State < nl.TCP_CONNTRACK_ESTABLISHED || tcp.State > lastOpen {
		return netlink.IPTuple{}, false
	}

	client, _ := netip.AddrFromSlice(flow.Forward.SrcIP)
	server, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
	if pods.Contains(server.Unmap()) {
		return flow.Forward, true
	}
	return flow.Reverse, pods.Contains(client.Unmap())
}

// buildStraySegment returns an empty TCP segment to a socket, with the sequence number 0.
func buildStraySegment(socket netlink.IPTuple) []byte {
	const (
		headerLen   = 20
		offLength   = 12
		offChecksum = 16
		flagACK     = 0x10
	)
	segment := make([]byte, headerLen)
	binary.BigEndian.PutUint16(segment[offSourcePort:], socket.DstPort)
	binary.BigEndian.PutUint16(segment[offPort:], socket.SrcPort)
	segment[offLength] = headerLen / 4 << 4
	segment[offTCPFlags] = flagACK

	covered := slices.Concat(socket.DstIP.To4(), socket.SrcIP.To4(), []byte{0, byte(TCP), 0, headerLen}, segment)
	binary.BigEndian.PutUint16(segment[offChecksum:], computeChecksum(covered))
	return segment
}

// computeChecksum returns the Internet checksum (RFC 1071) of an even number of bytes.
func computeChecksum(data []byte) uint16 {
	var sum uint32
	for word := range slices.Chunk(data, 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
	}
	for sum > 0xffff {
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}
