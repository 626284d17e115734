package localvolume

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/sleep"
)

const (
	maxLivePasses = 6
	// smallPassBytes is so little that a further live pass would not shorten the pause.
	smallPassBytes = 2 << 20
	// A file of largeFileBytes is copied at most maxLiveCopies times while its pods run.
	largeFileBytes, maxLiveCopies = 8 << 20, 2
	// maxIndexBytes bounds the memory that a tenant's files take. An entry needs about
	// entryBytes, plus its names and attributes.
	maxIndexBytes, entryBytes = 512 << 20, 400
)

// spool is a local copy of some volumes, with its index in memory. copyLive copies most
// of it while the pods run, and copyPaused makes it exact.
type spool struct {
	spoolOptions
	file   *spoolFile
	buffer []byte
	copies map[fileID]*fileCopy
	// neededBytes is the free space that the volumes needed at the start.
	neededBytes int64
	// pass numbers the walks over all volumes.
	pass int
	// copiedBytes, deferredBytes and indexBytes describe the current pass.
	copiedBytes, deferredBytes, indexBytes int64
	// hasUntrackedFiles is set if a file system does not record every write in a file's times.
	hasUntrackedFiles bool
	// trees has the result of copyPaused for each volume.
	trees []spooledTree
}

// fileCopy is the slot of a regular file.
type fileCopy struct {
	offset  int64
	version fileVersion
	xattrs  map[string]string
	// isComplete means that the slot has the content of that version.
	isComplete bool
	// attempts counts the copies of the file, and seenIn is the last pass that found it.
	attempts, seenIn int
}

type spooledTree struct {
	entries []*entry
	summary treeSummary
	err     error
}

// openSpool returns a *spoolError if the volumes do not fit.
func openSpool(ctx context.Context, o spoolOptions) (*spool, error) {
	s := &spool{spoolOptions: o, buffer: make([]byte, bufferSize), copies: map[fileID]*fileCopy{}}
	needed := int64(reserveBytes)
	for _, dir := range o.volumeDirs {
		summary, err := walkTree(ctx, dir, true, func(e *entry, _ opener) error { return s.countEntry(e) })
		if endsSpool(ctx, err) {
			return nil, err
		}
		needed += summary.bytes
	}

	spare, err := o.readSpare()
	if err != nil {
		return nil, &spoolError{err}
	}
	if spare < needed {
		return nil, &spoolError{noRoomError{needed: needed, spare: spare}}
	}

	s.neededBytes = needed
	s.file, err = createSpoolFile(ctx, o.dir, o.readSpare)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *spool) close() { s.file.close() }

// endsSpool tells an error that affects all volumes from the error of one file or volume.
func endsSpool(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || isSpoolError(err))
}

func (s *spool) countEntry(e *entry) error {
	s.indexBytes += int64(entryBytes + len(e.name) + len(e.link))
	for name, value := range e.xattrs {
		s.indexBytes += int64(entryBytes + len(name) + len(value))
	}

	if s.indexBytes > maxIndexBytes {
		return &spoolError{errTooManyFiles}
	}
	return nil
}

func (s *spool) beginPass() {
	s.pass++
	s.copiedBytes = 0
	s.deferredBytes = 0
	s.indexBytes = 0
}

// copyLive makes passes over the changing volumes for as long as they get clearly smaller.
func (s *spool) copyLive(ctx context.Context) error {
	var previous int64
	for {
		if err := s.makeLivePass(ctx); err != nil {
			return err
		}

		// The second pass may be the first that copies a new file, so the third must shrink.
		size := s.copiedBytes + s.deferredBytes
		hasStagnated := s.pass > 2 && size > previous/2
		if size <= smallPassBytes || hasStagnated || s.pass == maxLivePasses {
			return nil
		}
		previous = size

		if s.deferredBytes > smallPassBytes {
			if !sleep.For(ctx, s.settleTime) {
				return ctx.Err()
			}
		}
	}
}

func (s *spool) makeLivePass(ctx context.Context) error {
	s.beginPass()
	for _, dir := range s.volumeDirs {
		_, err := walkTree(ctx, dir, true, func(e *entry, open opener) error {
			if e.kind == tar.TypeReg && !s.reuseCopy(e) {
				// The last pass reports a file that stays unreadable.
				if err := s.copyLiveFile(ctx, e, open); endsSpool(ctx, err) {
					return err
				}
			}
			return s.countEntry(e)
		})
		if endsSpool(ctx, err) {
			return err
		}
	}

	for id, c := range s.copies {
		if c.seenIn != s.pass {
			s.file.release(c.offset, c.version.size)
			delete(s.copies, id)
		}
	}
	return nil
}

// reuseCopy reports whether the spool has a file's current version, and if so completes e.
func (s *spool) reuseCopy(e *entry) bool {
	c := s.copies[e.id]
	if c == nil {
		return false
	}

	c.seenIn = s.pass
	if !c.isComplete || c.version != e.version {
		return false
	}
	e.xattrs = c.xattrs
	return true
}

