package test

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/catalog"
)

// This file finds tests that would pass only because they name something that does
// not exist.

// FindSetupErrors returns the reasons why a test that expects targets to fail cannot
// count err as that failure: an entry or an input does not exist. dir is the
// project's directory in fsys, the module root.
func FindSetupErrors(err error, fsys fs.FS, dir string, targets []render.Target, inputs map[string]string) (found diag.List) {
	for _, d := range diag.From(err) {
		if d.Code == "LANG004" || d.Code == "RENDER001" || d.Code == "RENDER002" {
			found = append(found, d)
		}
	}
	// A program that fails does not say which inputs it has.
	unknown := maps.Clone(inputs)
	var outliner frontend.Outliner
	for _, t := range targets {
		o := t.Options(fsys, dir, nil)
		entry, _ := lang.SplitEntry(o.Entry)
		if _, err := fs.Stat(fsys, entry); err != nil {
			return lang.Failure(diag.Position{}, entry, err)
		}
		if len(unknown) == 0 {
			continue
		}
		outline, err := outliner.Outline(o)
		maps.DeleteFunc(unknown, func(name, _ string) bool { return err != nil || outline.Any || slices.Contains(outline.Inputs, name) })
	}
	if len(found) > 0 {
		return found
	}
	for _, name := range slices.Sorted(maps.Keys(unknown)) {
		found = append(found, diag.Diagnostic{Code: "LANG004", Message: fmt.Sprintf("no program declares the input %q", name), Hint: "remove it, or declare it in a program"})
	}
	return found
}

var mentionsUndefined = regexp.MustCompile(`(?i)undefined|not exist|not found`)

// findUndefined returns the references of the test file itself to fields that do not
// exist, unless the test expects just that.
func (c *testCase) findUndefined(found diag.List) diag.List {
	if mentionsUndefined.MatchString(c.spec.fail.String()) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(found), func(d diag.Diagnostic) bool {
		return d.Code != "CUE009" && d.Code != "JSONNET006" || path.Clean(d.Pos.File) != c.suite.entry ||
			slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return lang.IsLibrary(n.Pos.File) })
	})
}

// checkAbsences validates what the test's expectations say is absent.
func (c *testCase) checkAbsences(ctx context.Context, b *render.Bundle) (problems diag.List) {
	var absence *catalog.Absence
	report := func(pos diag.Position, p *api.Problem, prefix string) {
		if p != nil {
			problems = append(problems, c.problem("TEST002", pos, p.Hint, "%s%s", prefix, p.Message)...)
		}
	}
	for _, e := range c.spec.expect {
		nulls := e.listNulls()
		if e.count != 0 && len(nulls) == 0 {
			continue
		}
		if absence == nil {
			opened := *c.suite.project.opened // tests run concurrently
			crds, err := opened.LoadCRDs(ctx)
			if err != nil {
				return c.placed(err)
			}
			absence = &catalog.Absence{Catalog: catalog.New(b.Documents, crds), Bundle: b, FS: c.suite.project.module.fs}
		}
		if e.count == 0 {
			report(e.pos, absence.CheckSelector(catalog.Selector{APIVersion: e.apiVersion, Kind: e.kind, Name: e.name, Namespace: e.namespace}), "")
		}
		for _, null := range nulls {
			// Of several documents, one must be able to have the field.
			var first *api.Problem
			var object string
			if !slices.ContainsFunc(b.Documents, func(d render.Document) bool {
				if !e.selects(d) {
					return false
				}
				p := absence.CheckPath(d, null.Name)
				if first == nil {
					first, object = p, d.Object.Key().String()
				}
				return p == nil
			}) {
				report(null.Pos, first, object+": ")
			}
		}
	}
	return problems
}

// listNulls returns the fields that must be absent, named by their paths.
func (e expectation) listNulls() (nulls []lang.Field) {
	if e.match != nil {
		for _, at := range catalog.ListNulls(*e.match) {
			v, _ := e.match.At(at)
			nulls = append(nulls, lang.Field{Name: at, Pos: v.Pos})
		}
	}
	for _, f := range e.fields {
		if f.Value.Kind == lang.Null {
			nulls = append(nulls, lang.Field{Name: lang.WrittenPath(f.Name), Pos: f.Value.Pos})
		}
	}
	return nulls
}
