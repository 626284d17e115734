package consensus

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// rpcTimeout bounds one exchange; Raft scales it for snapshots.
	rpcTimeout = 10 * time.Second
	// minStall is the shortest time for which a request may stall.
	minStall = 2 * time.Second
	// pooledConnections are for replication and for votes.
	pooledConnections = 2
)

// Dialer opens an authenticated connection, which the member with that ID, and
// no other, must pass to Node.Accept.
type Dialer interface {
	DialPeer(ctx context.Context, to Peer) (net.Conn, error)
}

// transport is Raft's network transport. It also records the followers' answers,
// which the library keeps to itself.
type transport struct {
	*raft.NetworkTransport
	// heartbeats has a short timeout, so that it soon notices the end of a partition.
	heartbeats *raft.NetworkTransport
	streams    *streams

	mu       sync.Mutex
	progress map[raft.ServerID]progress
}

// progress is what this server, as leader of a term, knows of a follower.
type progress struct {
	term uint64
	// contact is when the latest request that it answered was sent.
	contact time.Time
	// matched is the last entry that it is known to have.
	matched uint64
	// snapshots counts those sent since it last accepted entries.
	snapshots int
}

func newTransport(self Peer, dial Dialer, stall time.Duration, logger hclog.Logger) *transport {
	s := &streams{self: self, dial: dial, stall: stall, accepted: make(chan net.Conn)}
	s.open, s.cancel = context.WithCancel(context.Background())
	return &transport{
		streams: s, progress: map[raft.ServerID]progress{},
		heartbeats: raft.NewNetworkTransportWithLogger(outgoingStreams{s}, 1, stall, logger),
		// One entry is in flight at a time, so pipelining would gain nothing.
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: s, Logger: logger, MaxPool: pooledConnections, MaxRPCsInFlight: 1, Timeout: rpcTimeout,
		}),
	}
}

// Close implements raft.WithClose.
func (t *transport) Close() error {
	return errors.Join(t.heartbeats.Close(), t.NetworkTransport.Close())
}

// SetHeartbeatHandler does nothing, so that only Raft's main loop acts on
// heartbeats. In raft v1.8.0 the fast path can change the term while the main loop
// appends with the old one, and logs diverge (hashicorp/raft issue 695).
func (*transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	sent, last := time.Now(), request.PrevLogEntry+uint64(len(request.Entries)) // 0 in a heartbeat
	network := t.NetworkTransport
	if last == 0 {
		network = t.heartbeats
	}
	err := network.AppendEntries(id, to, request, response)
	if err != nil && last != 0 {
		t.awaitContact(id, sent)
	}
	if err != nil || response.Term > request.Term {
		return err
	}
	t.updateProgress(id, request.Term, func(p *progress) {
		if sent.After(p.contact) {
			p.contact = sent
		}
		if response.Success && last != 0 {
			p.matched, p.snapshots = last, 0
		}
	})
	return nil
}

// awaitContact delays the failure of a replication until the follower answers a
// heartbeat. Raft's backoff would otherwise soon keep a restarted follower waiting
// for ten seconds.
func (t *transport) awaitContact(id raft.ServerID, since time.Time) {
	for t.streams.open.Err() == nil && time.Since(since) < time.Minute {
		t.mu.Lock()
		answered := t.progress[id].contact.After(since)
		t.mu.Unlock()
		if answered {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// InstallSnapshot implements raft.Transport.
func (t *transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	sent := time.Now()
	t.updateProgress(id, request.Term, func(p *progress) { p.snapshots++ })
	err := t.NetworkTransport.InstallSnapshot(id, to, request, response, data)
	if err != nil {
		t.awaitContact(id, sent)
	}
	return err
}

// RequestPreVote skips pooled connections to a member that has restarted since.
// Each would otherwise cost an election.
func (t *transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) (err error) {
	for range pooledConnections + 1 {
		if err = t.NetworkTransport.RequestPreVote(id, to, request, response); err == nil {
			break
		}
	}
	return err
}

func (t *transport) updateProgress(id raft.ServerID, term uint64, change func(*progress)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.progress[id]
	if p.term < term {
		p = progress{term: term}
	}
	if p.term == term {
		change(&p)
		t.progress[id] = p
	}
}

func (t *transport) readProgress(id raft.ServerID, term uint64) progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.progress[id]; p.term == term {
		return p
	}
	return progress{}
}
