package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segmentMeta is the list of the log's segments. When it is loaded it finishes
// what a crash may have left half done: a segment is sealed by the append that
// fills it, and only then is the list told, and the next segment made. A
// process that dies in between leaves a sealed segment at the end of the list,
// on which raft-wal v0.4.1 would refuse every append for ever.
type segmentMeta struct {
	metadb.BoltMetaDB
	segmentSize int
	// oldest is the ID of the first segment, and next that of the one to be created.
	oldest, next atomic.Uint64
}

// CommitState implements types.MetaStore.
func (m *segmentMeta) CommitState(state types.PersistentState) error {
	err := m.BoltMetaDB.CommitState(state)
	if err == nil && len(state.Segments) > 0 {
		m.oldest.Store(state.Segments[0].ID)
		m.next.Store(state.NextSegmentID)
	}
	return err
}

// Load implements types.MetaStore.
func (m *segmentMeta) Load(dir string) (types.PersistentState, error) {
	state, err := m.BoltMetaDB.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return state, err
	}
	m.next.Store(state.NextSegmentID)
	tail := &state.Segments[len(state.Segments)-1]
	if !tail.SealTime.IsZero() {
		return state, nil
	}
	writer, err := segment.NewFiler(dir, walfs.New()).RecoverTail(*tail)
	if errors.Is(err, fs.ErrNotExist) {
		return state, nil // raft-wal makes it
	}
	if err != nil {
		return state, fmt.Errorf("recover last segment: %w", err)
	}
	sealed, indexStart, err := writer.Sealed()
	last := writer.LastIndex()
	if err == nil && sealed {
		sealed, err = keepIndexIfWhole(dir, *tail, writer, int64(indexStart))
	}
	if err := errors.Join(err, writer.Close()); err != nil {
		return state, fmt.Errorf("recover last segment: %w", err)
	}
	if !sealed {
		return state, nil
	}
	now := time.Now()
	tail.SealTime, tail.MaxIndex, tail.IndexStart = now, last, indexStart
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1,
		SizeLimit: uint32(m.segmentSize), Codec: tail.Codec, CreateTime: now,
	})
	state.NextSegmentID++
	if err := m.CommitState(state); err != nil {
		return state, fmt.Errorf("list the segment after %d: %w", last, err)
	}
	return state, nil
}

// A segment's index is a frame header, followed by the offset of each entry.
const frameHeaderSize, offsetSize = 8, 4

// keepIndexIfWhole reports whether a segment's index locates all its recovered entries, and
// otherwise cuts the index off. raft-wal calls a segment sealed as soon as it finds the header
// of an index, even if a crash tore the append that wrote it.
func keepIndexIfWhole(dir string, info types.SegmentInfo, writer types.SegmentWriter, indexStart int64) (isWhole bool, _ error) {
	frames, ok := writer.(*segment.Writer)
	if !ok {
		return false, fmt.Errorf("unexpected segment writer %T", writer)
	}

	first := max(info.BaseIndex, info.MinIndex) // The earlier entries are compacted.
	var want []byte
	for index := first; index <= writer.LastIndex(); index++ {
		offset, err := frames.OffsetForFrame(index)
		if err != nil {
			return false, err
		}
		want = binary.LittleEndian.AppendUint32(want, offset)
	}

	f, err := os.OpenFile(filepath.Join(dir, segment.FileName(info)), os.O_RDWR, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()

	stored := make([]byte, len(want))
	if _, err := f.ReadAt(stored, indexStart+offsetSize*int64(first-info.BaseIndex)); err != nil && err != io.EOF {
		return false, err
	}
	if len(want) > 0 && bytes.Equal(stored, want) {
		return true, nil
	}

	if err := f.Truncate(indexStart - frameHeaderSize); err != nil {
		return false, err
	}
	return false, f.Sync()
}
