// Package membership makes a server one of several: it connects the members,
// sends requests to the leader, and admits and removes servers.
//
// Members talk over the API's port with mutual TLS. Only the leader answers from
// its store, after a majority has confirmed its term, so admission, authorization
// and reads all see current state. A 503 with Retry-After means that the request
// had no effect; after any other 5xx a write may or may not have been applied.
package membership

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/section"
	"github.com/writ-dev/writ/internal/sleep"
)

// Options configure a Member. All but ElectionTimeout are required.
type Options struct {
	// Data is the server's data directory, and RaftDir the Node's.
	Data, RaftDir string
	Node          *consensus.Node
	Store         *store.Store
	Peers         *Peers
	Credentials   *auth.Credentials
	Images        *imagestore.Store
	// System is the registry with the control plane's identity.
	System          api.Client
	ElectionTimeout time.Duration
	// WriteVolumes adds the volumes of a state to a backup.
	WriteVolumes func(context.Context, *section.Writer, store.Snapshot) error
	Version      string
	Logger       *slog.Logger
}

// Member is this server's part in the cluster.
type Member struct {
	o Options
	// serving is the term in which this server answers requests itself.
	serving atomic.Pointer[consensus.Term]
	// writes counts those in progress here.
	writes atomic.Int64
	// stopping is closed by StepDown.
	stopping chan struct{}
	buffers  bufferPool
}

// pollInterval paces the waits for an election, which are short and rare.
const pollInterval = 10 * time.Millisecond

// A server warns after leaderlessWarning without a leader, and once in warningInterval.
const leaderlessWarning, warningInterval = 5 * time.Second, 30 * time.Second

// New returns a Member that forwards requests until Lead has begun a term.
func New(o Options) *Member {
	o.ElectionTimeout = cmp.Or(o.ElectionTimeout, consensus.DefaultElectionTimeout)
	return &Member{o: o, stopping: make(chan struct{})}
}

// Lead calls prepare at the start of each of this server's terms, then answers
// requests and calls run. Their context ends with the term and fences their writes.
func (m *Member) Lead(ctx context.Context, prepare, run func(context.Context) error) error {
	for ctx.Err() == nil {
		term, err := m.o.Node.AwaitTerm(ctx)
		if err != nil {
			break
		}
		leading, cancel := term.Bind(ctx)
		if m.hasPeers() {
			m.o.Logger.Warn("this server is now the leader", "term", term.Number)
			err = errors.Join(m.loadSigningKeys(), m.o.Node.MoveMember(leading, m.o.Node.Self()))
		}
		if err == nil {
			err = prepare(leading)
		}
		if err == nil {
			m.serving.Store(term)
			err = run(leading)
		}
		cancel()
		if err != nil && ctx.Err() == nil && term.Confirm(ctx, time.Now()) == nil {
			return err // not caused by the end of the term
		}
	}
	return nil
}

func (m *Member) hasPeers() bool { return len(m.o.Node.Members()) > 1 }

// StepDown finishes the writes in progress and hands the leadership over. Call it
// once, before the API stops; requests that arrive meanwhile go to the next leader.
func (m *Member) StepDown() {
	defer close(m.stopping)
	if !m.hasPeers() {
		return
	}
	m.serving.Store(nil)
	for start := time.Now(); m.writes.Load() > 0 && time.Since(start) < 2*m.o.ElectionTimeout; {
		time.Sleep(pollInterval)
	}
	if err := m.o.Node.HandOver(context.Background()); err != nil && m.o.Node.Err() == nil {
		m.o.Logger.Warn("hand over the leadership", "error", err)
	}
}

// AwaitReady returns true when this server is a voter and can answer or forward
// requests, and false when ctx ends.
func (m *Member) AwaitReady(ctx context.Context) bool {
	self := m.o.Node.Self()
	for pause := sleep.NewBackoff(time.Millisecond, pollInterval); pause.Wait(ctx); {
		leader, _ := m.o.Node.Leader()
		voter := slices.ContainsFunc(m.o.Node.Members(), func(p consensus.Member) bool { return p.ID == self.ID && p.Voter })
		if m.serving.Load() != nil || voter && leader.ID != "" && leader.ID != self.ID {
			return true
		}
	}
	return false
}

// Run completes a join, then keeps the shared keys and this server's address
// current. It returns an error when the server has been removed.
func (m *Member) Run(ctx context.Context) error {
	if err := m.completeJoin(ctx); err != nil {
		return err
	}
	var warned time.Time
	warn := func(message string, args ...any) {
		if ctx.Err() == nil && time.Since(warned) > warningInterval {
			warned = time.Now()
			m.o.Logger.Warn(message, args...)
		}
	}
	for led := time.Now(); sleep.For(ctx, time.Second); {
		if err := m.syncSigningKeys(ctx); err != nil && ctx.Err() == nil {
			m.o.Logger.Warn("replicate the service account keys", "error", err)
		}
		leader, _ := m.o.Node.Leader()
		if leader.ID == "" {
			if time.Since(led) > leaderlessWarning || m.o.Node.HasMoved() {
				warn(noLeader, "hint", api.HintMovedServers)
			}
			if err := m.announceAddress(ctx); err != nil {
				return err
			}
			continue
		}
		if led = time.Now(); leader.ID != m.o.Node.Self().ID && m.o.Node.HasMoved() {
			if err := m.recordAddress(ctx, leader); err != nil {
				warn("record this server's new address", "error", err)
			}
		}
	}
	return nil
}
