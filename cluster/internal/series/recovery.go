package series

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// retryPeriod is how often the store tries again to read or write what it could not.
const retryPeriod = 15 * time.Second

// loadBlock adds a block of an earlier run. It removes a corrupt one, and keeps one that
// it cannot read for another attempt. Other directories are not the store's.
func (s *Store) loadBlock(dir string) {
	delete(s.unreadable, dir)
	b, err := openBlock(dir)

	switch {
	case errors.Is(err, errNoBlock):
	case err == nil:
		s.mu.Lock()
		s.blocks = slices.SortedFunc(slices.Values(append(s.blocks, b)), func(a, b *block) int { return cmp.Compare(a.first, b.first) })
		s.mu.Unlock()
	case isCorrupt(dir, err):
		s.blockFailure = errors.Join(fmt.Errorf("removed the damaged block %s: %w", dir, err), os.RemoveAll(dir))
	default:
		s.unreadable[dir] = fmt.Errorf("read the block %s: %w", dir, err)
	}
}

// isCorrupt tells a fault of a block's files from one of the machine, such as missing
// rights, too many open files or a failing disk.
func isCorrupt(dir string, err error) bool {
	if _, isOfSystem := errors.AsType[syscall.Errno](err); !isOfSystem || errors.Is(err, fs.ErrNotExist) {
		return true
	}

	// The system refuses to map an empty file.
	hasEmptyFile := false
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() && info.Size() == 0 {
			hasEmptyFile = true
		}
		return nil
	})
	return hasEmptyFile
}

// retryFailures reads the unreadable blocks, and saves the samples that the journal lacks.
// The caller holds s.writing.
func (s *Store) retryFailures(now time.Time) {
	if now.Sub(s.retried).Abs() < retryPeriod {
		return
	}
	s.retried = now

	for _, dir := range slices.Collect(maps.Keys(s.unreadable)) {
		s.loadBlock(dir)
	}

	// A journal that could not be read stays for a restart, until its block is due.
	if s.failure == nil || errors.Is(s.failure, errUnreadJournal) || len(s.head.series) == 0 {
		return
	}
	if written, err := s.writeHead(); err == nil {
		s.blockFailure = nil
		s.replaceHead(written, now)
	}
}
