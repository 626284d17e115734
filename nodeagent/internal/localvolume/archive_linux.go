package localvolume

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/section"
)

// Containers control the content of volumes and dumps, so every path goes through
// os.Root. containerd's extraction, which images use, would treat files named
// .wh.* as deletions.

const (
	xattrRecord = "SCHILY.xattr."
	bufferSize  = 256 << 10
	// maxHoles bounds the zeros that a volume's sparse files make a copy read.
	maxHoles = 64 << 30
	// syncEvery keeps the last sync of a restore short.
	syncEvery = 64 << 20
)

// isPortableXattr excludes attributes that belong to the host.
func isPortableXattr(name string) bool {
	return strings.HasPrefix(name, "user.") || strings.HasPrefix(name, "system.posix_acl_") || name == "security.capability"
}

type packer struct {
	root   *os.Root
	out    *tar.Writer
	buffer []byte
	// links has the first name of each inode with several.
	links        map[uint64]string
	bytes, holes int64
	devices      int
}

// packTree writes a directory as a tar archive. It omits sockets, and counts the
// device nodes that it omits. size is the disk space that the files take.
func packTree(w io.Writer, dir string) (size int64, devices int, _ error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return 0, 0, err
	}
	defer root.Close()
	p := &packer{root: root, out: tar.NewWriter(w), buffer: make([]byte, bufferSize), links: map[uint64]string{}}
	if err := p.pack("."); err != nil {
		return 0, 0, err
	}
	return p.bytes, p.devices, p.out.Close()
}

func (p *packer) pack(name string) error {
	info, err := p.root.Lstat(name)
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	h := &tar.Header{Name: name, Mode: int64(stat.Mode & 0o7777), Uid: int(stat.Uid), Gid: int(stat.Gid), ModTime: info.ModTime(), Format: tar.FormatPAX}
	switch first, linked := p.links[stat.Ino]; {
	case info.Mode()&fs.ModeSocket != 0:
		return nil
	case info.Mode()&fs.ModeDevice != 0:
		p.devices++
		return nil
	case linked:
		h.Typeflag, h.Linkname = tar.TypeLink, first
	case info.Mode()&fs.ModeNamedPipe != 0:
		h.Typeflag = tar.TypeFifo
	case info.Mode()&fs.ModeSymlink != 0:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = p.root.Readlink(name); err != nil {
			return err
		}
	default:
		return p.packContent(h, info, stat)
	}
	return p.out.WriteHeader(h)
}

