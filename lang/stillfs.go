package lang

import (
	"bytes"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
)

// maxStillBytes bounds the content that a StillFS keeps.
const maxStillBytes = 128 << 20

// StillFS is a file system for one pass that looks at the same files many times. It keeps the
// results of [ReadSource], [ReadDir] and Stat, and so does not notice later changes. It is safe
// for concurrent use.
type StillFS struct {
	fs.ReadLinkFS

	sources  stillResults[string, []byte]
	listings stillResults[listingKey, []fs.DirEntry]
	infos    stillResults[string, fs.FileInfo]
	size     atomic.Int64
}

type listingKey struct {
	name  string
	limit int
}

// NewStillFS returns a file system that reads each file and directory of files once.
func NewStillFS(files fs.ReadLinkFS) *StillFS { return &StillFS{ReadLinkFS: files} }

// Stat implements [fs.StatFS].
func (s *StillFS) Stat(name string) (fs.FileInfo, error) {
	return s.infos.get(name, func() (fs.FileInfo, error) { return fs.Stat(s.ReadLinkFS, name) })
}

// ReadDir implements [fs.ReadDirFS].
func (s *StillFS) ReadDir(name string) ([]fs.DirEntry, error) { return s.readDir(name, -1) }

func (s *StillFS) readDir(name string, limit int) ([]fs.DirEntry, error) {
	entries, err := s.listings.get(listingKey{name, limit}, func() ([]fs.DirEntry, error) { return readDir(s.ReadLinkFS, name, limit) })
	return slices.Clone(entries), err
}

func (s *StillFS) readSource(name string) ([]byte, error) {
	if s.size.Load() > maxStillBytes {
		return ReadSource(s.ReadLinkFS, name)
	}

	data, err := s.sources.get(name, func() ([]byte, error) {
		data, err := ReadSource(s.ReadLinkFS, name)
		s.size.Add(int64(len(data)))
		return data, err
	})
	return bytes.Clone(data), err
}

// stillResults computes the result for each key once.
type stillResults[K comparable, V any] struct {
	mu      sync.Mutex
	results map[K]func() (V, error)
}

func (r *stillResults[K, V]) get(key K, compute func() (V, error)) (V, error) {
	r.mu.Lock()
	result := r.results[key]
	if result == nil {
		if r.results == nil {
			r.results = map[K]func() (V, error){}
		}
		result = sync.OnceValues(compute)
		r.results[key] = result
	}
	r.mu.Unlock()

	return result()
}
