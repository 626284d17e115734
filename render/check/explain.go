package check

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// maxExplained bounds how many findings are explained: each may need a program
// to be evaluated again.
const maxExplained = 1000

// maxOrigins bounds the lines of provenance in a text.
const maxOrigins = 12

// Explain adds to the findings about fields how the fields got their values,
// and where in the source the fixes are to be made. Renderings are those that
// were checked, with positions as in the report. A report without findings costs
// nothing; of a very long one the first findings are explained.
//
// A field that is not there has the provenance of what it is missing from. What
// a program cannot tell is a gap of the provenance and no error. With once, only the
// first of the findings that a text has as one is explained.
func (r *Report) Explain(ctx context.Context, asker why.Asker, all []why.Rendering, once bool) error {
	if len(r.Findings) == 0 {
		return nil
	}
	documents := map[document][]why.Found{}
	for _, x := range all {
		for _, d := range x.Bundle.Documents {
			name := document{x.Target.Environment, d.Object.Key().String()}
			documents[name] = append(documents[name], why.Found{Rendering: x, Document: d})
		}
	}
	type asked struct {
		document
		program int
		path    string
	}
	var questions []why.Question
	index := map[asked]int{}
	about := map[int]int{} // findings to questions
	source := render.NewSource(asker.FS)
	explained := map[place]bool{}
	for i := range r.Findings {
		f := &r.Findings[i]
		where := document{object: f.Object}
		if len(f.Environments) > 0 {
			where.environment = f.Environments[0]
		}
		if len(documents[where]) == 0 {
			continue
		}
		// Alternatives, such as overlays, each write their own document of that name.
		program := max(0, slices.IndexFunc(documents[where], func(x why.Found) bool { return x.Document.Origin.FieldName(f.Path) == f.Pos }))
		found := documents[where][program]
		f.Message, f.Hint = source.AsWritten(f.Pos, f.Message, f.Hint)
		if len(questions) == maxExplained || once && explained[placeOf(*f)] {
			continue
		}
		explained[placeOf(*f)] = true
		path, _, _ := found.Document.Origin.Concrete(f.Path)
		key := asked{where, program, path}
		if _, ok := index[key]; !ok {
			index[key] = len(questions)
			questions = append(questions, why.Question{Found: found, Path: path})
		}
		about[i] = index[key]
	}
	asker.Lenient = true
	answers, err := asker.AskAll(ctx, questions)
	if err != nil {
		return err
	}
	e := editor{source}
	for i, q := range about {
		f := &r.Findings[i]
		f.Provenance = answers[q]
		if f.Fix != nil {
			f.Fix.Edit = e.edit(f, questions[q].Document.Origin)
		}
		// The steps to a public field may pass through an object with a secret input.
		if questions[q].Document.Object.Kind() == api.Secret.Kind || len(questions[q].Bundle.SecretInputs) > 0 {
			f.Provenance = f.Provenance.WithoutValues()
		}
	}
	return nil
}

// document names a document of a report.
type document struct{ environment, object string }

// origins is the provenance of a finding in lines, without what its position
// says already, and without what is in Writ's library, which nobody can change.
func (f Finding) origins() []diag.Note {
	if f.Provenance == nil || f.Path == "" { // of a whole document its place is enough
		return nil
	}
	steps := f.Provenance.Steps
	if len(steps) == 1 && steps[0].Pos.File == f.Pos.File && steps[0].Pos.Line == f.Pos.Line {
		return nil
	}
	var own, library []diag.Note
	for _, s := range steps {
		n := diag.Note{Pos: s.Pos, Text: s.Sentence()}
		switch {
		case s.Pos == f.Pos && s.Effect == lang.Gives || !s.Pos.IsValid():
		case lang.IsLibrary(s.Pos.File):
			library = append(library, n)
		default:
			own = append(own, n)
		}
	}
	out := own
	if len(own) == 0 && !slices.ContainsFunc(steps, func(s why.Step) bool { return s.Pos == f.Pos }) {
		out = library
	}
	if len(out) > maxOrigins {
		out = append(out[:maxOrigins], diag.Note{Text: "and more: see writ why"})
	}
	return out
}