func (p *packer) packContent(h *tar.Header, info fs.FileInfo, stat *syscall.Stat_t) error {
	f, err := p.root.OpenFile(h.Name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if h.PAXRecords, err = p.readXattrs(f); err != nil {
		return fmt.Errorf("read the attributes of %q: %w", h.Name, err)
	}
	p.bytes += stat.Blocks * 512
	if info.IsDir() {
		h.Typeflag = tar.TypeDir
		names, err := f.Readdirnames(0)
		if err = errors.Join(err, f.Close(), p.out.WriteHeader(h)); err != nil {
			return err
		}
		slices.Sort(names)
		for _, name := range names {
			if err := p.pack(path.Join(h.Name, name)); err != nil {
				return err
			}
		}
		return nil
	}
	if p.holes += max(0, stat.Size-stat.Blocks*512); p.holes > maxHoles {
		return fmt.Errorf("its sparse files, such as %q, have more than %d GiB of holes; shrink or remove them", h.Name, maxHoles>>30)
	}
	if stat.Nlink > 1 {
		p.links[stat.Ino] = h.Name
	}
	h.Typeflag, h.Size = tar.TypeReg, stat.Size
	if err := p.out.WriteHeader(h); err != nil {
		return err
	}
	_, err = io.CopyBuffer(p.out, io.LimitReader(f, h.Size), p.buffer)
	return err
}

func (p *packer) readXattrs(f *os.File) (map[string]string, error) {
	const maxXattr = 64 << 10
	n, err := unix.Flistxattr(int(f.Fd()), p.buffer[:maxXattr])
	if errors.Is(err, unix.ENOTSUP) || err == nil && n == 0 {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	records := map[string]string{}
	for name := range strings.SplitSeq(string(p.buffer[:n]), "\x00") {
		if !isPortableXattr(name) {
			continue
		}
		if n, err = unix.Fgetxattr(int(f.Fd()), name, p.buffer[:maxXattr]); err != nil {
			return nil, err
		}
		records[xattrRecord+name] = string(p.buffer[:n])
	}
	return records, nil
}

// unpackTree extracts a tar archive into a directory that no container uses.
func unpackTree(r io.Reader, root *os.Root) error {
	in, buffer := tar.NewReader(r), make([]byte, bufferSize)
	var dirs []*tar.Header
	for {
		h, err := in.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return err
		}
		if h.Name = path.Clean(h.Name); h.Typeflag == tar.TypeDir {
			dirs = append(dirs, h)
		}
		if err := unpackEntry(root, h, in, buffer); err != nil {
			return err
		}
	}
	// Entries change their directory's time, and would inherit its default ACL.
	for _, h := range slices.Backward(dirs) {
		if err := setAttributes(root, h); err != nil {
			return err
		}
	}
	return nil
}

func unpackEntry(root *os.Root, h *tar.Header, content io.Reader, buffer []byte) (err error) {
	if err := errors.Join(validateEntry(h), root.MkdirAll(path.Dir(h.Name), 0o755)); err != nil {
		return err
	}
	if h.Typeflag == tar.TypeDir {
		return root.MkdirAll(h.Name, 0o700)
	}
	_ = root.Remove(h.Name) // A later entry replaces an earlier one.
	switch h.Typeflag {
	case tar.TypeLink:
		return root.Link(h.Linkname, h.Name)
	case tar.TypeSymlink:
		return errors.Join(root.Symlink(h.Linkname, h.Name), root.Lchown(h.Name, h.Uid, h.Gid))
	case tar.TypeFifo:
		err = createFIFO(root, h.Name)
	default:
		err = createFile(root, h.Name, content, buffer)
	}
	if err != nil {
		return err
	}
	return setAttributes(root, h)
}

func createFIFO(root *os.Root, name string) error {
	dir, err := root.Open(path.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	return os.NewSyscallError("mkfifo "+name, unix.Mkfifoat(int(dir.Fd()), path.Base(name), 0o600))
}

// createFile leaves a hole for each run of zeros, so that sparse files stay small.
func createFile(root *os.Root, name string, content io.Reader, buffer []byte) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	for offset := int64(0); ; {
		n, readErr := fillBuffer(content, buffer)
		if bytes.Count(buffer[:n], []byte{0}) < n {
			_, err = f.WriteAt(buffer[:n], offset)
		}
		if offset += int64(n); err == nil && n > 0 && offset%syncEvery == 0 {
			err = f.Sync()
		}
		switch {
		case err != nil:
			return err
		case readErr == io.EOF:
			return errors.Join(f.Truncate(offset), f.Close())
		case readErr != nil:
			return readErr
		}
	}
}

// fillBuffer differs from io.ReadFull in that it tells an end from a truncation.
func fillBuffer(r io.Reader, buffer []byte) (n int, err error) {
	for n < len(buffer) && err == nil {
		var more int
		more, err = r.Read(buffer[n:])
		n += more
	}
	return n, err
}

// setAttributes sets the owner first, because that clears set-user-ID bits and capabilities.
func setAttributes(root *os.Root, h *tar.Header) error {
	f, err := root.OpenFile(h.Name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Chown(h.Uid, h.Gid); err != nil {
		return fmt.Errorf("give %q to %d:%d: %w; the agent needs root or subordinate IDs for that", h.Name, h.Uid, h.Gid, errors.Unwrap(err))
	}
	for key, value := range h.PAXRecords {
		if name, ok := strings.CutPrefix(key, xattrRecord); ok && isPortableXattr(name) {
			if err := unix.Fsetxattr(int(f.Fd()), name, []byte(value), 0); err != nil {
				return fmt.Errorf("set the attribute %s of %q: %w", name, h.Name, err)
			}
		}
	}
	return errors.Join(f.Chmod(h.FileInfo().Mode()), root.Chtimes(h.Name, h.ModTime, h.ModTime))
}

// copyOwner gives a dump the owner and mode of what it replaces in a volume, if that exists.
func copyOwner(d *section.Dump, dir string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	if info, err := root.Stat(d.Path); err == nil && info.IsDir() == d.Archive {
		stat := info.Sys().(*syscall.Stat_t)
		d.UID, d.GID, d.Mode = int(stat.Uid), int(stat.Gid), info.Mode().Perm()
	}
}
