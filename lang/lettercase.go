package lang

import (
	"io/fs"
	"path"
	"runtime"
	"slices"
	"strings"
)

// mayIgnoreCase is whether this system's usual file system ignores letter case.
const mayIgnoreCase = runtime.GOOS == "windows" || runtime.GOOS == "darwin"

// CaseError reports a name that reaches a file only because the file system ignores
// letter case. It matches fs.ErrNotExist, so that a program behaves as it does on Linux.
type CaseError struct {
	// Actual is the name on disk, relative to the module root.
	Actual string
}

func (e *CaseError) Error() string { return "the letter case differs from " + e.Actual }

// Unwrap returns fs.ErrNotExist.
func (e *CaseError) Unwrap() error { return fs.ErrNotExist }

// CorrectCase returns the name of an existing file in the letter case that it has on disk.
func CorrectCase(fsys fs.FS, name string) string {
	return NewReader(Program{FS: fsys}).correctCase(name)
}

// checkCase returns a *CaseError if an existing file has another letter case on disk.
func (r *Reader) checkCase(name string) error {
	if actual := r.correctCase(name); actual != name {
		return &CaseError{Actual: actual}
	}
	return nil
}

func (r *Reader) correctCase(name string) string {
	if !mayIgnoreCase || IsLibrary(name) || !fs.ValidPath(name) || name == "." {
		return name
	}

	actual := "."
	for element := range strings.SplitSeq(name, "/") {
		actual = path.Join(actual, findSpelling(r.listParent(actual), element))
	}
	return actual
}

// listParent lists a directory without adding it to the read set, where every new
// sibling would invalidate cached results.
func (r *Reader) listParent(dir string) []fs.DirEntry {
	if entries, ok := r.parents.Load(dir); ok {
		return entries.([]fs.DirEntry)
	}

	l := r.shared.list(dir, func() listing { return readListing(r.module, dir) })
	r.parents.Store(dir, l.entries)
	return l.entries
}

// findSpelling keeps a name that no entry matches, such as that of an unsaved file.
func findSpelling(entries []fs.DirEntry, name string) string {
	_, isExact := slices.BinarySearchFunc(entries, name, func(e fs.DirEntry, name string) int { return strings.Compare(e.Name(), name) })
	if isExact {
		return name
	}

	for _, e := range entries {
		if strings.EqualFold(e.Name(), name) {
			return e.Name()
		}
	}
	return name
}
