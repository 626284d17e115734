package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"

	"github.com/writ-dev/writ/internal/seal"
)

// logStore is the write-ahead log, for entries and for Raft's few variables. It is
// raft-wal and not raft-boltdb by measurement: 64 writers of 2 KiB made 36,900 entries
// a second durable with the one, and 11,300 with the other.
// After a failed write raft-wal's memory and its file may differ, so the first
// failure stops the Node: the next start reads what really is on disk.
type logStore struct {
	*wal.WAL
	dir  *directory
	meta *segmentMeta
	keys *seal.Ring // nil writes entries as they are
	fail func(error)

	writing sync.Mutex // keeps synced in step with the log
	synced  *watermark
}

// A follower whose last entries differ from a snapshot would install it for ever if
// its log were not known to be without gaps (hashicorp/raft issue 697).
var _ raft.MonotonicLogStore = (*logStore)(nil)

func openLog(dir *directory, segmentSize int, keys *seal.Ring, logger hclog.Logger, fail func(error)) (*logStore, error) {
	path := filepath.Join(dir.path, "wal")
	if err := makeDir(path); err != nil {
		return nil, err
	}
	meta := &segmentMeta{segmentSize: segmentSize}
	l := &logStore{dir: dir, meta: meta, keys: keys, fail: fail}
	if err := l.openFiles(path, logger); err != nil {
		return nil, errors.Join(dir.explainRead(fmt.Errorf("open log %s: %w", path, err)), closeMeta(meta))
	}
	return l, nil
}

func (l *logStore) openFiles(path string, logger hclog.Logger) (err error) {
	defer recoverDamage(&err)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // bbolt maps its file, which may be truncated
	if l.WAL, err = wal.Open(path, wal.WithMetaStore(l.meta), wal.WithSegmentSize(l.meta.segmentSize), wal.WithLogger(logger.Named("wal"))); err != nil {
		return err
	}
	if l.synced, err = openWatermark(l.dir); err != nil {
		return errors.Join(err, l.WAL.Close())
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *logStore) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs appends entries and syncs them with one write.
func (l *logStore) StoreLogs(entries []*raft.Log) error {
	if l.keys != nil {
		entries = sealEntries(l.keys, entries)
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	err := l.WAL.StoreLogs(addChecksums(entries))
	if err == nil && len(entries) > 0 {
		err = l.synced.set(entries[len(entries)-1].Index)
	}
	return l.check("append to", err)
}

// GetLog reads an entry. One that cannot be opened stops the Node.
func (l *logStore) GetLog(index uint64, entry *raft.Log) error {
	// Until it is reopened, raft-wal still returns what was compacted in its last segment.
	if first, _ := l.FirstIndex(); index < first {
		return raft.ErrLogNotFound
	}
	if err := l.readVerified(index, entry); err != nil {
		first, last, closed := l.readRange()
		if closed != nil {
			return closed
		}
		if errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, os.ErrClosed) || index < first || index > last {
			return raft.ErrLogNotFound // also if it was deleted during the read
		}
		err = l.dir.explainRead(fmt.Errorf("log entry %d: %w", index, err))
		l.fail(err)
		return err
	}
	if err := openEntry(l.keys, entry); err != nil {
		l.fail(err)
		return err
	}
	return nil
}

// DeleteRange drops entries from one end of the log.
func (l *logStore) DeleteRange(first, last uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if last >= l.synced.index && first > 0 {
		if err := l.synced.set(first - 1); err != nil {
			return l.check("truncate", err)
		}
	}
	return l.check("truncate", l.WAL.DeleteRange(first, last))
}

func (l *logStore) readRange() (first, last uint64, err error) {
	if first, err = l.FirstIndex(); err == nil {
		last, err = l.LastIndex()
	}
	return first, last, err
}

// Set implements raft.StableStore.
func (l *logStore) Set(key, value []byte) error {
	return l.check("write metadata of", l.WAL.Set(key, value))
}

// SetUint64 implements raft.StableStore.
func (l *logStore) SetUint64(key []byte, value uint64) error {
	return l.check("write metadata of", l.WAL.SetUint64(key, value))
}

func (l *logStore) check(what string, err error) error {
	if err == nil || errors.Is(err, wal.ErrClosed) {
		return err
	}
	if errors.Is(err, types.ErrSealed) {
		// raft-wal makes the next segment in the background and tells nobody
		// when it cannot.
		err = fmt.Errorf("create the next segment: %w", err)
	}
	err = l.dir.explainWrite(what+" log", err)
	l.fail(err)
	return err
}

// Close closes the files. Raft must have stopped.
func (l *logStore) Close() error {
	_ = l.synced.file.Close() // it is only a lower bound
	if err := errors.Join(l.WAL.Close(), closeMeta(l.meta)); err != nil {
		return fmt.Errorf("close log in %s: %w", l.dir.path, err)
	}
	return nil
}

func closeMeta(m *segmentMeta) error {
	if err := m.Close(); err != nil && !errors.Is(err, metadb.ErrUnintialized) {
		return err
	}
	return nil
}
