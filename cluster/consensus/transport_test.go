package consensus

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// TestHeartbeatsTakeTheMainLoop: whatever the transport is, a heartbeat comes to
// where Raft's main loop reads, also when Raft offers a short cut.
func TestHeartbeatsTakeTheMainLoop(t *testing.T) {
	follower := newTransport(Peer{ID: "follower"}, nil, minStall, hclog.NewNullLogger())
	defer follower.Close()
	var offered raft.Transport = follower
	offered.SetHeartbeatHandler(func(r raft.RPC) {
		t.Error("a heartbeat took the short cut")
		r.Respond(&raft.AppendEntriesResponse{}, nil)
	})
	group := &testGroup{}
	group.nodes.Store("follower", &Node{transport: follower})
	leader := newTransport(Peer{ID: "leader"}, &testMember{group: group}, minStall, hclog.NewNullLogger())
	defer leader.Close()
	sent := make(chan error, 1)
	go func() {
		// This is how transports know a heartbeat: a term, a leader and nothing else.
		beat := &raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte("leader"), Term: 1}
		sent <- leader.AppendEntries("follower", follower.LocalAddr(), beat, &raft.AppendEntriesResponse{})
	}()
	select {
	case r := <-offered.Consumer():
		r.Respond(&raft.AppendEntriesResponse{Term: 1}, nil)
		if err := <-sent; err != nil {
			t.Error(err)
		}
	case err := <-sent:
		t.Errorf("the heartbeat was answered (%v), but not by the main loop", err)
	}
}

// partitionedDialer loses what is sent during a partition. Such a connection stays
// silent afterwards, as one does while TCP backs off.
type partitionedDialer struct {
	follower *Node
	cut      atomic.Bool
}

func (d *partitionedDialer) DialPeer(ctx context.Context, _ Peer) (net.Conn, error) {
	if d.cut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	d.follower.Accept(far)
	return lossyConn{near, &d.cut}, nil
}

type lossyConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.cut.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestReplicationResumesSoonAfterAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		follower := newTransport(Peer{ID: "follower"}, nil, minStall, hclog.NewNullLogger())
		defer follower.Close()
		network := &partitionedDialer{follower: &Node{transport: follower}}
		leader := newTransport(Peer{ID: "leader"}, network, minStall, hclog.NewNullLogger())
		defer leader.Close()
		send := func(after uint64) error {
			return leader.AppendEntries("follower", follower.LocalAddr(), &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: after}, new(raft.AppendEntriesResponse))
		}
		go func() {
			for {
				select {
				case r := <-follower.Consumer():
					r.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil)
				case <-t.Context().Done():
					return
				}
			}
		}()
		if err := errors.Join(send(0), send(1)); err != nil {
			t.Fatal(err)
		}
		const partition = 5 * time.Second
		start := time.Now()
		network.cut.Store(true)
		time.AfterFunc(partition, func() { network.cut.Store(false) })
		var senders sync.WaitGroup
		for after := range uint64(2) { // heartbeats and replication
			senders.Go(func() {
				for send(after) != nil {
					time.Sleep(10 * time.Millisecond)
				}
			})
		}
		if senders.Wait(); time.Since(start) > partition+minStall {
			t.Errorf("recovery took %v", time.Since(start)-partition)
		}
	})
}
