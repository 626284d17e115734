// Package consensus makes transactions durable and gives them their order: it
// is the hashicorp/raft log in front of a store.Store, and the only package
// that knows Raft.
//
// A log entry is one or more of store.Command, each with a revision of its own:
// revisions ascend with the log, and are ahead of its indexes where entries hold
// several. Propose returns after the entry is on disk at a majority and applied
// here. A server
// that reads an entry or a snapshot that it does not understand, or cannot
// write its log, stops and says why (Done, Err): it never goes on with a gap.
//
// A data directory belongs to one process at a time and to one format version.
// A new directory becomes a cluster of one voter, to which AddMember adds others.
// Only the leader proposes, and a Term confirms that its state is current.
//
// With keys, everything that is somebody's data is sealed before it is written
// to disk; see internal/seal.
//
// The package never looks into an object, and never decides what is proposed.
package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/seal"
)

// Options configure a Node. Dir and Store are required.
type Options struct {
	// Dir is the data directory. It is made if absent, readable by the owner.
	Dir string
	// Store is what committed commands are applied to. It must be new.
	Store *store.Store
	// Keys seal what is written to disk; nil leaves it readable. A directory that
	// was not sealed, or with another key, is read and can be resealed.
	Keys *seal.Ring
	// FromBackup says that Dir was restored from a backup: revisions go on far
	// beyond those that were given out after it was made.
	FromBackup bool
	// Address is the host:port at which other members reach this one, and Network
	// how it reaches them. A cluster of one needs neither.
	Address string
	Network Dialer
	// Join makes a new directory wait to be added to a cluster, instead of becoming one.
	Join bool
	// ElectionTimeout is how long a follower waits for the leader, and the leader for
	// a majority. Default DefaultElectionTimeout.
	ElectionTimeout time.Duration
	// Logger gets Raft's messages and state changes. nil discards them.
	Logger *slog.Logger
	// MaxWaiting bounds the proposals in flight; more wait for a place until
	// their context ends. Default 1024.
	MaxWaiting int
	// MinFree is the free disk space in bytes below which proposals are refused
	// with store.ErrNoSpace, while the log can still be written and truncated.
	// Default 64 MiB.
	MinFree uint64
	// SnapshotEntries is how many entries the log may grow beyond the last
	// snapshot before the next is taken. Default 8192.
	SnapshotEntries uint64
	// SnapshotBytes is the same in bytes, since an entry may hold many commands.
	// Default 128 MiB; where the state is larger than twice that, half of the state.
	SnapshotBytes int64
	// SnapshotInterval is how often the entries are counted. Default 20 s.
	SnapshotInterval time.Duration
	// SegmentSize is the size in bytes of the log's files. Default 16 MiB.
	SegmentSize int
}

