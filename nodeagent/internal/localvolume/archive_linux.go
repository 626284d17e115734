package localvolume

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/section"
)

// Containers control the content of volumes and dumps, so every path that is
// unpacked goes through os.Root. containerd's extraction, which images use, would
// treat files named .wh.* as deletions.

const (
	xattrRecord = "SCHILY.xattr."
	bufferSize  = 256 << 10
	// syncEvery keeps the last sync of a restore short.
	syncEvery = 64 << 20
)

// isPortableXattr excludes attributes that belong to the host.
func isPortableXattr(name string) bool {
	return strings.HasPrefix(name, "user.") || strings.HasPrefix(name, "system.posix_acl_") || name == "security.capability"
}

// packTree writes a directory that does not change as a tar archive.
func packTree(ctx context.Context, w io.Writer, dir string) (treeSummary, error) {
	out, buffer := tar.NewWriter(w), make([]byte, bufferSize)
	summary, err := walkTree(ctx, dir, false, func(e *entry, open opener) error {
		if e.kind != tar.TypeReg {
			return packEntry(out, e, nil, buffer)
		}

		f, err := open()
		if err != nil {
			return err
		}
		defer f.Close()

		// A large file must not outlast the context.
		defer context.AfterFunc(ctx, func() { f.Close() })()
		return packEntry(out, e, f, buffer)
	})
	if err != nil {
		return summary, err
	}
	return summary, out.Close()
}

// packEntry reads content only for a regular file.
func packEntry(out *tar.Writer, e *entry, content io.Reader, buffer []byte) error {
	h := &tar.Header{
		Typeflag: e.kind, Name: e.name, Linkname: e.link, Format: tar.FormatPAX, PAXRecords: e.xattrs,
		Mode: int64(e.mode), Uid: int(e.uid), Gid: int(e.gid), ModTime: time.Unix(e.version.modified.Unix()),
	}
	if e.kind != tar.TypeReg {
		return out.WriteHeader(h)
	}

	h.Size = e.version.size
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	_, err := io.CopyBuffer(out, io.LimitReader(content, h.Size), buffer)
	return err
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
