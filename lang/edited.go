package lang

import (
	"bytes"
	"io/fs"
	"path"
)

// EditedFS is a module with the unsaved content of some files. Directories list only
// what is on disk. A worker pool passes the edits of a Program's FS on to its workers.
// Unlike Program.Overlay, they reach every reader of the module, and leave an evaluator's
// caches in use.
type EditedFS struct {
	base  fs.FS
	files map[string][]byte
}

// Edit returns module with files in place of its own. The caller must not change files.
func Edit(module fs.FS, files map[string][]byte) fs.FS {
	if len(files) == 0 {
		return module
	}
	return &EditedFS{module, files}
}

// Edits returns the files that Edit has put into fsys.
func Edits(fsys fs.FS) map[string][]byte {
	if e, ok := fsys.(*EditedFS); ok {
		return e.files
	}
	return nil
}

// Open implements fs.FS.
func (e *EditedFS) Open(name string) (fs.File, error) {
	if data, ok := e.files[name]; ok {
		return editedFile{bytes.NewReader(data), overlaid{path.Base(name), int64(len(data))}}, nil
	}
	return e.base.Open(name)
}

// Stat implements fs.StatFS.
func (e *EditedFS) Stat(name string) (fs.FileInfo, error) {
	if data, ok := e.files[name]; ok {
		return overlaid{path.Base(name), int64(len(data))}, nil
	}
	return fs.Stat(e.base, name)
}

// Lstat implements fs.ReadLinkFS.
func (e *EditedFS) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(e.base, name) }

// ReadLink implements fs.ReadLinkFS.
func (e *EditedFS) ReadLink(name string) (string, error) { return fs.ReadLink(e.base, name) }

type editedFile struct {
	*bytes.Reader
	info fs.FileInfo
}

func (f editedFile) Stat() (fs.FileInfo, error) { return f.info, nil }
func (editedFile) Close() error                 { return nil }
