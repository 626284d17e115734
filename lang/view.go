package lang

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/fstest"
)

// maxFrozenBytes bounds the content that a frozen View keeps.
const maxFrozenBytes = 128 << 20

// A View is a module's files as Writ sees them: with the unsaved content of some, and without
// AppleDouble files in its listings. It is safe for concurrent use.
type View struct {
	base   fs.FS
	edits  map[string][]byte
	frozen *frozenResults // nil if every call looks again
}

// Edit returns a view of module with files in place of its own. Directories list only what is
// on disk. A worker pool passes the edits on to its workers. The caller must not change files.
func Edit(module fs.FS, files map[string][]byte) *View {
	edits := map[string][]byte{}
	maps.Copy(edits, Edits(module))
	maps.Copy(edits, files)
	return &View{base: module, edits: edits}
}

// Edits returns the files that Edit has put into fsys, or nil.
func Edits(fsys fs.FS) map[string][]byte {
	if v, ok := fsys.(*View); ok && len(v.edits) > 0 {
		return v.edits
	}
	return nil
}

// Freeze returns a view for one pass that looks at the same files many times. It keeps the
// results of [ReadSource], [ReadDir] and Stat, and so does not notice later changes.
func (v *View) Freeze() *View {
	if v.frozen != nil {
		return v
	}
	return &View{base: v, edits: v.edits, frozen: &frozenResults{}}
}

// selectLayer returns the file system that has name.
func (v *View) selectLayer(name string) fs.FS {
	if data, ok := v.edits[name]; ok {
		return fstest.MapFS{name: {Data: data, Mode: 0o444}}
	}
	return v.base
}

// Open implements [fs.FS].
func (v *View) Open(name string) (fs.File, error) { return v.selectLayer(name).Open(name) }

// Lstat implements [fs.ReadLinkFS].
func (v *View) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(v.base, name) }

// ReadLink implements [fs.ReadLinkFS].
func (v *View) ReadLink(name string) (string, error) { return fs.ReadLink(v.base, name) }

// Stat implements [fs.StatFS].
func (v *View) Stat(name string) (fs.FileInfo, error) {
	if v.frozen == nil {
		return fs.Stat(v.selectLayer(name), name)
	}
	return computeOnce(&v.frozen.infos, name, func() (fs.FileInfo, error) { return fs.Stat(v.base, name) })
}

// ReadDir implements [fs.ReadDirFS].
func (v *View) ReadDir(name string) ([]fs.DirEntry, error) { return ReadDir(v, name) }

// frozenResults holds a func() (V, error) for each name.
type frozenResults struct {
	sources, listings, infos sync.Map
	size                     atomic.Int64
}

func computeOnce[V any](results *sync.Map, name string, compute func() (V, error)) (V, error) {
	result, ok := results.Load(name)
	if !ok {
		result, _ = results.LoadOrStore(name, sync.OnceValues(compute))
	}
	return result.(func() (V, error))()
}

func (v *View) readFrozenDir(name string) ([]fs.DirEntry, error) {
	entries, err := computeOnce(&v.frozen.listings, name, func() ([]fs.DirEntry, error) { return readDir(v.base, name) })
	return slices.Clone(entries), err
}

func (v *View) readFrozenSource(name string) ([]byte, error) {
	if v.frozen.size.Load() > maxFrozenBytes {
		return ReadSource(v.base, name)
	}

	data, err := computeOnce(&v.frozen.sources, name, func() ([]byte, error) {
		data, err := ReadSource(v.base, name)
		v.frozen.size.Add(int64(len(data)))
		return data, err
	})
	return bytes.Clone(data), err
}

// IsAppleDouble reports whether a slash-separated name is that of a "._" file, in which
// macOS stores another file's attributes in archives and on shared disks.
func IsAppleDouble(name string) bool { return strings.HasPrefix(path.Base(name), "._") }

// omitAppleDouble does not modify entries.
func omitAppleDouble(entries []fs.DirEntry) []fs.DirEntry {
	isOmitted := func(e fs.DirEntry) bool { return IsAppleDouble(e.Name()) }
	if !slices.ContainsFunc(entries, isOmitted) {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(entries), isOmitted)
}
