package localvolume

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// maxHoles bounds the zeros that a volume's sparse files make a copy read.
	maxHoles = 64 << 30
	// maxDepth bounds the open directories of a walk. No path that Linux accepts is deeper.
	maxDepth = unix.PathMax / 2
	// maxXattr is the largest attribute, and the longest list of attribute names.
	maxXattr = 64 << 10
)

// fileID identifies an inode.
type fileID struct{ device, inode uint64 }

// fileVersion tells the states of an inode apart.
type fileVersion struct {
	size              int64
	modified, changed unix.Timespec
}

func newFileID(stat *unix.Stat_t) fileID {
	return fileID{device: uint64(stat.Dev), inode: stat.Ino}
}

func newFileVersion(stat *unix.Stat_t) fileVersion {
	return fileVersion{size: stat.Size, modified: stat.Mtim, changed: stat.Ctim}
}

// entry is an item of an archive. It is smaller than a tar.Header, since a spool keeps many.
type entry struct {
	name, link string
	// kind is the type flag of tar.
	kind           byte
	mode, uid, gid uint32
	id             fileID
	version        fileVersion
	// diskBytes is the space that the inode takes.
	diskBytes int64
	// xattrs are PAX records.
	xattrs map[string]string
}

// opener opens a regular file, and sets the xattrs of its entry.
type opener func() (*os.File, error)

// walker reads a tree that a container may change at any time. It resolves one name at a
// time in an open directory, and follows no link.
type walker struct {
	visit  func(*entry, opener) error
	isLive bool
	buffer []byte
	// links has the first name of each inode with several.
	links   map[fileID]string
	holes   int64
	summary treeSummary
}

// walkTree visits the entries of a directory in the order of an archive. It omits sockets
// and device nodes. A live walk also omits what it cannot read, such as a deleted file.
func walkTree(ctx context.Context, dir string, isLive bool, visit func(*entry, opener) error) (treeSummary, error) {
	root, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return treeSummary{}, err
	}
	defer root.Close()

	w := &walker{visit: visit, isLive: isLive, buffer: make([]byte, maxXattr), links: map[fileID]string{}}
	err = w.walk(ctx, int(root.Fd()), ".", 0)
	return w.summary, err
}

func (w *walker) walk(ctx context.Context, parent int, name string, depth int) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	var stat unix.Stat_t
	if err := unix.Fstatat(parent, path.Base(name), &stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return w.explain("stat", name, err)
	}
	e := &entry{
		name: name, mode: stat.Mode & 0o7777, uid: stat.Uid, gid: stat.Gid,
		id: newFileID(&stat), version: newFileVersion(&stat), diskBytes: stat.Blocks * 512,
	}

	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFDIR:
		return w.walkDir(ctx, parent, e, depth)
	case unix.S_IFREG:
		return w.visitFile(parent, e, stat.Nlink > 1)
	case unix.S_IFIFO:
		e.kind = tar.TypeFifo
		return w.visit(e, nil)
	case unix.S_IFLNK:
		n, err := unix.Readlinkat(parent, path.Base(name), w.buffer)
		if err != nil {
			return w.explain("readlink", name, err)
		}
		e.kind, e.link = tar.TypeSymlink, string(w.buffer[:n])
		return w.visit(e, nil)
	case unix.S_IFBLK, unix.S_IFCHR:
		w.summary.devices++
	}
	return nil
}

// explain returns nil in a live walk, because the walk during the pause reports what persists.
func (w *walker) explain(operation, name string, err error) error {
	if w.isLive {
		return nil
	}
	return &fs.PathError{Op: operation, Path: name, Err: err}
}

func (w *walker) walkDir(ctx context.Context, parent int, e *entry, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("its directories below %.100q are nested more than %d deep; remove them", e.name, maxDepth)
	}

	fd, err := unix.Openat(parent, path.Base(e.name), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return w.explain("open", e.name, err)
	}
	dir := os.NewFile(uintptr(fd), e.name)
	defer dir.Close()

	e.kind = tar.TypeDir
	e.xattrs, err = w.readXattrs(fd)
	if err != nil {
		return w.explain("read the attributes of", e.name, err)
	}
	names, err := dir.Readdirnames(0)
	if err != nil {
		return w.explain("list", e.name, err)
	}

	w.summary.bytes += e.diskBytes
	if err := w.visit(e, nil); err != nil {
		return err
	}

	slices.Sort(names)
	for _, name := range names {
		if err := w.walk(ctx, fd, path.Join(e.name, name), depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) visitFile(parent int, e *entry, hasLinks bool) error {
	if first, isLink := w.links[e.id]; isLink {
		e.kind, e.link = tar.TypeLink, first
		return w.visit(e, nil)
	}
	if hasLinks {
		w.links[e.id] = e.name
	}

	w.summary.bytes += e.diskBytes
	w.holes += max(0, e.version.size-e.diskBytes)
	if w.holes > maxHoles {
		return fmt.Errorf("its sparse files, such as %q, have more than %d GiB of holes; shrink or remove them", e.name, maxHoles>>30)
	}

	e.kind = tar.TypeReg
	return w.visit(e, func() (*os.File, error) {
		fd, err := openRegular(parent, e)
		if err != nil {
			return nil, &fs.PathError{Op: "open", Path: e.name, Err: err}
		}

		e.xattrs, err = w.readXattrs(fd)
		if err != nil {
			unix.Close(fd)
			return nil, fmt.Errorf("read the attributes of %q: %w", e.name, err)
		}
		return os.NewFile(uintptr(fd), e.name), nil
	})
}

// openRegular checks the inode before it opens it, since opening a pipe or a device
// that has replaced the file would have effects.
func openRegular(parent int, e *entry) (int, error) {
	handle, err := unix.Openat(parent, path.Base(e.name), unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(handle)

	var stat unix.Stat_t
	if err := unix.Fstat(handle, &stat); err != nil {
		return -1, err
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFREG || newFileID(&stat) != e.id {
		return -1, errors.New("it was replaced during the copy")
	}

	// O_NONBLOCK keeps a lease from delaying the call.
	return unix.Open("/proc/self/fd/"+strconv.Itoa(handle), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
}

func (w *walker) readXattrs(fd int) (map[string]string, error) {
	n, err := unix.Flistxattr(fd, w.buffer)
	if errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var records map[string]string
	for name := range strings.SplitSeq(string(w.buffer[:n]), "\x00") {
		if !isPortableXattr(name) {
			continue
		}

		size, err := unix.Fgetxattr(fd, name, w.buffer)
		if err != nil {
			return nil, err
		}
		if records == nil {
			records = map[string]string{}
		}
		records[xattrRecord+name] = string(w.buffer[:size])
	}
	return records, nil
}
