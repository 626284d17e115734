package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// locate rewrites the positions of diagnostics from the module root to where
// the user stands, so that they can be opened as printed, and redacts
// secret inputs.
func (s *sourceFlags) locate(err error) error {
	if s.root == "" {
		return err
	}
	return relocate(eachDiagnostic(err, s.redactor.Redact), s.root)
}

func inside(top, dir string) bool {
	rel, err := filepath.Rel(top, dir)
	return err == nil && filepath.IsLocal(rel)
}

func relocate(err error, root string) error {
	move := relocator(root)
	return eachDiagnostic(err, func(d *diag.Diagnostic) {
		d.Pos = move(d.Pos)
		for i := range d.Notes {
			d.Notes[i].Pos = move(d.Notes[i].Pos)
		}
	})
}

// eachDiagnostic returns an error with its diagnostics changed; one that has none
// stays as it is.
func eachDiagnostic(err error, change func(*diag.Diagnostic)) error {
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

// relocator rewrites positions from a root to where the user stands. Those in the
// standard library stay as they are.
func relocator(root string) func(diag.Position) diag.Position {
	wd, err := os.Getwd()
	files := map[string]string{} // thousands of positions may be in a few
	return func(p diag.Position) diag.Position {
		if p.File == "" || err != nil {
			return p
		}
		file, ok := files[p.File]
		if !ok {
			file = relocated(p.File, root, wd)
			files[p.File] = file
		}
		p.File = file
		return p
	}
}

func relocated(file, root, wd string) string {
	full := filepath.Join(root, filepath.FromSlash(file))
	if _, err := os.Stat(full); err != nil {
		return file
	}
	if rel, err := filepath.Rel(wd, full); err == nil && !strings.HasPrefix(rel, filepath.Join("..", "..")) {
		return rel
	}
	return full
}
