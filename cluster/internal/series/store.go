// Package series stores the history of metrics on one server, outside Raft.
//
// The last two hours are in memory, with a journal that restores them after a crash.
// Older samples are in immutable blocks of Prometheus' index and chunk files:
//
//	v1/journal          length, CRC-32 and body of each of Prometheus' log records
//	v1/FIRST-LAST/      a block, named by its times in milliseconds
//
// Prometheus' own database is not used, because it links three cloud SDKs.
//
// Every series belongs to a tenant, and a query sees only the tenants that it is given.
package series

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

const (
	// Retention is how long samples are kept.
	Retention = 8 * 24 * time.Hour
	// DefaultMaxBytes bounds the blocks.
	DefaultMaxBytes = 2 << 30
	// MaxGroupSeries bounds the series of a Group in one block, and MaxDeclaredSeries
	// those of all Groups that are Declared.
	MaxGroupSeries, MaxDeclaredSeries = 25_000, 100_000

	blockDuration = 2 * time.Hour
	// labelTenant never leaves this package.
	labelTenant = "__tenant__"
)

// Options configure a Store. Dir is required.
type Options struct {
	Dir      string
	MaxBytes int64
	// IsDiskLow reports whether to stop writing; it may be nil.
	IsDiskLow func() bool
}

// Group is the series that are recorded together, and share a limit.
type Group struct {
	// Tenant must not be empty.
	Tenant string
	// Declared separates an application's own series from the built-in ones.
	Declared bool
}

// Sample is a value of the series with these labels.
type Sample struct {
	Labels labels.Labels
	Value  float64
}

// Store is safe for concurrent use.
type Store struct {
	o Options

	writing sync.Mutex // serializes writers and guards what follows
	journal *journal
	// live has the series of each group's last Append.
	live map[Group][]labels.Labels
	// failure is what was lost since the last complete block, and blockFailure with that block.
	failure, blockFailure error
	// unreadable has, by directory, why a block that may be intact could not be opened.
	unreadable map[string]error
	retried    time.Time

	mu     sync.RWMutex // guards what follows, which only a holder of writing changes
	head   *head
	blocks []*block // oldest first
}

// Open reads what earlier runs stored. It removes only what is corrupt, which Err reports.
func Open(o Options) (*Store, error) {
	o.Dir, o.MaxBytes = filepath.Join(o.Dir, "v1"), cmp.Or(o.MaxBytes, DefaultMaxBytes)
	if o.IsDiskLow == nil {
		o.IsDiskLow = func() bool { return false }
	}
	s := &Store{o: o, live: map[Group][]labels.Labels{}, unreadable: map[string]error{}, head: newHead(), journal: &journal{path: filepath.Join(o.Dir, "journal")}}
	entries, err := os.ReadDir(o.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("open the metrics store: %w", err)
	}
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		dir := filepath.Join(o.Dir, e.Name())
		if filepath.Ext(dir) == unfinishedSuffix {
			_ = os.RemoveAll(dir) // the journal still has its samples
		} else {
			s.loadBlock(dir)
		}
	}
	s.failure = s.journal.replay(s.head)
	return s, nil
}

// Append records all series of a group at one time, and ends those that it no longer
// has. It returns the new series that it dropped for a limit.
func (s *Store) Append(g Group, at time.Time, samples []Sample) (dropped []labels.Labels) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if len(samples)+len(s.live[g]) == 0 {
		return nil
	}
	s.retryFailures(at)

	t := at.UnixMilli()
	// A clock that was set back starts a block too.
	if h := s.head; len(h.series) > 0 && (t-h.first >= blockDuration.Milliseconds() || t < h.last-time.Minute.Milliseconds()) {
		s.cutBlock(at)
	}
	s.mu.Lock()
	b := s.head.appendGroup(g, t, samples, s.live[g])
	s.mu.Unlock()
	if s.live[g] = b.live; len(b.live) == 0 {
		delete(s.live, g)
	}
	if s.failure == nil { // a journal with a gap would lack series that later records refer to
		s.failure = s.write(func() error { return s.journal.add(b.series, b.samples) })
	}
	return b.dropped
}

func (s *Store) write(f func() error) error {
	if s.o.IsDiskLow() {
		return errors.New("the server's disk is nearly full")
	}
	if err := os.MkdirAll(s.o.Dir, 0o700); err != nil {
		return err
	}
	return f()
}

// cutBlock moves the head to disk, or drops it if that fails.
func (s *Store) cutBlock(now time.Time) {
	written, err := s.writeHead()
	s.blockFailure = err
	s.replaceHead(written, now)
}

func (s *Store) writeHead() (written *block, err error) {
	err = s.write(func() (err error) {
		written, err = writeBlock(s.o.Dir, s.head)
		return err
	})
	return written, err
}

// replaceHead starts an empty head. written has the old one's samples, or is nil.
func (s *Store) replaceHead(written *block, now time.Time) {
	s.mu.Lock()
	s.head = newHead()
	if written != nil {
		s.blocks = append(s.blocks, written)
	}
	s.mu.Unlock()

	s.failure = s.journal.reset()
	s.trim(now)
}

// trim removes blocks that are too old or over the size limit.
func (s *Store) trim(now time.Time) {
	var kept, removed []*block
	var size int64
	for _, b := range slices.Backward(s.blocks) {
		if size += b.size(); size > s.o.MaxBytes || b.last < now.Add(-Retention).UnixMilli() {
			removed = append(removed, b)
		} else {
			kept = append(kept, b)
		}
	}
	slices.Reverse(kept)
	s.mu.Lock()
	s.blocks = kept
	s.mu.Unlock()
	for _, b := range removed {
		s.blockFailure = errors.Join(s.blockFailure, b.close(), os.RemoveAll(b.dir))
	}
}

// Err returns why recent history is not on disk, if so. Queries see the last two hours anyway.
func (s *Store) Err() error {
	s.writing.Lock()
	defer s.writing.Unlock()

	if dirs := slices.Sorted(maps.Keys(s.unreadable)); len(dirs) > 0 {
		return cmp.Or(s.failure, s.unreadable[dirs[0]])
	}
	return cmp.Or(s.failure, s.blockFailure)
}

// Close waits for queries. The store must not be used afterwards.
func (s *Store) Close() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	blocks := s.blocks
	s.blocks = nil
	s.mu.Unlock()
	err := s.journal.close()
	for _, b := range blocks {
		err = errors.Join(err, b.close())
	}
	return err
}