func (o Options) withDefaults() Options {
	o.MaxWaiting = cmp.Or(o.MaxWaiting, 1024)
	o.ElectionTimeout = cmp.Or(o.ElectionTimeout, DefaultElectionTimeout)
	o.MinFree = cmp.Or(o.MinFree, 64<<20)
	o.SnapshotEntries = cmp.Or(o.SnapshotEntries, 8192)
	o.SnapshotBytes = cmp.Or(o.SnapshotBytes, 128<<20)
	o.SnapshotInterval = cmp.Or(o.SnapshotInterval, 20*time.Second)
	o.SegmentSize = cmp.Or(o.SegmentSize, 16<<20)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// DefaultElectionTimeout suits servers with round trips of up to about 50 ms.
const DefaultElectionTimeout = 500 * time.Millisecond

const (
	maxBatch      = 64   // entries in one write to disk, or one message
	cachedEntries = 16   // entries that replication need not read back from disk
	trailingLogs  = 4096 // entries kept behind a snapshot for slow followers
	soleTrailing  = 64   // without any
	keptSnapshots = 2
	maxDrain      = 10 * time.Second // for Raft to answer before it is stopped
)

// Node is a member of the cluster. It satisfies store.Proposer.
type Node struct {
	options   Options
	dir       *directory
	log       *logStore
	files     raft.SnapshotStore
	raft      *raft.Raft
	transport *transport
	// term is nil unless this server leads. leaderChanged is closed and replaced.
	term          atomic.Pointer[Term]
	leaderChanged atomic.Pointer[chan struct{}]
	changing      sync.Mutex    // held while the membership changes
	slots         chan struct{} // one token for each proposal in flight
	// proposals are for commitGroups. Send only with mu held for reading and err nil.
	proposals chan *proposal
	// unsaved is how many bytes were written since the last snapshot was begun, and
	// saveAt with how many there may have to be another; see shorten.
	unsaved, saveAt atomic.Int64
	logGrown        chan struct{} // wakes compactLog
	snapshotFailed  chan error    // for compactLog
	transfers       transferWatch

	ended chan struct{} // closed when the Node stops, whatever the reason
	mu    sync.RWMutex
	err   error // why; guarded by mu

	sealed    atomic.Bool // see Sealed
	resealing sync.Mutex  // held by Reseal; guards resealed
	resealed  resealMark

	futures sync.WaitGroup // asked of Raft; Add only with mu held for reading and err nil
	stopped chan struct{}  // closed when Raft has stopped after the Node ended
	halted  chan struct{}  // closed when Raft may answer nothing more; see haltingStore
	workers sync.WaitGroup
}

// Open opens or makes the data directory. If this server is the only voter, it
// returns when it leads and has applied all that was ever acknowledged; otherwise
// at once. ctx bounds the opening only; Close ends the Node.
func Open(ctx context.Context, o Options) (*Node, error) {
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	if err := n.start(); err != nil {
		return nil, errors.Join(err, n.release())
	}
	if n.isSoleVoter() {
		if _, err = n.AwaitTerm(ctx); err == nil && o.FromBackup {
			err = n.leaveBackup(ctx)
		}
	} else if o.FromBackup {
		err = errors.New("it is one member of several; make it a cluster of its own with 'writ recover'")
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", o.Dir, err), n.Close())
	}
	return n, nil
}

func newNode(o Options) (*Node, error) {
	if o.Dir == "" || o.Store == nil {
		return nil, errors.New("open consensus: Dir and Store are required")
	}
	o = o.withDefaults()
	dir, err := openDirectory(o.Dir)
	if err != nil {
		return nil, err
	}
	n := &Node{
		options:        o,
		dir:            dir,
		logGrown:       make(chan struct{}, 1),
		slots:          make(chan struct{}, o.MaxWaiting),
		proposals:      make(chan *proposal, o.MaxWaiting),
		ended:          make(chan struct{}),
		halted:         make(chan struct{}),
		snapshotFailed: make(chan error, 1),
		stopped:        make(chan struct{}),
	}
	n.saveAt.Store(o.SnapshotBytes)
	n.leaderChanged.Store(new(make(chan struct{})))
	n.transport = newTransport(n.Self(), o.Network, max(minStall, 4*o.ElectionTimeout), raftLogger(o.Logger))
	return n, nil
}

// stopRaft waits until the Node has ended and stops Raft. Raft v1.8.0 never
// answers the futures that it has queued when it is shut down, so they are
// answered first; only if it does not come to that are they given up.
func (n *Node) stopRaft() {
	<-n.ended
	answered := make(chan struct{})
	go func() {
		n.futures.Wait()
		close(answered)
	}()
	select {
	case <-answered:
	case <-n.halted:
	case <-time.After(maxDrain):
		n.options.Logger.Error("raft is unresponsive; stopping it", "waited", maxDrain)
	}
	stopping := n.raft.Shutdown()
	_ = n.transport.Close() // ends the exchanges that Raft waits for
	_ = stopping.Error()
	close(n.stopped)
}

// fail stops the Node because of err. Only the first error counts. It does not
// wait, so that Raft's own goroutines may call it.
func (n *Node) fail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil {
		return
	}
	n.err = err
	if !errors.Is(err, store.ErrClosed) {
		n.options.Logger.Error("consensus stopped", "err", err)
	}
	close(n.ended)
}

// Done is closed when the Node has stopped by itself or was closed. Then it
// must be closed, and Err says why.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err returns nil while the Node runs, store.ErrClosed after Close, else what
// stopped it.
func (n *Node) Err() error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.err
}

// Close stops the Node and releases the directory; another Open may follow in
// the same process. Proposals that wait are answered first.
func (n *Node) Close() error {
	n.fail(store.ErrClosed)
	return n.release()
}

func (n *Node) release() error {
	n.workers.Wait()
	err := n.transport.Close()
	if n.log != nil {
		err = errors.Join(err, n.log.Close())
	}
	return errors.Join(err, n.dir.Close())
}
