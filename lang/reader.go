package lang

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/lang/diag"
)

// LibraryPrefix starts the name of a file of Writ's own library wherever files
// are named: in positions and in the read-set. No file of a module can have
// such a name, because "@writ" is refused as a directory of one.
const LibraryPrefix = "@writ/"

// Bounds on what an evaluator reads.
const (
	MaxFileSize  = 8 << 20  // bytes of one file
	MaxTotalSize = 64 << 20 // bytes of all files of one evaluation
	MaxFiles     = 10_000   // files and directories of one evaluation
)

// Reader is how an evaluator sees a Program's files. It adds the library under
// LibraryPrefix, keeps every file in memory as first read, so that one
// evaluation sees one state, bounds what is read, and records it. It is safe
// for concurrent use.
type Reader struct {
	module, library fs.FS
	shared          *Shared
	parents         *sync.Map // the results of listParent

	mu    sync.Mutex
	files map[string]file
	dirs  map[string]listing
	names map[string]names // by directory and "*" and extension
	total int

	warnings diag.List
}

type file struct {
	data   []byte
	sum    string // Digest of data
	isCRLF bool
	err    error
}

type listing struct {
	entries []fs.DirEntry
	err     error
}

type names struct {
	names []string
	err   error
}

// NewReader makes a Reader of a program's files.
func NewReader(p Program) *Reader {
	if p.Shared != nil && p.Shared.still != p.Still {
		*p.Shared = Shared{still: p.Still}
	}
	if len(p.Overlay) > 0 {
		p.FS, p.Shared = Edit(p.FS, p.Overlay), nil // other programs have other content under these names
	}

	return &Reader{
		module:  p.FS,
		library: p.Library,
		shared:  p.Shared,
		parents: &sync.Map{},
		files:   map[string]file{},
		dirs:    map[string]listing{},
		names:   map[string]names{},
	}
}

// IsLibrary reports whether a file name is one of Writ's library.
func IsLibrary(name string) bool { return strings.HasPrefix(name, LibraryPrefix) }

// locate finds the file system that holds name and its name there.
func (r *Reader) locate(op, name string) (fs.FS, string, error) {
	if !fs.ValidPath(name) {
		return nil, "", &fs.PathError{Op: op, Path: name, Err: ErrOutside}
	}
	fsys := r.module
	if inner, ok := strings.CutPrefix(name, LibraryPrefix); ok {
		fsys, name = r.library, inner
	}
	if fsys == nil {
		return nil, "", &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
	}
	return fsys, name, nil
}

// ErrOutside says that a path leaves the module root.
var ErrOutside = errors.New("path is outside of the module root")

// OutsideHint is what to do about ErrOutside.
const OutsideHint = "copy it into the module, or name a directory above both with -J, which is the module root then"

// ReadFile returns the content of a file, which the caller must not change.
func (r *Reader) ReadFile(name string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f, ok := r.files[name]; ok {
		return f.data, f.err
	}
	if err := r.full(name); err != nil {
		return nil, err
	}
	fsys, inner, err := r.locate("open", name)
	if err != nil {
		return nil, err
	}

	f := r.shared.file(name, fsys, inner)
	if !errors.Is(f.err, fs.ErrNotExist) {
		if err := r.checkCase(name); err != nil {
			f = file{err: err}
		}
	}
	if r.total+len(f.data) > MaxTotalSize {
		f = file{err: &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("the program's files exceed %d MiB in total", MaxTotalSize>>20)}}
	}
	r.total += len(f.data)
	r.files[name] = f
	return f.data, f.err
}

func newFile(data []byte, err error) file {
	if err != nil {
		return file{err: err}
	}
	return file{data: data, sum: Digest(data), isCRLF: isCRLFText(data)}
}

func (r *Reader) full(name string) error {
	if len(r.files)+len(r.dirs)+len(r.names) < MaxFiles {
		return nil
	}
	return &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("the program reads more than %d files", MaxFiles)}
}

