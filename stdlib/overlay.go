package stdlib

import (
	"bytes"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

// An overlay adds generated files to existing directories of a file system.
type overlay struct {
	base fs.FS
	// generated returns the content of each added file, by path. It is called only
	// when that file is opened or its size is needed.
	generated map[string]func() ([]byte, error)
}

// Open implements fs.FS.
func (o *overlay) Open(name string) (fs.File, error) {
	if generate, ok := o.generated[name]; ok {
		data, err := generate()
		if err != nil {
			return nil, &fs.PathError{Op: "generate", Path: name, Err: err}
		}
		return generatedFile{bytes.NewReader(data), path.Base(name)}, nil
	}

	file, err := o.base.Open(name)
	if err != nil {
		return nil, err
	}

	added := o.listGenerated(name)
	if len(added) == 0 {
		return file, nil
	}

	entries, err := fs.ReadDir(o.base, name)
	if err != nil {
		file.Close()
		return nil, err
	}
	entries = append(entries, added...)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return &mergedDir{file, entries}, nil
}

func (o *overlay) listGenerated(dir string) []fs.DirEntry {
	var entries []fs.DirEntry
	for name := range o.generated {
		if path.Dir(name) == dir {
			entries = append(entries, generatedEntry{o, name})
		}
	}
	return entries
}

// A mergedDir is an open directory of the base with other entries.
type mergedDir struct {
	fs.File
	unread []fs.DirEntry
}

// ReadDir implements fs.ReadDirFile.
func (d *mergedDir) ReadDir(n int) ([]fs.DirEntry, error) {
	if n > 0 && len(d.unread) == 0 {
		return nil, io.EOF
	}
	if n <= 0 || n > len(d.unread) {
		n = len(d.unread)
	}

	entries := d.unread[:n:n]
	d.unread = d.unread[n:]
	return entries, nil
}

// A generatedEntry lists a file without generating it.
type generatedEntry struct {
	fsys fs.FS
	path string
}

func (e generatedEntry) Name() string               { return path.Base(e.path) }
func (e generatedEntry) IsDir() bool                { return false }
func (e generatedEntry) Type() fs.FileMode          { return 0 }
func (e generatedEntry) Info() (fs.FileInfo, error) { return fs.Stat(e.fsys, e.path) }

// A generatedFile is an open file, and its own fs.FileInfo.
type generatedFile struct {
	*bytes.Reader
	name string
}

func (f generatedFile) Stat() (fs.FileInfo, error) { return f, nil }
func (f generatedFile) Close() error               { return nil }
func (f generatedFile) Name() string               { return f.name }
func (f generatedFile) Mode() fs.FileMode          { return 0o444 }
func (f generatedFile) ModTime() time.Time         { return time.Time{} }
func (f generatedFile) IsDir() bool                { return false }
func (f generatedFile) Sys() any                   { return nil }
