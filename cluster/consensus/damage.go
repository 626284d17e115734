package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"runtime"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// explainRead adds the remedy to an error of reading the log or a snapshot.
func (d *directory) explainRead(err error) error {
	if atomicfile.IsDiskFull(err) { // opening writes too
		return d.explainWrite("open log", err)
	}
	for _, intact := range []error{fs.ErrPermission, syscall.EMFILE, syscall.EROFS, store.ErrUnknownFormat} {
		if errors.Is(err, intact) {
			return err
		}
	}
	return fmt.Errorf("the Raft data in %s is corrupt: %w; if the cluster has other servers, run 'writ server remove %s' and join again with an empty data directory; otherwise restore a backup", d.path, err, d.member)
}

// explainWrite adds the remedy to an error of writing.
func (d *directory) explainWrite(what string, err error) error {
	return fmt.Errorf("%s in %s (%s): %w; free some space or repair the disk, then start the server again", what, d.path, d.describeFree(), err)
}

// recoverDamage is deferred around raft-wal and bbolt, which panic on some corrupt input.
func recoverDamage(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("malformed data: %v", cause)
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// computeChecksum returns an entry's checksum as a time before 1970. raft-wal verifies
// only its last write, and encryption covers only the data of commands. The checksum
// replaces AppendedAt, which is informational, so the format stays the same.
func computeChecksum(l *raft.Log) time.Time {
	head := binary.BigEndian.AppendUint64(append(place(l), byte(l.Type)), uint64(len(l.Data)))
	sum := crc32.Update(crc32.Checksum(append(head, l.Extensions...), castagnoli), castagnoli, l.Data)
	return time.Unix(-1-int64(sum), 0).UTC()
}

func addChecksums(entries []*raft.Log) []*raft.Log {
	out := make([]*raft.Log, len(entries))
	for i, l := range entries {
		out[i] = new(*l)
		out[i].AppendedAt = computeChecksum(l)
	}
	return out
}

// readVerified reads an entry as it is stored. Older versions wrote no checksum.
func (l *logStore) readVerified(index uint64, entry *raft.Log) (err error) {
	defer recoverDamage(&err)
	if err := l.WAL.GetLog(index, entry); err != nil {
		return err
	}
	sum := entry.AppendedAt
	if entry.Index != index || entry.Type > raft.LogConfiguration || !sum.IsZero() && sum.Unix() < 0 && !sum.Equal(computeChecksum(entry)) {
		return errors.New("checksum mismatch")
	}
	entry.AppendedAt = time.Time{}
	return nil
}

// checkComplete verifies that the newest snapshot and the log hold every entry that
// this server has acknowledged.
func (n *Node) checkComplete() error {
	saved, err := n.checkSnapshotFiles()
	if err != nil {
		return err
	}
	first, last, err := n.log.readRange()
	if err != nil {
		return err
	}
	if first > saved+1 {
		return n.dir.explainRead(fmt.Errorf("the snapshot with entries %d to %d is missing", saved+1, first-1))
	}
	if last = max(last, saved); last < n.log.synced.index {
		err := n.dir.explainRead(fmt.Errorf("the log is missing entries %d to %d, which were acknowledged", last+1, n.log.synced.index))
		return fmt.Errorf("%w, or accept the loss by deleting %s", err, n.dir.file(watermarkFile))
	}
	return nil
}

// haltingStore is the log as a running Raft sees it. Raft panics if it cannot store
// its term or read a committed entry, and must not continue either. So after these
// errors, which have ended the Node, the calling goroutine exits.
type haltingStore struct {
	*logStore
	halt func()
}

// GetLog implements raft.LogStore.
func (s haltingStore) GetLog(index uint64, entry *raft.Log) error {
	return s.haltOn(s.logStore.GetLog(index, entry))
}

// SetUint64 implements raft.StableStore.
func (s haltingStore) SetUint64(key []byte, value uint64) error {
	return s.haltOn(s.logStore.SetUint64(key, value))
}

func (s haltingStore) haltOn(err error) error {
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) && !errors.Is(err, wal.ErrClosed) {
		s.halt()
		runtime.Goexit()
	}
	return err
}
