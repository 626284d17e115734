// Package atomicfile writes files and directories that survive a crash or a power
// cut: a reader sees the old content or the new, and a call returns only when its
// result is on disk.
//
// A replaced file keeps its mode and, if the caller may set them, its owner and
// group. It loses its other hard links and its extended attributes. Symbolic links
// are followed and kept. A failed write leaves no temporary file.
//
//	err := atomicfile.WriteFile(path, data, atomicfile.Options{Mode: 0o644})
package atomicfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	temporaryPrefix, temporarySuffix = ".writ-", ".tmp"
	// lockedPrefix begins the name of a temporary file that its writer keeps locked.
	lockedPrefix = temporaryPrefix + "locked-"
	// leftoverAge is how long a temporary file is unmodified before it counts as abandoned.
	leftoverAge = time.Hour
)

// Options describe a file or directory to write.
type Options struct {
	// Mode applies, less the umask, to a new file or directory.
	Mode fs.FileMode
	// Secret also applies Mode if the replaced file is accessible to all users, or
	// to a group that cannot be kept.
	Secret bool
	// InheritOwner gives what root creates to the owner of the parent directory, so
	// that root does not lock a user out of that user's data directory. It has no
	// effect in a directory that all users can write to.
	InheritOwner bool
	// Exclusive fails with fs.ErrExist if the name exists, even as a symbolic link.
	Exclusive bool
	// ReplaceLink replaces a symbolic link instead of its target. It is for names in
	// a generated tree.
	ReplaceLink bool
	// NoSync skips the syncs, so a power cut may damage the file. It is for content
	// that is verified when it is read, or that SyncTree syncs later.
	NoSync bool
	// Lock locks the temporary file, so that RemoveLeftovers can delete it as soon as its
	// writer has been killed. It is for large files.
	Lock bool
}

// WriteFile creates or replaces a file.
func WriteFile(path string, data []byte, o Options) error {
	return Write(path, o, fillWith(data))
}

// Write is WriteFile for content that fill writes to a temporary file. It may also
// read that file, and must not close it.
func Write(path string, o Options, fill func(*os.File) error) error {
	return write(host{}, path, o, fill)
}

// WriteFileIn is WriteFile for a name that must not lead out of root.
func WriteFileIn(root *os.Root, name string, data []byte, o Options) error {
	return write(root, filepath.FromSlash(name), o, fillWith(data))
}

// WriteOutput is WriteFile for a path that a user names as a command's output. It
// writes in place to what cannot be replaced: a device, a pipe, /dev/stdout, a mount
// point, or a file in a directory that is not writable.
func WriteOutput(path string, data []byte, mode fs.FileMode) error {
	err := WriteFile(path, data, Options{Mode: mode})
	for _, cause := range []error{errNotRegular, fs.ErrPermission, syscall.EBUSY, syscall.EROFS} {
		if errors.Is(err, cause) {
			return os.WriteFile(path, data, mode)
		}
	}
	return err
}

func fillWith(data []byte) func(*os.File) error {
	return func(f *os.File) error {
		_, err := f.Write(data)
		return err
	}
}

func write(fsys fileSystem, path string, o Options, fill func(*os.File) error) error {
	t, err := openTarget(fsys, path, o)
	if err == nil {
		defer t.dir.Close()
		err = t.replace(o, fill)
	}
	if err == nil {
		return nil
	}
	// The temporary name means nothing to a user.
	switch e := err.(type) {
	case *fs.PathError:
		err = e.Err
	case *os.LinkError:
		err = e.Err
	}
	return &fs.PathError{Op: "write", Path: path, Err: err}
}

func (t target) replace(o Options, fill func(*os.File) error) error {
	temporary, mode := temporaryPrefix+rand.Text()+temporarySuffix, o.Mode
	if o.Lock {
		temporary = lockedPrefix + rand.Text() + temporarySuffix
	}
	if t.old != nil {
		mode &= 0o600 // until it has the old file's owner
	}
	f, err := t.dir.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if o.Lock {
		tryLock(f) // Where this fails, RemoveLeftovers gets no lock either.
	}
	if err = t.setAttributes(f, o); err == nil {
		err = fill(f)
	}
	if err == nil && !o.NoSync {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = t.publish(temporary, o.Exclusive)
	}
	if err != nil || o.Exclusive {
		_ = t.dir.Remove(temporary)
	}
	if err != nil || o.NoSync {
		return err
	}
	return syncOpenedDir(t.dir.Open("."))
}

func (t target) setAttributes(f *os.File, o Options) error {
	if t.old == nil {
		if !o.InheritOwner {
			return nil
		}
		return inheritOwner(f, t.dirInfo)
	}
	keptGroup, err := copyOwner(f, t.old)
	if err != nil {
		return err
	}
	mode := t.old.Mode().Perm()
	if o.Secret && (mode&0o007 != 0 || !keptGroup) {
		mode = o.Mode
	}
	if err := f.Chmod(mode); !isRefused(err) {
		return err
	}
	return nil // The file system has no modes.
}

func (t target) publish(temporary string, exclusive bool) error {
	if exclusive {
		err := t.dir.Link(temporary, t.name)
		if !isRefused(err) {
			return err
		}
		// The file system has no hard links, so openTarget's check must do.
	}
	return t.dir.Rename(temporary, t.name)
}

// isRefused reports whether the caller or the file system cannot do an operation at all.
func isRefused(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL)
}

// OpenLockFile opens a file for reading and writing, and creates it empty if it is
// missing. It uses o.Mode and o.InheritOwner, and syncs nothing.
func OpenLockFile(path string, o Options) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, o.Mode)
	if errors.Is(err, fs.ErrExist) {
		return os.OpenFile(path, os.O_RDWR|os.O_CREATE, o.Mode)
	}
	if err != nil || !o.InheritOwner {
		return f, err
	}
	parent, err := os.Stat(filepath.Dir(path))
	if err == nil {
		err = inheritOwner(f, parent)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("set the owner of %s: %w", path, err), f.Close())
	}
	return f, nil
}

// RemoveLeftovers removes the temporary files that killed processes left in dir an
// hour or more ago, or at any time with Options.Lock. What it cannot remove stays for
// the next call.
func RemoveLeftovers(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), temporaryPrefix) || !strings.HasSuffix(e.Name(), temporarySuffix) {
			continue
		}

		path := filepath.Join(dir, e.Name())
		if info, err := e.Info(); err == nil && isAbandoned(path, info) {
			_ = os.Remove(path)
		}
	}
}

func isAbandoned(path string, info fs.FileInfo) bool {
	isOld := time.Since(info.ModTime()) > leftoverAge
	wasLocked := strings.HasPrefix(info.Name(), lockedPrefix) && info.Mode().IsRegular() && info.Size() > 0
	if !wasLocked {
		return isOld
	}

	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return isOld
	}
	defer f.Close()

	isLocked, isSupported := tryLock(f)
	return isLocked || (isOld && !isSupported)
}
