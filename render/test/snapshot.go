package test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// golden is the file that holds a test's snapshot.
func (c *testCase) golden() string {
	return filepath.Join(c.suite.file+lang.SnapshotsSuffix, c.spec.snapshot+".yaml")
}

// snapshot compares a bundle with the test's golden file, or writes that.
func (r *runner) snapshot(c *testCase, b *render.Bundle) diag.List {
	file := c.golden()
	got := b.YAML()
	boundary := render.FindBoundary(c.suite.project.module.dir)
	want, err := boundary.ReadFile(file)
	missing := errors.Is(err, fs.ErrNotExist)
	pos := r.place(c.spec.fields["snapshot"].Pos, c.suite.project.module.dir)
	crlf := slices.IndexFunc(b.Warnings, func(d diag.Diagnostic) bool { return d.Code == lang.CodeCarriageReturn })

	switch {
	case err != nil && !missing:
		return c.problem("TEST005", pos, "", "%s", err)
	case !missing && lang.IsSameText(got, want):
		return nil
	case crlf >= 0:
		cause := b.Warnings[crlf]
		return c.problem("TEST005", pos, cause.Hint, "the documents do not match %s, and depend on the CRLF line endings of %s", r.show(file), cause.Pos.File)
	case r.Update:
		if err := boundary.WriteFile(file, got); err != nil {
			return c.problem("TEST005", pos, "", "write the snapshot: %s", err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.updated = append(r.updated, r.show(file))
		return nil
	case missing:
		return c.problem("TEST005", pos, "create it with 'writ test --update' and review it before committing", "missing snapshot %s", r.show(file))
	}
	p := c.problem("TEST005", pos, "if the change is intended, accept it with 'writ test --update'", "the documents do not match %s", r.show(file))
	note(&p[0], lines("snapshot", string(lang.ConvertToLF(want)), "now", string(got)))
	return p
}

// tidySnapshots reports, or removes, the snapshots that no test has. Where it
// is not known which tests there are, none is taken for obsolete.
func (r *runner) tidySnapshots(report *Report, suites []*suite, dirs []string) error {
	slices.Sort(r.updated)
	report.Updated = r.updated
	if r.Run != nil {
		return nil
	}
	inUse, unknown := map[string]bool{}, map[string]bool{}
	for _, s := range suites {
		unknown[s.file] = len(s.problems) > 0
		for _, c := range s.cases {
			if c.spec.snapshot != "" {
				inUse[c.golden()] = true
			} else if c.Status == Failed && c.spec.rendering() {
				unknown[s.file] = true // it may have one, if it could be read
			}
		}
		if own := s.file + lang.SnapshotsSuffix; !slices.Contains(dirs, own) {
			dirs = append(dirs, own)
		}
	}
	for _, dir := range dirs {
		if unknown[strings.TrimSuffix(dir, lang.SnapshotsSuffix)] {
			continue
		}
		if err := r.tidySnapshotDir(report, dir, inUse); err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) tidySnapshotDir(report *Report, dir string, inUse map[string]bool) error {
	root, err := render.FindBoundary(filepath.Dir(dir)).OpenDir(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, lang.ErrOutside) {
		return nil // a test that needs the directory has failed
	} else if err != nil {
		return err
	}
	removed := false
	defer func() {
		root.Close()
		if removed {
			_ = os.Remove(dir) // succeeds if it is empty now
		}
	}()
	entries, err := lang.ReadDir(root.FS(), ".")
	if err != nil {
		return err
	}
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		if inUse[file] || e.IsDir() || filepath.Ext(file) != ".yaml" {
			continue
		}
		if !r.Update {
			report.Obsolete = append(report.Obsolete, r.show(file))
			continue
		}
		report.Removed, removed = append(report.Removed, r.show(file)), true
		if err := root.Remove(e.Name()); err != nil {
			return fmt.Errorf("remove an obsolete snapshot: %w", err)
		}
	}
	return nil
}
