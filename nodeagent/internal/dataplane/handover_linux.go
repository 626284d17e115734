package dataplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A handover is one byte with each socket, then endOfSockets, then a snapshot. The
// sockets stay open throughout, so the kernel queues what arrives meanwhile.
const streamSocket, datagramSocket, endOfSockets = 's', 'd', '.'

// handOver gives the sockets and the state to a successor, and starts to drain.
func (p *process) handOver(c *net.UnixConn) {
	plane := p.plane
	plane.mu.Lock()
	defer plane.mu.Unlock()
	if plane.retired {
		return
	}
	s, sockets := snapshot{State: plane.state}, plane.gateway.list()
	for port, open := range plane.ports {
		s.Ports, sockets = append(s.Ports, openPort{port, open.number}), append(sockets, open)
	}
	err := c.SetDeadline(time.Now().Add(callTimeout))
	for _, socket := range sockets {
		err = errors.Join(err, sendSocket(c, socket))
	}
	if err != nil {
		plane.o.Logger.Error("hand over sockets", "error", err.Error())
		return
	}
	plane.retired = true
	// Lookups in progress add answers that the successor must know.
	if plane.dnsEnded != nil {
		plane.names.Drain()
		<-plane.dnsEnded
	}
	s.Answers = plane.egress.Retire()
	plane.ingress.Drain()
	for _, socket := range sockets {
		socket.stopAccepting()
	}
	if _, err = c.Write([]byte{endOfSockets}); err == nil {
		err = json.NewEncoder(c).Encode(s)
	}
	end := sync.OnceFunc(func() { close(p.drained) })
	if err != nil {
		end() // so that the next proxy can bind the UDP ports
	}
	time.AfterFunc(maxDrain, end)
	go func() { plane.serving.Wait(); end() }()
}

func sendSocket(c *net.UnixConn, socket *hostPort) error {
	kind := byte(streamSocket)
	conn, ok := socket.tcp.(syscall.Conn)
	if !ok {
		kind, conn = datagramSocket, socket.udp.(syscall.Conn)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	controlErr := raw.Control(func(fd uintptr) { _, _, err = c.WriteMsgUnix([]byte{kind}, unix.UnixRights(int(fd)), nil) })
	return errors.Join(controlErr, err)
}

// receiveSocket returns nil after the last one.
func receiveSocket(c *net.UnixConn) (*hostPort, error) {
	kind, control := make([]byte, 1), make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := c.ReadMsgUnix(kind, control)
	if err != nil || kind[0] == endOfSockets {
		return nil, err
	}
	var fds []int
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if len(messages) == 1 {
		fds, err = unix.ParseUnixRights(&messages[0])
	}
	if len(fds) != 1 {
		return nil, errors.Join(errors.New("message without a socket"), err)
	}
	file := os.NewFile(uintptr(fds[0]), "socket")
	defer file.Close()
	socket := new(hostPort)
	if kind[0] == datagramSocket {
		socket.udp, err = net.FilePacketConn(file)
	} else {
		socket.tcp, err = net.FileListener(file)
	}
	return socket, err
}

// takeOver continues the work of the proxy that listens on a socket.
func (p *process) takeOver(predecessor string) error {
	c, err := dialProxy(p.config.Dir, predecessor, wantsHandover)
	if err != nil {
		return err
	}
	defer c.Close()
	var sockets []*hostPort
	for {
		socket, err := receiveSocket(c)
		if err != nil {
			return fmt.Errorf("receive sockets: %w", err)
		}
		if socket == nil {
			break
		}
		sockets = append(sockets, socket)
	}
	var s snapshot
	if err := json.NewDecoder(c).Decode(&s); err != nil {
		return fmt.Errorf("receive state: %w", err)
	}
	plane := p.plane
	first := len(plane.gateway.list())
	if len(sockets) != first+len(s.Ports) {
		return fmt.Errorf("received %d sockets for %d published ports", len(sockets), len(s.Ports))
	}
	plane.gateway = gatewaySockets{sockets[0], sockets[1], sockets[2], sockets[3]}
	plane.egress.Inherit(s.Answers)
	if err := plane.applyState(s.State); err != nil {
		return err
	}
	for i, open := range s.Ports {
		sockets[first+i].number = open.Actual
		plane.servePort(open.Port, sockets[first+i])
	}
	return nil
}
