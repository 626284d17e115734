package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

const watermarkFile = "acknowledged"

// watermark records an index up to which the log is known to have been synced.
// raft-wal takes damage in its last segment for a torn write, and silently drops
// everything after it. A member that voted then could elect a leader that lacks
// committed entries.
//
// It is written after each append without a sync of its own. After a power cut it
// may be too low, but never too high. The file holds the index and its complement.
type watermark struct {
	file  *os.File
	index uint64
}

func openWatermark(dir *directory) (*watermark, error) {
	file, err := os.OpenFile(dir.file(watermarkFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	var b [16]byte
	if _, err := file.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, file.Close())
	}
	index := binary.BigEndian.Uint64(b[:])
	if b != [16]byte{} && index != ^binary.BigEndian.Uint64(b[8:]) {
		return nil, errors.Join(fmt.Errorf("%s has a wrong checksum", file.Name()), file.Close())
	}
	return &watermark{file, index}, nil
}

// set must be called after an append, and before a truncation.
func (w *watermark) set(index uint64) error {
	_, err := w.file.WriteAt(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, index), ^index), 0)
	if err == nil && index < w.index {
		err = w.file.Sync()
	}
	w.index = index
	return err
}
