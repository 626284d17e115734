package check

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/internal/junit"
)

// WriteJUnit writes the report in the XML that CI systems read: a suite for
// each environment, a test case for each document. Warnings are its output; an
// unchecked document is skipped; what is about no document is an error in a
// case of its own. In a strict report, warnings and unchecked documents are failures.
func (r *Report) WriteJUnit(w io.Writer) error {
	all := junit.Report{Name: r.tool(), CountSkipped: true}
	about := r.byDocument()
	for _, e := range r.environments() {
		all.Suites = append(all.Suites, r.suite(e, about))
	}
	return all.Write(w)
}

// environments lists those of documents and findings; one without a name when
// there are none.
func (r *Report) environments() []string {
	var out []string
	add := func(e string) {
		if !slices.Contains(out, e) {
			out = append(out, e)
		}
	}
	for _, d := range r.Documents {
		add(d.Environment)
	}
	for _, f := range r.Findings {
		for _, e := range f.Environments {
			add(e)
		}
	}
	if len(out) == 0 {
		return []string{""}
	}
	return out
}

func (r *Report) suite(environment string, about map[string][]Finding) junit.Suite {
	s := junit.Suite{Name: environment}
	if environment == "" {
		s.Name = r.noun() + "s"
	}
	// Reports of several paths may have documents of one name in different files.
	definedIn := map[[2]string]bool{}
	for _, d := range r.Documents {
		if d.Environment == environment {
			definedIn[[2]string{d.Object, d.Pos.File}] = true
		}
	}
	for _, d := range r.Documents {
		if d.Environment != environment {
			continue
		}
		c := junit.Case{Name: d.Object, Class: s.Name, File: d.Pos.File, Line: d.Pos.Line}
		switch {
		case d.Checked:
		case r.Strict && !d.Inherited:
			c.Failures = append(c.Failures, junit.Problem{Message: uncheckedText, Type: "unchecked", Text: d.Pos.String() + ": " + uncheckedText})
		default:
			c.Skipped = &junit.Problem{Message: uncheckedText}
		}
		for _, f := range in(environment, about[d.Object]) {
			if f.Pos.File != d.Pos.File && definedIn[[2]string{d.Object, f.Pos.File}] {
				continue
			}
			if r.fails(f, r.Strict) {
				c.Failures = append(c.Failures, junit.Problem{Message: f.Message, Type: f.Code, Text: f.Pos.String() + ": " + f.text()})
			} else {
				c.SystemOut += fmt.Sprintf("warning: %s: %s\n", f.Pos, f.text())
			}
		}
		if len(c.Failures) > 0 {
			c.Skipped = nil
		}
		s.Cases = append(s.Cases, c)
	}
	for _, f := range in(environment, about[""]) {
		name := strings.TrimSpace(f.Code + " " + f.Pos.String())
		c := junit.Case{Name: name, Class: s.Name, File: f.Pos.File, Line: f.Pos.Line}
		if r.fails(f, r.Strict) {
			c.Error = &junit.Problem{Message: f.Message, Type: f.Code, Text: f.Pos.String() + ": " + f.text()}
		} else {
			c.SystemOut = fmt.Sprintf("warning: %s\n", f.text())
		}
		s.Cases = append(s.Cases, c)
	}
	return s
}

// byDocument groups the findings by the document that they are about; those of
// none, or of a document that there is not, have an empty name.
func (r *Report) byDocument() map[string][]Finding {
	out := map[string][]Finding{}
	for _, d := range r.Documents {
		out[d.Object] = nil
	}
	for _, f := range r.Findings {
		name := f.Object
		if name == "" {
			name = f.Pos.File // in a report about files
		}
		if _, ok := out[name]; !ok {
			name = ""
		}
		out[name] = append(out[name], f)
	}
	return out
}

// in are the findings of an environment.
func in(environment string, list []Finding) []Finding {
	var out []Finding
	for _, f := range list {
		if len(f.Environments) == 0 || slices.Contains(f.Environments, environment) {
			out = append(out, f)
		}
	}
	return out
}
