package consensus

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// streams is a raft.StreamLayer over connections that the Node's owner makes.
// Close also closes them, so that no exchange delays a shutdown.
type streams struct {
	self     Peer
	dial     Dialer
	stall    time.Duration // bounds a dial, a heartbeat, and a pause within a request
	dialed   sync.Map      // dialRecord by net.Conn
	accepted chan net.Conn
	open     context.Context
	cancel   context.CancelFunc
}

// Accept takes over a connection from another member's Dialer.
func (n *Node) Accept(c net.Conn) {
	s := n.transport.streams
	select {
	case s.accepted <- &requestConn{Conn: s.track(c), timeout: s.stall}:
	case <-s.open.Done():
	}
}

func (s *streams) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case <-s.open.Done():
		return nil, net.ErrClosed
	}
}

func (s *streams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.dial == nil {
		return nil, errors.New("this server has no network")
	}
	ctx, cancel := context.WithTimeout(s.open, min(timeout, s.stall))
	defer cancel()
	c, err := s.dial.DialPeer(ctx, decodePeer(address))
	if err != nil {
		if deadline, _ := ctx.Deadline(); !time.Now().Before(deadline) {
			s.closeDialed(address, deadline.Add(-s.stall))
		}
		return nil, err
	}
	c = s.track(c)
	s.dialed.Store(c, dialRecord{address, time.Now()})
	return c, nil
}

type dialRecord struct {
	address raft.ServerAddress
	at      time.Time
}

// closeDialed closes the connections made before a member became unreachable. TCP's
// backoff would keep them silent for seconds after it is back.
func (s *streams) closeDialed(address raft.ServerAddress, before time.Time) {
	for c, value := range s.dialed.Range {
		if d := value.(dialRecord); d.address == address && d.at.Before(before) {
			_ = c.(net.Conn).Close()
		}
	}
}

// outgoingStreams accepts nothing, and leaves closing to the main transport.
type outgoingStreams struct{ *streams }

func (s outgoingStreams) Accept() (net.Conn, error) {
	<-s.open.Done()
	return nil, net.ErrClosed
}

func (outgoingStreams) Close() error { return nil }

func (s *streams) Addr() net.Addr { return &net.UnixAddr{Net: "raft", Name: string(s.self.encode())} }

func (s *streams) Close() error {
	s.cancel()
	return nil
}

func (s *streams) track(c net.Conn) net.Conn {
	return &trackedConn{c, s, context.AfterFunc(s.open, func() { _ = c.Close() })}
}

// requestConn gives up on a request that stalls halfway. Raft receives snapshots in
// its main loop, so a leader that vanished would keep the follower from voting.
type requestConn struct {
	net.Conn
	timeout time.Duration
	// receiving is set from a request's first byte until its response.
	receiving atomic.Bool
}

func (c *requestConn) Read(b []byte) (int, error) {
	if c.receiving.Swap(true) {
		defer time.AfterFunc(c.timeout, func() { _ = c.Close() }).Stop()
	}
	return c.Conn.Read(b)
}

func (c *requestConn) Write(b []byte) (int, error) {
	c.receiving.Store(false)
	return c.Conn.Write(b)
}

type trackedConn struct {
	net.Conn
	owner   *streams
	untrack func() bool
}

func (c *trackedConn) Close() error {
	c.owner.dialed.Delete(c)
	c.untrack()
	return c.Conn.Close()
}
