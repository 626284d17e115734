// Package locate rewrites the file names in diagnostics. Evaluators name files
// relative to the module root; users need names that they can open.
package locate

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Within reports whether dir is top or below it.
func Within(top, dir string) bool {
	rel, err := filepath.Rel(top, dir)
	return err == nil && filepath.IsLocal(rel)
}

// Error rewrites the positions in err with From(root).
func Error(err error, root string) error { return MapPositions(err, From(root)) }

// MapPositions returns err with move applied to all of its positions.
func MapPositions(err error, move func(diag.Position) diag.Position) error {
	return MapDiagnostics(err, func(d *diag.Diagnostic) {
		d.Pos = move(d.Pos)
		for i := range d.Notes {
			d.Notes[i].Pos = move(d.Notes[i].Pos)
		}
	})
}

// MapDiagnostics returns a changed copy of the diagnostics in err, or err if it has none.
func MapDiagnostics(err error, change func(*diag.Diagnostic)) error {
	var l diag.List
	if !errors.As(err, &l) {
		return err
	}
	out := make(diag.List, len(l))
	for i, d := range l {
		d.Notes = slices.Clone(d.Notes)
		change(&d)
		out[i] = d
	}
	return out
}

// From returns a function that makes positions below root relative to the working
// directory, with slashes on every system. Files that are not on disk keep their names.
// It is not safe for concurrent use.
func From(root string) func(diag.Position) diag.Position {
	wd, err := os.Getwd()
	files := map[string]string{} // saves a stat call per position
	return func(p diag.Position) diag.Position {
		if p.File == "" || err != nil {
			return p
		}
		file, ok := files[p.File]
		if !ok {
			file = resolveFile(p.File, root, wd)
			files[p.File] = file
		}
		p.File = file
		return p
	}
}

func resolveFile(file, root, wd string) string {
	full := filepath.Join(root, filepath.FromSlash(file))
	if _, err := os.Lstat(full); err != nil {
		return file
	}
	if rel, err := filepath.Rel(wd, full); err == nil && !strings.HasPrefix(rel, filepath.Join("..", "..")) {
		return filepath.ToSlash(rel)
	}
	return full
}

// RelativeTo is the inverse of From. Positions outside of root are unchanged.
func RelativeTo(root string) func(diag.Position) diag.Position {
	return func(p diag.Position) diag.Position {
		if root == "" || p.File == "" || lang.IsLibrary(p.File) {
			return p
		}
		if full, err := filepath.Abs(p.File); err == nil && Within(root, full) {
			rel, _ := filepath.Rel(root, full)
			p.File = filepath.ToSlash(rel)
		}
		return p
	}
}
