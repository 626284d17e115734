package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// udpCarrier copies VXLAN frames between a TAP link and a UDP socket. It is for
// rootless nodes and nodes that share a machine, and changes nothing on the host.
type udpCarrier struct {
	f      *Fabric
	socket *net.UDPConn
	// tap is created for the first peer: a single node needs no /dev/net/tun.
	tap     *os.File
	peers   atomic.Pointer[endpointTable]
	copiers sync.WaitGroup
}

// endpointTable holds the peers by the first three bytes of their pods' addresses.
type endpointTable map[[3]byte]netip.AddrPort

const (
	maxDatagram = 1 << 16
	// minDatagram ends with the inner destination address.
	minDatagram = offInnerSource + 8
)

func openUDPCarrier(f *Fabric) (carrier, error) {
	if err := f.removeLink(tunnelLink); err != nil {
		return nil, err
	}
	c := &udpCarrier{f: f}
	err := f.host.do(func() (err error) {
		c.socket, err = net.ListenUDP("udp4", net.UDPAddrFromAddrPort(f.tunnel.endpoint))
		return err
	})
	if err != nil {
		return nil, f.tunnel.describeBusyPort(err)
	}
	f.tunnel.endpoint = c.socket.LocalAddr().(*net.UDPAddr).AddrPort()
	return c, c.socket.SetReadBuffer(sendBuffer)
}

func (c *udpCarrier) setPeers(peers []Peer) (netlink.Link, error) {
	table := endpointTable{}
	for _, p := range peers {
		table[[3]byte(p.Pods.Addr().AsSlice())] = p.Endpoint
	}
	c.peers.Store(&table)
	if c.tap == nil {
		if len(peers) == 0 {
			return nil, nil
		}
		tap := &netlink.Tuntap{
			Name: tunnelLink,
			Mode: netlink.TUNTAP_MODE_TAP, Flags: netlink.TUNTAP_NO_PI, NonPersist: true, Queues: 1,
		}
		if err := c.f.thread.do(func() error { return netlink.LinkAdd(tap) }); err != nil {
			return nil, fmt.Errorf("create TAP link: %w; the agent needs read and write access to /dev/net/tun", err)
		}
		c.tap = tap.Fds[0]
		c.copiers.Go(c.sendFrames)
		c.copiers.Go(c.receiveFrames)
	}
	link, err := c.f.route.LinkByName(tunnelLink)
	if err != nil {
		return nil, err
	}
	return link, c.f.route.LinkSetMTU(link, c.f.tunnel.mtu)
}

func (c *udpCarrier) sendFrames() {
	datagram := make([]byte, maxDatagram)
	datagram[0], datagram[6] = 0x08, tunnelVNI // 0x08 says that there is a VNI
	for {
		n, err := c.tap.Read(datagram[vxlanHeaderLen:])
		if err != nil {
			return
		}
		if to, ok := (*c.peers.Load())[[3]byte(datagram[offInnerSource+4:])]; ok {
			_, _ = c.socket.WriteToUDPAddrPort(datagram[:vxlanHeaderLen+n], to) // a lost packet
		}
	}
}

func (c *udpCarrier) receiveFrames() {
	datagram := make([]byte, maxDatagram)
	for {
		n, from, err := c.socket.ReadFromUDPAddrPort(datagram)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil && c.peers.Load().acceptsDatagram(from, datagram[:n]) {
			_, _ = c.tap.Write(datagram[vxlanHeaderLen:n]) // a lost packet
		}
	}
}

// acceptsDatagram reports whether the sender owns the inner source address.
func (t endpointTable) acceptsDatagram(from netip.AddrPort, datagram []byte) bool {
	if len(datagram) < minDatagram || binary.BigEndian.Uint16(datagram[offEtherType:]) != unix.ETH_P_IP {
		return false
	}
	peer, ok := t[[3]byte(datagram[offInnerSource:])]
	return ok && from == peer
}

func (c *udpCarrier) close(bool) error {
	err := c.socket.Close()
	if c.tap != nil {
		err = errors.Join(err, c.tap.Close())
	}
	c.copiers.Wait()
	return err
}