// copyLiveFile copies a file only if every later write is certain to change its version.
func (s *spool) copyLiveFile(ctx context.Context, e *entry, open opener) error {
	old := s.copies[e.id]
	keepsChanging := old != nil && old.attempts >= maxLiveCopies && e.diskBytes >= largeFileBytes
	if keepsChanging || !s.hasSettled(e.version) {
		s.deferredBytes += max(e.diskBytes, blockSize)
		return nil
	}

	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()

	if !tracksMappedWrites(f) {
		s.hasUntrackedFiles = true
		return nil
	}
	if err := flushWrites(f); err != nil {
		return err
	}

	s.copiedBytes += max(e.diskBytes, blockSize)
	return s.copyFile(ctx, e, f, true)
}

// hasSettled reports whether the last change is so old that it has ended, and that the
// next change gets another time.
func (s *spool) hasSettled(v fileVersion) bool {
	wait := s.settleTime
	if v.changed.Nsec == 0 { // The file system may store whole seconds.
		wait += time.Second
	}
	return time.Since(time.Unix(v.changed.Unix())) > wait
}

// tracksMappedWrites reports whether a write to a clean page of a shared mapping is known to
// update the file's times. On tmpfs, for example, pages are never clean.
func tracksMappedWrites(f *os.File) bool {
	var stat unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &stat) != nil {
		return false
	}

	switch uint32(stat.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		return true
	}
	return false
}

// flushWrites cleans a file's pages, which write-protects them in every mapping. Unlike
// fsync, it costs nothing for a clean file.
func flushWrites(f *os.File) error {
	// On ext4 and Btrfs, this seek waits for a long write in progress. On XFS, a read does.
	_, _ = f.Seek(0, unix.SEEK_DATA)

	const writeAndWait = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	return unix.SyncFileRange(int(f.Fd()), 0, 0, writeAndWait)
}

// copyPaused lists the volumes, which must not change meanwhile, and copies the files that
// the spool lacks. An error of a single volume is left for pack to return.
func (s *spool) copyPaused(ctx context.Context) error {
	s.beginPass()
	s.trees = make([]spooledTree, len(s.volumeDirs))
	for i, dir := range s.volumeDirs {
		tree := &s.trees[i]
		tree.summary, tree.err = walkTree(ctx, dir, false, func(e *entry, open opener) error {
			if e.kind == tar.TypeReg && !s.reuseCopy(e) {
				if err := s.copyPausedFile(ctx, e, open); err != nil {
					return err
				}
			}

			tree.entries = append(tree.entries, e)
			return s.countEntry(e)
		})
		if endsSpool(ctx, tree.err) {
			return tree.err
		}
	}
	return s.file.finish()
}

func (s *spool) copyPausedFile(ctx context.Context, e *entry, open opener) error {
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()

	s.copiedBytes += max(e.diskBytes, blockSize)
	return s.copyFile(ctx, e, f, false)
}

// copyFile replaces a file's slot. A live copy gives up as soon as the file changes.
func (s *spool) copyFile(ctx context.Context, e *entry, f *os.File, isLive bool) error {
	size := e.version.size
	c := &fileCopy{offset: s.file.allocate(size), version: e.version, xattrs: e.xattrs, attempts: 1, seenIn: s.pass}
	if old := s.copies[e.id]; old != nil {
		c.attempts += old.attempts
		if isLive || old.version.size >= largeFileBytes { // Small slots are not worth a longer pause.
			s.file.release(old.offset, old.version.size)
		}
	}
	s.copies[e.id] = c

	for position, dataEnd := int64(0), int64(0); position < size; {
		if position == dataEnd {
			position, dataEnd = findData(f, e, position)
			continue
		}

		chunk := s.buffer[:min(bufferSize, dataEnd-position)]
		if _, err := f.ReadAt(chunk, position); err != nil {
			return fmt.Errorf("copy %q: %w", e.name, err)
		}
		if err := errors.Join(ctx.Err(), s.file.writeAt(chunk, c.offset+position)); err != nil {
			return err
		}

		position += int64(len(chunk))
		if isLive && position < size && !hasVersion(f, e.version) {
			return nil
		}
	}

	c.isComplete = true
	return nil
}

func hasVersion(f *os.File, v fileVersion) bool {
	var stat unix.Stat_t
	return unix.Fstat(int(f.Fd()), &stat) == nil && newFileVersion(&stat) == v
}

// findData returns the first range at or after an offset that is not known to be a hole.
func findData(f *os.File, e *entry, offset int64) (start, end int64) {
	size := e.version.size
	if e.diskBytes >= size {
		return offset, size
	}

	start, err := f.Seek(offset, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return size, size
	}
	if err != nil {
		return offset, size
	}

	end, err = f.Seek(start, unix.SEEK_HOLE)
	if err != nil || end <= start {
		return start, size
	}
	return start, min(end, size)
}

// pack writes the archive of the volume with an index in volumeDirs, as copyPaused found it.
func (s *spool) pack(w io.Writer, volume int) (treeSummary, error) {
	tree := s.trees[volume]
	if tree.err != nil {
		return tree.summary, tree.err
	}

	out := tar.NewWriter(w)
	for _, e := range tree.entries {
		var content io.Reader
		if e.kind == tar.TypeReg {
			content = io.NewSectionReader(s.file, s.copies[e.id].offset, e.version.size)
		}
		if err := packEntry(out, e, content, s.buffer); err != nil {
			return tree.summary, err
		}
	}
	return tree.summary, out.Close()
}
