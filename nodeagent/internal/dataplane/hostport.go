package dataplane

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/relay"
)

// hostPort is an open port. It has one of tcp and udp.
type hostPort struct {
	tcp    net.Listener
	udp    net.PacketConn
	number int32
	// stop ends what serves the port and waits for it.
	stop func()
}

// openHostPort opens the first of some ports that is available and not reserved;
// isReserved may be nil. The error is that of the first port.
func openHostPort(protocol corev1.Protocol, host string, ports []int32, isReserved func(int32) bool) (*hostPort, error) {
	var first error
	for _, port := range ports {
		open, err := listenUnreserved(protocol, host, port, isReserved)
		if err == nil {
			return open, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// listenUnreserved checks a port before it binds it, so that it never holds a reserved
// one. Port 0 is checked afterwards, when the kernel has chosen a number.
func listenUnreserved(protocol corev1.Protocol, host string, port int32, isReserved func(int32) bool) (*hostPort, error) {
	const reserved = "port %d is reserved for Ingresses, node ports, the health check or the API"
	if port != 0 && isReserved != nil && isReserved(port) {
		return nil, fmt.Errorf(reserved, port)
	}
	open, err := listen(protocol, net.JoinHostPort(host, strconv.Itoa(int(port))))
	if err == nil && port == 0 && isReserved != nil && isReserved(open.number) {
		open.close()
		return nil, fmt.Errorf(reserved, open.number)
	}
	return open, err
}

func listen(protocol corev1.Protocol, address string) (*hostPort, error) {
	if protocol == corev1.ProtocolUDP {
		udp, err := net.ListenPacket("udp", address)
		if err != nil {
			return nil, err
		}
		return &hostPort{udp: udp, number: int32(relay.AddrPort(udp.LocalAddr()).Port())}, nil
	}
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return &hostPort{tcp: tcp, number: int32(relay.AddrPort(tcp.Addr()).Port())}, nil
}

// close closes a port that is not served.
func (p *hostPort) close() {
	if p.udp != nil {
		p.udp.Close()
	} else if p.tcp != nil {
		p.tcp.Close()
	}
}

// stopAccepting makes what serves the port finish its connections and take no more.
func (p *hostPort) stopAccepting() {
	if p.udp != nil {
		_ = p.udp.SetReadDeadline(time.Unix(1, 0)) // fails only if it is closed already
	} else {
		p.tcp.Close()
	}
}