// WrapOutside makes the error of an os.Root for a path that leaves it, which has no
// exported value, match ErrOutside. It returns other errors unchanged.
func WrapOutside(err error) error {
	var p *fs.PathError
	if errors.As(err, &p) && strings.Contains(p.Err.Error(), "escapes") {
		return &fs.PathError{Op: p.Op, Path: p.Path, Err: ErrOutside}
	}
	return err
}

// ReadDir lists a directory, sorted by name, without AppleDouble files.
func (r *Reader) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := r.readWholeDir(name)
	return omitAppleDouble(entries), err
}

func (r *Reader) readWholeDir(name string) ([]fs.DirEntry, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l, ok := r.dirs[name]; ok {
		return l.entries, l.err
	}
	if err := r.full(name); err != nil {
		return nil, err
	}
	fsys, inner, err := r.locate("readdir", name)
	if err != nil {
		return nil, err
	}

	l := r.shared.list(name, func() listing { return readListing(fsys, inner) })
	if l.err == nil {
		if err := r.checkCase(name); err != nil {
			l = listing{err: err}
		}
	}

	r.dirs[name] = l
	return l.entries, l.err
}

func readListing(fsys fs.FS, name string) listing {
	entries, err := readDir(fsys, name)
	return listing{entries, WrapOutside(err)}
}

// ReadDir lists a directory, sorted by name, as fs.ReadDir does, but quickly. What the
// entries say when they are asked for their Info is not for an os.Root. It omits
// AppleDouble files.
func ReadDir(fsys fs.FS, name string) ([]fs.DirEntry, error) {
	entries, err := readDir(fsys, name)
	return omitAppleDouble(entries), err
}

// maxNames bounds a directory.
const maxNames = 1_000_000

// readDir includes AppleDouble files.
func readDir(fsys fs.FS, name string) ([]fs.DirEntry, error) {
	if v, ok := fsys.(*View); ok && v.frozen != nil {
		return v.readFrozenDir(name)
	} else if ok {
		return readDir(v.base, name)
	}

	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	dir := asListed(f)
	if dir == nil {
		return fs.ReadDir(fsys, name)
	}
	defer dir.Close()
	entries, err := dir.ReadDir(maxNames)
	if errors.Is(err, io.EOF) { // there is none
		err = nil
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return cmp.Compare(a.Name(), b.Name()) })
	return entries, err
}

// ReadNames lists the files in a directory whose names end in ext, such as
// ".cue", sorted. Nothing else in the directory can make a difference, so
// nothing else is recorded.
func (r *Reader) ReadNames(dir, ext string) ([]string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := path.Join(dir, "*"+ext)
	if n, ok := r.names[key]; ok {
		return n.names, n.err
	}
	if err := r.full(dir); err != nil {
		return nil, err
	}
	fsys, inner, err := r.locate("readdir", dir)
	if err != nil {
		return nil, err
	}
	found, err := r.shared.readNames(dir, fsys, inner, ext)
	if err == nil {
		err = r.checkCase(dir)
	}
	if err != nil {
		found = nil
	}

	r.names[key] = names{found, WrapOutside(err)}
	return found, WrapOutside(err)
}

// Stat describes a file or directory. It does not count as reading: whoever
// depends on the answer also reads or lists.
func (r *Reader) Stat(name string) (fs.FileInfo, error) {
	fsys, inner, err := r.locate("stat", name)
	if err != nil {
		return nil, err
	}
	return r.shared.stat(name, func() (fs.FileInfo, error) {
		info, err := fs.Stat(fsys, inner)
		if err != nil {
			return nil, WrapOutside(err)
		}
		return info, r.checkCase(name)
	})
}

