package localvolume

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	// reserveBytes is the space that a spool leaves above the threshold of disk pressure,
	// for what is written between two checks.
	reserveBytes = 64 << 20
	// A spool checks the free space after this many bytes, and after this much time.
	roomCheckBytes, roomCheckInterval = 8 << 20, 250 * time.Millisecond
	// blockSize aligns the slots, so that releasing a slot frees its blocks.
	blockSize = 4 << 10
)

// spoolFile is a sparse file without a name, so it ends with the process. It has a slot
// for each copied file. Every error of its methods is a *spoolError.
type spoolFile struct {
	file      *os.File
	readSpare func() (int64, error)
	// end is the offset of the next slot.
	end int64
	// unchecked counts the bytes since the last check of the free space.
	unchecked int64

	stopWatching context.CancelFunc
	watching     sync.WaitGroup
}

func createSpoolFile(ctx context.Context, dir string, readSpare func() (int64, error)) (*spoolFile, error) {
	file, err := createUnnamed(dir)
	if err != nil {
		return nil, wrapSpoolError(err)
	}

	f := &spoolFile{file: file, readSpare: readSpare}
	ctx, f.stopWatching = context.WithCancel(ctx)
	f.watching.Go(func() { f.watchRoom(ctx) })
	return f, nil
}

func createUnnamed(dir string) (*os.File, error) {
	file, err := os.OpenFile(dir, os.O_RDWR|os.O_EXCL|unix.O_TMPFILE, 0o600)
	if !errors.Is(err, unix.EOPNOTSUPP) {
		return file, err
	}

	file, err = os.CreateTemp(dir, ".spool-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// watchRoom frees the spool when other writers need its space, also while an upload stalls.
func (f *spoolFile) watchRoom(ctx context.Context) {
	ticker := time.NewTicker(roomCheckInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		if spare, err := f.readSpare(); err == nil && spare < reserveBytes/2 {
			f.file.Close()
			return
		}
	}
}

func (f *spoolFile) close() {
	f.stopWatching()
	f.watching.Wait()
	f.file.Close()
}

// wrapSpoolError takes a closed file for the work of watchRoom.
func wrapSpoolError(err error) error {
	switch {
	case err == nil:
		return nil
	case atomicfile.IsDiskFull(err), errors.Is(err, os.ErrClosed):
		return &spoolError{errDiskFilled}
	}
	return &spoolError{err}
}

func roundToBlocks(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

// allocate returns the offset of a new slot, which reads as zeros and takes no space yet.
func (f *spoolFile) allocate(size int64) int64 {
	offset := f.end
	f.end += roundToBlocks(size)
	return offset
}

// release frees the space of a slot. Where that fails, the checks of the free space still apply.
func (f *spoolFile) release(offset, size int64) {
	if raw, err := f.file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.Fallocate(int(fd), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, roundToBlocks(size))
		})
	}
}

func (f *spoolFile) writeAt(b []byte, offset int64) error {
	f.unchecked += roundToBlocks(int64(len(b)))
	if f.unchecked >= roomCheckBytes {
		f.unchecked = 0
		spare, err := f.readSpare()
		if err != nil {
			return wrapSpoolError(err)
		}
		if spare < reserveBytes {
			return &spoolError{errDiskFilled}
		}
	}

	_, err := f.file.WriteAt(b, offset)
	return wrapSpoolError(err)
}

// finish makes the holes at the end of the last slots readable.
func (f *spoolFile) finish() error { return wrapSpoolError(f.file.Truncate(f.end)) }

func (f *spoolFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.file.ReadAt(b, offset)
	return n, wrapSpoolError(err)
}
