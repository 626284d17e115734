package lang

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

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
