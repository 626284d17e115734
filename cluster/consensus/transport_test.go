package consensus

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// TestHeartbeatsTakeTheMainLoop: whatever the transport is, a heartbeat comes to
// where Raft's main loop reads, also when Raft offers a short cut.
func TestHeartbeatsTakeTheMainLoop(t *testing.T) {
	follower := newTransport(Peer{ID: "follower"}, nil, hclog.NewNullLogger())
	defer follower.Close()
	var offered raft.Transport = follower
	offered.SetHeartbeatHandler(func(r raft.RPC) {
		t.Error("a heartbeat took the short cut")
		r.Respond(&raft.AppendEntriesResponse{}, nil)
	})
	group := &testGroup{}
	group.nodes.Store("follower", &Node{transport: follower})
	leader := newTransport(Peer{ID: "leader"}, &testMember{group: group}, hclog.NewNullLogger())
	defer leader.Close()
	sent := make(chan error, 1)
	go func() {
		// This is how transports know a heartbeat: a term, a leader and nothing else.
		beat := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte("leader")}, Term: 1}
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
