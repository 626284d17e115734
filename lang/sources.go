package lang

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// IsSkippedDir reports whether every search for sources skips a directory of this name,
// because it is hidden or holds dependencies or test data.
func IsSkippedDir(name string) bool {
	return strings.HasPrefix(name, ".") || slices.Contains([]string{"vendor", "cue.mod", "testdata", "node_modules"}, name)
}

// Sources lists the files below a directory, or the one file, whose names end in
// one of the extensions. What is hidden is left out, and so are directories that hold
// copies, data of tests or templates of Helm.
func Sources(fsys fs.FS, root string, extensions []string) ([]string, error) {
	var names []string
	err := fs.WalkDir(fsys, root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && name != root
		switch {
		case d.IsDir():
			skip := IsSkippedDir(d.Name()) || strings.HasSuffix(d.Name(), SnapshotsSuffix) || ofChart(fsys, name)
			if skip && name != root {
				return fs.SkipDir
			}
		case !hidden && d.Type().IsRegular() && slices.Contains(extensions, path.Ext(name)):
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find sources: %w", err)
	}
	if len(names) == 0 {
		return nil, diag.List{{Pos: diag.Position{File: root}, Message: "no sources", Hint: "name a directory with " + phrase.JoinOr(extensions) + " files"}}
	}
	return names, nil
}

// ofChart reports whether a directory has the templates or dependencies of a chart of
// Helm.
func ofChart(fsys fs.FS, name string) bool {
	if base := path.Base(name); base != "templates" && base != "charts" {
		return false
	}
	_, err := fs.Stat(fsys, path.Join(path.Dir(name), "Chart.yaml"))
	return err == nil
}

// ReadSourceFile is ReadSource for a path of the operating system.
func ReadSourceFile(name string) ([]byte, error) {
	return ReadSource(os.DirFS(filepath.Dir(name)), filepath.Base(name))
}

// ReadSource reads a regular file of no more than MaxFileSize. Errors are
// *fs.PathError, and ErrOutside for a link that leaves fsys.
func ReadSource(fsys fs.FS, name string) ([]byte, error) {
	if v, ok := fsys.(*View); ok && v.frozen != nil {
		return v.readFrozenSource(name)
	}

	// Looked at before it is opened: to open a pipe takes until somebody writes to it.
	info, err := fs.Stat(fsys, name)
	if err != nil {
		return nil, WrapOutside(err)
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}
	}
	f, err := fsys.Open(name)
	if err != nil {
		return nil, WrapOutside(err)
	}
	defer f.Close()

	content := bytes.NewBuffer(make([]byte, 0, min(info.Size(), MaxFileSize)+bytes.MinRead))
	if _, err := content.ReadFrom(io.LimitReader(f, MaxFileSize+1)); err != nil {
		return nil, err
	}

	data := content.Bytes()
	if len(data) > MaxFileSize {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errTooLarge}
	}
	return data, nil
}

var errTooLarge = fmt.Errorf("is larger than %d MiB", MaxFileSize>>20)

// EncodingHint is what to do about a file that is not UTF-8.
const EncodingHint = "save the file as UTF-8"

// CheckText reports where a file of text is not UTF-8.
func CheckText(file string, data []byte) error {
	if utf8.Valid(data) {
		return nil
	}
	p := diag.Position{File: file, Line: 1, Column: 1}
	for i := 0; i < len(data); {
		r, n := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && n == 1 {
			break
		}
		if i, p.Column = i+n, p.Column+n; r == '\n' {
			p.Line, p.Column = p.Line+1, 1
		}
	}
	return diag.List{{Code: "LANG007", Pos: p, Message: "invalid UTF-8", Hint: EncodingHint}}
}
