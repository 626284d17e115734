package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"syscall"
)

// maxSingleSyncs is the size of a tree above which one sync of its file system
// costs less than a sync of each entry.
const maxSingleSyncs = 64

// Mkdir creates a directory. It uses o.Mode, o.InheritOwner and o.NoSync.
func Mkdir(path string, o Options) error {
	if err := os.Mkdir(path, o.Mode); err != nil {
		return err
	}
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if info, err := os.Stat(parent); err == nil && o.InheritOwner && isInheritable(info) {
		want := readOwner(info)
		if err := os.Lchown(path, want.uid, want.gid); err != nil && !isRefused(err) {
			return errors.Join(err, os.Remove(path))
		}
	}
	if o.NoSync {
		return nil
	}
	return errors.Join(SyncDir(path), SyncDir(parent))
}

// MkdirAll is Mkdir for a directory and its parents, where they are missing.
func MkdirAll(path string, o Options) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	} else if err == nil {
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.ENOTDIR}
	}
	if parent := filepath.Dir(filepath.Clean(path)); parent != filepath.Clean(path) {
		if err := MkdirAll(parent, o); err != nil {
			return err
		}
	}
	err := Mkdir(path, o)
	if errors.Is(err, fs.ErrExist) {
		if info, _ := os.Stat(path); info != nil && info.IsDir() {
			return nil // Another process was faster.
		}
	}
	return err
}

// SplitExisting splits a path into its nearest ancestor that exists, which may be the path
// itself, and the slash-separated rest.
func SplitExisting(name string) (existing, rest string) {
	existing = filepath.Clean(name)
	for existing != filepath.Dir(existing) {
		if _, err := os.Stat(existing); err == nil {
			break
		}
		rest = path.Join(filepath.Base(existing), rest)
		existing = filepath.Dir(existing)
	}
	return existing, rest
}

// Remove removes a file or an empty directory durably.
func Remove(path string) error {
	if err := os.Remove(path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// Rename renames a file or directory durably. Its content must be on disk already.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// RenameTree syncs a directory tree and renames it, so that it is complete or
// absent under the new name.
func RenameTree(from, to string) error {
	if err := SyncTree(from); err != nil {
		return err
	}
	return Rename(from, to)
}

// SyncDir makes the entries of a directory durable, if its file system can.
func SyncDir(dir string) error { return syncOpenedDir(os.Open(dir)) }

func syncOpenedDir(dir *os.File, err error) error {
	if err == nil {
		defer dir.Close()
		if runtime.GOOS != "windows" {
			err = dir.Sync()
		}
	}
	if isRefused(err) {
		return nil
	}
	return err
}

// SyncTree makes a directory and everything below it durable. For a large tree, or
// one with unreadable entries, it syncs the whole file system; only Linux
// guarantees to wait for that.
func SyncTree(dir string) error {
	var files, dirs []string
	// The separator makes the walk enter dir if it is a symbolic link.
	err := filepath.WalkDir(dir+string(filepath.Separator), func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case len(files)+len(dirs) > maxSingleSyncs:
			return fs.SkipAll
		case d.IsDir():
			dirs = append(dirs, path)
		case d.Type().IsRegular():
			files = append(files, path)
		}
		return nil
	})
	if err != nil || len(files)+len(dirs) > maxSingleSyncs {
		return syncFileSystem(dir)
	}
	for _, path := range files {
		f, err := os.OpenFile(path, syncFlag, 0)
		if err != nil {
			return syncFileSystem(dir)
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	for _, path := range dirs {
		if err := SyncDir(path); err != nil {
			return err
		}
	}
	return nil
}
