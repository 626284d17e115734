// Package imagestore keeps the images that namespaces upload to a cluster.
//
// Each upload is one immutable file, NAMESPACE/OWNER/HEX.tar below Dir, with an upload
// archive of package imagearchive. OWNER is the namespace's UID, so a later namespace of the
// same name inherits nothing. Namespaces share no files. A file is verified and synced
// before it gets its name, and its modification time is its last known use.
//
// An apply may create the namespace that it uploads to. Until that exists, OWNER is
// "pending-" and the time of the upload.
//
// The files are the whole state: copying those of List restores a store.
package imagestore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// Dir is the store's directory in a server's data directory.
const Dir = "images"

// ReserveBytes is the free disk space that images leave to the Raft log.
const ReserveBytes = 256 << 20

// Errors, besides fs.ErrNotExist and those of imagearchive.Copy.
var (
	ErrInvalidName = errors.New("want a namespace's name, and sha256: with 64 hexadecimal digits")
	ErrDiskFull    = errors.New("the server's disk is full")
)

var filePattern = regexp.MustCompile(`^[a-z0-9][-a-z0-9]*/[-a-zA-Z0-9]+/[0-9a-f]+\.tar$`)

// File is the path of an upload below Dir, with slashes.
type File string

// ParseFile validates a path from another machine or a backup.
func ParseFile(s string) (File, error) {
	if f := File(s); filePattern.MatchString(s) && len(f.namespace()) <= 63 && len(path.Base(s)) == 64+len(".tar") {
		return f, nil
	}
	return "", ErrInvalidName
}

func newFile(namespace, owner, digest string) (File, error) {
	hex, ok := strings.CutPrefix(digest, "sha256:")
	if !ok {
		return "", ErrInvalidName
	}
	return ParseFile(namespace + "/" + owner + "/" + hex + ".tar")
}

func (f File) namespace() string { return path.Dir(path.Dir(string(f))) }
func (f File) owner() string     { return path.Base(path.Dir(string(f))) }
func (f File) digest() string    { return "sha256:" + strings.TrimSuffix(path.Base(string(f)), ".tar") }

// Split returns the namespace of an upload and the digest of its image.
func (f File) Split() (namespace, digest string) { return f.namespace(), f.digest() }

// Store is one server's copy of the uploads.
type Store struct {
	dir     string
	objects api.Client
	// freeBytes returns the space left in a directory's file system.
	freeBytes func(dir string) int64
	// dirs is held for reading while a directory is filled, and for writing to remove empty ones.
	dirs sync.RWMutex
}

// New returns the store of a data directory. objects reads the server's state; List,
// Open and Write do not need it.
func New(data string, objects api.Client) *Store {
	return &Store{dir: filepath.Join(data, Dir), objects: objects, freeBytes: readFreeBytes}
}

func (s *Store) locate(f File) string { return filepath.Join(s.dir, filepath.FromSlash(string(f))) }

// List returns the complete files in order. One may be removed before it is opened.
func (s *Store) List() ([]File, error) { return s.listBelow(".") }

func (s *Store) listBelow(dir string) (files []File, err error) {
	err = fs.WalkDir(os.DirFS(s.dir), dir, func(name string, _ fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if f, invalid := ParseFile(name); invalid == nil {
			files = append(files, f)
		}
		return err
	})
	return files, err
}

// Open verifies a file and opens it. A damaged one is removed and reported as
// fs.ErrNotExist, so that another server or the next apply replaces it.
func (s *Store) Open(f File) (*os.File, error) {
	file, err := os.Open(s.locate(f))
	if err != nil {
		return nil, err
	}
	if err = imagearchive.Copy(io.Discard, file, f.digest()); err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err == nil {
		return file, nil
	}
	_ = file.Close()
	if errors.Is(err, imagearchive.ErrInvalid) {
		err = errors.Join(fmt.Errorf("%s: %v: %w", f, err, fs.ErrNotExist), os.Remove(s.locate(f)))
	}
	return nil, err
}

// Write stores an upload archive, entirely or not at all.
func (s *Store) Write(f File, archive io.Reader) error {
	s.dirs.RLock()
	defer s.dirs.RUnlock()
	var cause error // without the name of the temporary file
	err := s.makeParent(f)
	if err == nil {
		err = atomicfile.Write(s.locate(f), atomicfile.Options{Mode: 0o600, InheritOwner: true}, func(file *os.File) error {
			cause = imagearchive.Copy(reservingWriter{file, s}, archive, f.digest())
			return cause
		})
	}
	switch {
	case errors.Is(cause, ErrDiskFull) || atomicfile.IsDiskFull(err):
		return fmt.Errorf("%w: images must leave %d MiB free in %s; free space there, or name a registry in writ.yaml", ErrDiskFull, ReserveBytes>>20, s.dir)
	case cause != nil:
		return cause
	}
	return err
}

func (s *Store) makeParent(f File) error {
	return atomicfile.MkdirAll(filepath.Dir(s.locate(f)), atomicfile.Options{Mode: 0o700, InheritOwner: true})
}

// reservingWriter fails before a write would use the reserve.
type reservingWriter struct {
	w     io.Writer
	store *Store
}

func (w reservingWriter) Write(p []byte) (int, error) {
	if w.store.freeBytes(w.store.dir)-int64(len(p)) < ReserveBytes {
		return 0, ErrDiskFull
	}
	return w.w.Write(p)
}
