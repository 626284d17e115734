package recommend

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/why"
)

// Patch holds the edits that are proven to change only their own fields.
type Patch struct {
	editor *proof.Editor
	edits  []edit
	// draft is the project with the edits, or nil if there are none.
	draft *proof.Draft
}

// Prepare sets the source of each value of a rendered environment. A proposal that cannot
// be written gets the state that says why. Prepare changes no file.
func Prepare(ctx context.Context, source *project.Project, e project.Environment, values []*Value) (*Patch, error) {
	p := &Patch{editor: proof.NewEditor(source)}
	var asked []*Value
	var questions []why.Question
	for _, v := range values {
		for _, program := range e.Programs {
			if d, ok := program.Bundle.Find(v.key); ok {
				if v.Source = d.Origin.Field(v.Path()); v.Current != "" {
					asked, questions = append(asked, v), append(questions, why.Question{Rendering: program, Document: d, Path: v.Path()})
				}
				break
			}
		}
		if v.State == Proposed && v.Current == "" {
			v.State, v.Reason = Missing, "the field is not set; add it once, and later runs update it"
		}
	}
	var answers []*why.Answer
	err := source.Explain(func(asker why.Asker) (err error) {
		asker.Lenient = true
		answers, err = asker.AskAll(ctx, questions)
		return err
	})
	if err != nil {
		return nil, err
	}
	var candidates []edit
	for i, v := range asked {
		if candidate, ok := p.locateValue(v, answers[i].Steps); ok {
			candidates = append(candidates, candidate)
		}
	}
	for _, v := range values {
		v.Source = locate.From(source.Root)(v.Source)
	}
	if len(candidates) == 0 {
		return p, nil
	}
	return p, p.proveEdits(ctx, e.Spec.Name, candidates)
}

// locateValue sets the source of a value, and returns its edit if it is a proposal with a literal.
func (p *Patch) locateValue(v *Value, steps []why.Step) (found edit, ok bool) {
	reason := "the value is computed, or comes from a library or the command line"
	// The field's own position comes first, since the steps of a chart omit its values.
	for _, step := range append([]why.Step{{Effect: lang.Gives, Pos: v.Source}}, steps...) {
		if step.Effect != lang.Gives || step.Pos.Line == 0 || lang.IsLibrary(step.Pos.File) {
			continue
		}
		text, err := p.readText(step.Pos.File)
		if e, isLiteral := findLiteral(v, text, step.Pos); err != nil {
			reason = err.Error()
		} else if proof.IsVendored(step.Pos.File, text) {
			reason = "the value comes from the vendored file " + step.Pos.File
		} else if isLiteral {
			found, ok, v.Source = e, true, step.Pos
		} else if !ok {
			v.Source = step.Pos
		}
	}
	if v.State == Proposed && !ok {
		v.State, v.Reason = Computed, reason
	}
	return found, v.State == Proposed
}

func (p *Patch) readText(file string) ([]byte, error) {
	data, err := p.editor.ReadOriginal(file)
	return lang.DecodeText(data), err
}

// applyEdits returns the new content of the files that the edits are in.
func (p *Patch) applyEdits(edits []edit) (map[string][]byte, error) {
	byFile := map[string][]edit{}
	for _, e := range edits {
		byFile[e.file] = append(byFile[e.file], e)
	}

	files := map[string][]byte{}
	for file, edits := range byFile {
		original, err := p.editor.ReadOriginal(file)
		if err != nil {
			return nil, err
		}

		// The last edit goes first, so that the offsets of the others stay valid.
		slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(b.start, a.start) })
		text := lang.DecodeText(original)
		for _, e := range edits {
			text = slices.Concat(text[:e.start], []byte(e.text), text[e.end:])
		}

		if files[file], err = encodeLike(original, text); err != nil {
			return nil, fmt.Errorf("encode %s: %w", file, err)
		}
	}
	return files, nil
}

// Write replaces all of the edited files or none, and marks their values as written.
func (p *Patch) Write(ctx context.Context) error {
	if p.draft == nil {
		return nil
	}
	if err := p.editor.Save(ctx, p.draft); err != nil {
		return err
	}

	for _, e := range p.edits {
		e.State = Written
	}
	return nil
}
