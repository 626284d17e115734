package lang

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"
)

// minCachedDepth is the depth from which an open directory saves system calls.
const minCachedDepth = 3

// RootFS is the file system of an os.Root for one pass over many files. An os.Root opens
// every directory of a path for each call; RootFS keeps the last directory open, and so does
// not notice if that is replaced. It is safe for concurrent use.
type RootFS struct {
	fs.ReadLinkFS
	root *os.Root

	mu      sync.Mutex // guards dir and dirName
	dir     *os.Root
	dirName string
}

// NewRootFS returns a file system that the caller must close.
func NewRootFS(root *os.Root) *RootFS {
	return &RootFS{ReadLinkFS: root.FS().(fs.ReadLinkFS), root: root}
}

// Open implements fs.FS.
func (r *RootFS) Open(name string) (fs.File, error) { return accessFile(r, name, fs.FS.Open) }

// Stat implements fs.StatFS.
func (r *RootFS) Stat(name string) (fs.FileInfo, error) { return accessFile(r, name, fs.Stat) }

// Close releases the last directory. The root stays open.
func (r *RootFS) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closeDir()
}

func (r *RootFS) closeDir() {
	if r.dir != nil {
		_ = r.dir.Close()
		r.dir = nil
	}
}

// openDir returns nil for a directory that cannot be opened. Another goroutine may close
// the result, which makes its methods fail.
func (r *RootFS) openDir(name string) *os.Root {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.dir == nil || r.dirName != name {
		r.closeDir()
		r.dirName = name
		r.dir, _ = r.root.OpenRoot(name + ".") // with the dot, a named pipe fails and does not block
	}
	return r.dir
}

// accessFile tries the file's own directory first. The root decides after a failure,
// because a symlink may leave that directory and still be in the root.
func accessFile[T any](r *RootFS, name string, access func(fs.FS, string) (T, error)) (T, error) {
	parent, base := path.Split(name)
	if strings.Count(parent, "/") < minCachedDepth || !fs.ValidPath(name) || strings.Contains(parent, `\`) {
		return access(r.ReadLinkFS, name)
	}

	if dir := r.openDir(parent); dir != nil {
		if result, err := access(dir.FS(), base); err == nil {
			return result, nil
		}
	}
	return access(r.ReadLinkFS, name)
}