// Reads is what was read so far, as Result.Reads demands.
func (r *Reader) Reads() []Read {
	r.mu.Lock()
	defer r.mu.Unlock()
	reads := make([]Read, 0, len(r.files)+len(r.dirs)+len(r.names))
	for name, f := range r.files {
		reads = append(reads, Read{File: name, SHA256: f.sum})
	}
	for name, l := range r.dirs {
		reads = append(reads, Listing(name, l.entries, l.err))
	}
	for name, n := range r.names {
		read := Read{File: name}
		if n.err == nil {
			read.SHA256 = digestNames(n.names)
		}
		reads = append(reads, read)
	}
	slices.SortFunc(reads, func(a, b Read) int { return cmp.Compare(a.File, b.File) })
	return reads
}

// Digest is the lower-case hexadecimal SHA-256 of data.
func Digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func digestNames(names []string) string { return Digest([]byte(strings.Join(names, "\n"))) }

// Again returns the digest that reading r anew has in module: what
// Read.SHA256 would be now. What is outside of it has none, and is not absent either:
// who reads it is refused.
func (r Read) Again(module, library fs.FS) string {
	return new(Rereader).Digest(r, module, library)
}

// Rereader repeats many reads of one unchanging module, and lists each directory only
// once to check letter case. The zero value is ready, and safe for concurrent use.
type Rereader struct {
	parents sync.Map
}

// Digest returns the result of r.Again.
func (x *Rereader) Digest(r Read, module, library fs.FS) string {
	if IsTool(r.File) {
		return digestTool(r.File)
	}
	reader := NewReader(Program{FS: module, Library: library})
	reader.parents = &x.parents
	base := path.Base(r.File)
	var err error
	switch ext, pattern := strings.CutPrefix(base, "*"); {
	case strings.HasSuffix(r.File, "/"):
		_, err = reader.ReadDir(strings.TrimSuffix(r.File, "/"))
	case pattern:
		_, err = reader.ReadNames(path.Dir(r.File), ext)
	default:
		_, err = reader.ReadFile(r.File)
	}
	if errors.Is(err, ErrOutside) {
		return "outside"
	}
	if again := reader.Reads(); len(again) == 1 {
		return again[0].SHA256
	}
	return ""
}

// Listing is the Read of a directory in which these entries were, sorted by name, or
// that could not be listed.
func Listing(dir string, entries []fs.DirEntry, err error) Read {
	r := Read{File: dir + "/"}
	if err == nil {
		r.SHA256 = digestListing(entries)
	}
	return r
}

// digestListing is the digest of a directory: its names, those of directories
// with a "/", one a line.
func digestListing(entries []fs.DirEntry) string {
	var b strings.Builder
	for _, e := range omitAppleDouble(entries) {
		b.WriteString(e.Name())
		if e.IsDir() {
			b.WriteByte('/')
		}
		b.WriteByte('\n')
	}
	return Digest([]byte(b.String()))
}

// Failure makes a diagnostic of an error from reading a file. At is where the
// file is asked for; the zero Position means that it is read for its own sake.
func Failure(at diag.Position, name string, err error) diag.List {
	err = WrapOutside(err)
	reason := err
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		reason = p.Err
	}
	d := diag.Diagnostic{Code: "LANG001", Pos: at}
	subject := name + " "
	if !at.IsValid() && fs.ValidPath(name) { // callers look up the file of a position on disk
		d.Pos, subject = diag.Position{File: name}, ""
	}
	switch {
	case errors.Is(err, ErrOutside):
		d.Code = "LANG002"
		d.Message = subject + "is outside of the module root"
		if fs.ValidPath(name) {
			d.Message += ": a symlink points there"
		}
		d.Hint = OutsideHint
	case errors.Is(err, fs.ErrNotExist):
		d.Pos, d.Message = at, name+" does not exist"
		if wrongCase, ok := errors.AsType[*CaseError](err); ok {
			d.Message += ": " + wrongCase.Error()
		}
	case errors.Is(err, errTooLarge):
		d.Message = subject + reason.Error()
		d.Hint = "split it into several files"
	default:
		d.Message = fmt.Sprintf("%scannot be read: %v", subject, reason)
	}
	return diag.List{d}
}
