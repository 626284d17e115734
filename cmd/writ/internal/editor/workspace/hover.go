package workspace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// Bounds on a hover.
const (
	maxHoverUnits    = 8    // programs to search, in each environment
	maxHoverFields   = 3    // fields to show
	maxHoverLines    = 12   // of one explanation
	maxHoverSearched = 1000 // fields of one program to explain in a search
	manyDocuments    = 40   // above this, a search starts with a single app
)

// fieldID names a field in any environment.
type fieldID struct{ unit, entry, document, path string }

func identifyField(q why.Question) fieldID {
	// The namespace often differs between environments.
	return fieldID{q.Target.Unit, q.Target.Entry, q.Document.Object.Kind() + "/" + q.Document.Object.Name(), q.Path}
}

// Hover returns Markdown about the rendered fields that the field at the cursor affects:
// their value in each environment, and why. It is empty if there are none.
func (s *Snapshot) Hover(ctx context.Context, c Cursor) (string, error) {
	field := c.scan().Find(c.Offset).FindField()
	if field == nil {
		return "", nil
	}
	programs := limitUnits(s.listPrograms(c.File), maxHoverUnits)
	var found []fieldID
	for _, p := range programs {
		found = append(found, s.findWritten(c, p, field.Start, field.End)...)
	}
	known := answerCache{}

	// A value that is computed elsewhere has another position, but a step in this field.
	for _, p := range programs {
		if len(found) > 0 {
			break
		}
		explained, err := s.findExplained(ctx, c, p, field, known)
		if err != nil {
			return "", err
		}
		found = explained
	}
	var fields []fieldID
	for _, f := range found {
		if !slices.Contains(fields, f) {
			fields = append(fields, f)
		}
	}
	return s.describeFields(ctx, programs, fields, known)
}

// limitUnits keeps the first n programs of each environment.
func limitUnits(programs []why.Rendering, n int) []why.Rendering {
	counts := map[string]int{}
	return slices.DeleteFunc(programs, func(p why.Rendering) bool {
		counts[p.Target.Environment]++
		return counts[p.Target.Environment] > n
	})
}

// findWritten returns the outermost fields whose name or value is written between two offsets.
func (s *Snapshot) findWritten(c Cursor, p why.Rendering, start, end int) (found []fieldID) {
	locate := s.newLocator(c, p)
	isInside := func(pos diag.Position) bool { offset := locate(pos); return offset >= start && offset < end }
	isCUE := outline.Detect(c.File) == outline.CUE

	for _, d := range p.Bundle.Documents {
		if !hasPosition(d.Origin.Value(), isInside) {
			continue
		}

		var visit func(path string, key diag.Position, v lang.Value)
		visit = func(path string, key diag.Position, v lang.Value) {
			// An object without braces starts at its first field.
			isWritten := isInside(key) || isInside(v.Pos) && !slices.ContainsFunc(v.Fields, func(f lang.Field) bool { return f.Pos == v.Pos })

			// What the library writes has the position of the app, which may lack braces too.
			isFromLibrary := isCUE && v.Pos == d.Origin.Pos && locate(v.Pos) == start
			if isWritten && !isFromLibrary {
				found = append(found, identifyField(why.Question{Rendering: p, Document: d, Path: path}))
				return
			}
			for _, f := range v.Fields {
				visit(lang.JoinField(path, f.Name), f.Pos, f.Value)
			}
			for i, item := range v.Items {
				visit(lang.JoinIndex(path, i), diag.Position{}, item)
			}
		}
		visit("", diag.Position{}, d.Origin.Value())
	}
	return found
}

func hasPosition(v lang.Value, matches func(diag.Position) bool) bool {
	for i := range v.Fields {
		if f := &v.Fields[i]; matches(f.Pos) || hasPosition(f.Value, matches) {
			return true
		}
	}
	return matches(v.Pos) || slices.ContainsFunc(v.Items, func(item lang.Value) bool { return hasPosition(item, matches) })
}

func (s *Snapshot) describeFields(ctx context.Context, programs []why.Rendering, fields []fieldID, known answerCache) (string, error) {
	shown := fields[:min(len(fields), maxHoverFields)]
	sections := make([][]string, len(shown))
	for _, p := range programs {
		var questions []why.Question
		var indexes []int
		for i, f := range shown {
			if f.unit != p.Target.Unit || f.entry != p.Target.Entry {
				continue
			}
			if q, ok := findQuestion(p, f); ok {
				questions, indexes = append(questions, q), append(indexes, i)
			} else {
				sections[i] = append(sections[i], formatEnvironment(p)+"not set")
			}
		}
		answers, err := s.ask(ctx, p, questions, known)
		if err != nil {
			return "", err
		}
		for i, a := range answers {
			sections[indexes[i]] = append(sections[indexes[i]], describeAnswer(questions[i], a))
		}
	}
	var blocks []string
	for i, f := range shown {
		blocks = append(blocks, fence(strings.TrimSpace(f.document+" "+f.path)+"\n"+strings.Join(sections[i], "\n")))
	}
	if more := len(fields) - len(shown); more > 0 {
		blocks = append(blocks, fmt.Sprintf("And %d more.", more))
	}
	if len(shown) > 0 && slices.ContainsFunc(programs, s.isStale) {
		blocks = append(blocks, "These values are from the last version that rendered.")
	}
	return strings.Join(blocks, "\n\n"), nil
}

func findQuestion(p why.Rendering, f fieldID) (why.Question, bool) {
	for _, d := range p.Bundle.Documents {
		q := why.Question{Rendering: p, Document: d, Path: f.path}
		if identifyField(q) == f {
			_, _, err := q.Locate()
			return q, err == nil
		}
	}
	return why.Question{}, false
}

func formatEnvironment(p why.Rendering) string { return cmp.Or(p.Target.Environment, "value") + ": " }

// describeAnswer returns a value, and the steps in the user's files.
func describeAnswer(q why.Question, a *why.Answer) string {
	const maxValue = 300
	value := string(a.Value)
	if len(value) > maxValue {
		value = strings.ToValidUTF8(value[:maxValue], "") + "…"
	}
	_, v, _ := q.Locate() // it has an answer
	for path, part := range v.All() {
		if q.Bundle.IsSecret(q.Document, q.Path+path, part.Text) {
			value = render.Redacted
		}
	}
	if api.Secret.Is(q.Document.Object) || len(q.Bundle.SecretInputs) > 0 {
		a = a.WithoutValues()
	}
	lines := []string{formatEnvironment(q.Rendering) + value}
	for _, step := range a.Steps {
		switch line := "  " + step.Sentence(); {
		case lang.IsLibrary(step.Pos.File) && step.Kind != lang.StepDefault || step.Effect == lang.Allows:
		case step.Pos.IsValid():
			lines = append(lines, fmt.Sprintf("  %s:%d: %s", step.Pos.File, step.Pos.Line, step.Sentence()))
		default:
			lines = append(lines, line)
		}
	}
	if lines = slices.Compact(lines); len(lines) > maxHoverLines {
		lines = append(lines[:maxHoverLines], "  and more: see 'writ why'")
	}
	return strings.Join(lines, "\n")
}

// fence returns a Markdown code block that no text can end.
func fence(text string) string {
	marker := "```"
	for strings.Contains(text, marker) {
		marker += "`"
	}
	return marker + "text\n" + text + "\n" + marker
}
