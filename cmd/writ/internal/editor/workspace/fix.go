package workspace

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/lint"
)

// Fix is an edit that resolves a finding.
type Fix struct {
	Title   string
	Finding Finding
	Edit    Edit
}

// ListFixes returns the fixes of the findings in some lines of the query's file. Its text
// must be that of the snapshot.
func (q *Query) ListFixes(ctx context.Context, firstLine, lastLine int) (fixes []Fix, err error) {
	s := q.snapshot
	isStale := slices.ContainsFunc(s.listPrograms(q.File), s.isStale)
	for _, f := range s.Findings {
		if f.Pos.File != q.File || f.Pos.Line < firstLine || f.Pos.Line > lastLine {
			continue
		}
		fix, err := q.findFix(ctx, f, isStale)
		if err != nil {
			return nil, err
		}
		if fix != nil && !s.repeatsField(fix.Edit) && !slices.ContainsFunc(fixes, func(other Fix) bool { return other.Edit == fix.Edit }) {
			fixes = append(fixes, *fix)
		}
	}
	return fixes, ctx.Err()
}

// findFix returns nil if a finding has no fix. isStale means that the documents are of another text.
func (q *Query) findFix(ctx context.Context, f Finding, isStale bool) (*Fix, error) {
	s := q.snapshot
	switch {
	case f.Object == "" && f.Severity == check.Error:
		return cmp.Or(q.renameOption(f), q.correctValue(f)), nil
	case isStale:
		return nil, nil
	case f.undeclared != nil && f.undeclared.External == "" && f.undeclared.PortName == "":
		return s.addDependency(ctx, f), nil
	case f.Fix != nil && s.result != nil:
		if fix, err := s.explainFix(ctx, f); fix != nil || err != nil {
			return fix, err
		}
	}
	if f.Object == "" {
		return nil, nil
	}
	return q.correctValue(f), nil
}

// explainFix finds the source that a finding's fix changes, as 'writ check' does.
func (s *Snapshot) explainFix(ctx context.Context, f Finding) (*Fix, error) {
	report := &check.Report{Findings: []check.Finding{f.Finding}}
	report.Findings[0].Fix = new(*f.Fix)
	report.Relocate(locate.RelativeTo(s.project.Root))
	if err := report.Explain(ctx, s.newAsker(s.buffers), s.result.Programs, false); err != nil {
		return nil, err
	}
	if edit := report.Findings[0].Fix.Edit; edit != nil {
		return &Fix{"Change to " + edit.Text, f, Edit{s.resolve(edit.Pos), s.resolve(edit.End), edit.Text}}, nil
	}
	return nil, nil
}

// renameOption fixes a misspelt option of the library, which fails the evaluation.
func (q *Query) renameOption(f Finding) *Fix {
	c := newCursor(q.Text, f.Pos)
	field := q.source.Root.Find(c.Offset)
	if !field.IsField() || field.Start != c.Offset || !strings.HasPrefix(c.Text.String()[c.Offset:], field.Name) {
		return nil
	}
	var names []string
	parent, _ := q.findSchema(field.Parent)
	for _, option := range parent.listFields() {
		if plainName.MatchString(option.name) {
			names = append(names, option.name)
		}
	}
	return correctSpelling(f, c, c.Offset, c.Offset+len(field.Name), names)
}

// correctSpelling replaces the text between two offsets with the nearest name, unless it is one.
func correctSpelling(f Finding, c Cursor, start, end int, names []string) *Fix {
	have := string(c.Text.data[start:end])
	near := api.Nearest(have, names)
	if near == "" || slices.Contains(names, have) {
		return nil
	}
	return &Fix{"Change to " + near, f, c.newEdit(start, end, near)}
}

// repeatsField reports whether an edit gives a field the name of another one beside it.
func (s *Snapshot) repeatsField(e Edit) bool {
	text := s.buffers[e.Start.File]
	if text == nil {
		return false
	}
	c := newCursor(text, e.Start)
	field := c.scan().Find(c.Offset)
	return field.IsField() && field.Start == c.Offset && field.Parent.Child(strings.Trim(e.Text, `"'`)) != nil
}

// quotedName matches a value that is a string, up to the port of a Service.
var quotedName = regexp.MustCompile(`^\s*["']([-\w/.]+)[:"']`)

// correctValue fixes a misspelt Service, or value of one of the library's enumerations.
func (q *Query) correctValue(f Finding) *Fix {
	c := newCursor(q.Text, f.Pos)
	field := q.source.Root.Find(c.Offset)
	at := quotedName.FindSubmatchIndex(c.Text.data[field.Inner:field.End])
	if !field.IsField() || at == nil {
		return nil
	}
	var names []string
	for _, value := range q.listValues(field) {
		name, _, _ := strings.Cut(value.Label, ":")
		names = append(names, name)
	}
	return correctSpelling(f, c, field.Inner+at[2], field.Inner+at[3], names)
}

// addDependency returns a fix only if rendering with it removes the finding.
func (s *Snapshot) addDependency(ctx context.Context, f Finding) *Fix {
	u, c := f.undeclared, newCursor(s.buffers[f.Pos.File], f.Pos)
	source := declare.Scan(c.File, c.Text.String())
	insertion, ok := insertDependency(source, c.Offset, u)
	if !ok {
		return nil
	}

	buffers := maps.Clone(s.buffers)
	buffers[c.File] = NewText([]byte(source.Apply(insertion)))
	asker, isProven := s.newAsker(buffers), false
	for _, p := range s.listPrograms(c.File) {
		if _, isConsumer := p.Bundle.Find(u.Consumer); !isConsumer {
			continue
		}
		b, err := frontend.Render(ctx, p.Target.Options(asker.FS, asker.Dir, asker.Evaluators))
		if isProven = err == nil && !s.isStillUndeclared(u, p.Target.Environment, b); !isProven {
			return nil
		}
	}
	if !isProven {
		return nil
	}
	return &Fix{"Add a dependency on " + u.Service.Name, f, c.newEdit(insertion.Offset, insertion.Offset, insertion.Text)}
}

// isStillUndeclared reports whether a finding remains with another bundle for its consumer.
func (s *Snapshot) isStillUndeclared(u *lint.Undeclared, environment string, b *render.Bundle) bool {
	documents := slices.Clone(b.Documents)
	for _, p := range s.result.Programs {
		if service, ok := p.Bundle.Find(u.Service); ok && p.Target.Environment == environment {
			documents = append(documents, service)
		}
	}
	return !slices.ContainsFunc(b.Documents, func(d render.Document) bool { return api.DependencyKind.Is(d.Object) }) ||
		slices.ContainsFunc(lint.FindUndeclared(s.project.File, environment, documents), func(other lint.Undeclared) bool {
			return other.Consumer == u.Consumer && other.Service == u.Service && other.Port == u.Port && other.PortName == ""
		})
}

// insertDependency appends a document, or adds the library's option: to the app's dependencies,
// or before its field that has the offset.
func insertDependency(source declare.Source, offset int, u *lint.Undeclared) (declare.Insertion, bool) {
	d := declare.Dependency{Consumer: u.Consumer, Label: u.Service.Name, IsUnplaced: u.IsUnplaced}
	d.Reference = fmt.Sprintf("%s:%d", u.Service.Name, u.Port)
	service := fmt.Sprintf("name: %s, ports: [%d]", declare.QuoteYAML(u.Service.Name), u.Port)
	if u.Service.Namespace != u.Consumer.Namespace {
		d.Reference = u.Service.Namespace + "/" + d.Reference
		service = "namespace: " + declare.QuoteYAML(u.Service.Namespace) + ", " + service
	}
	d.Target = "{service: {" + service + "}}"

	if !u.UsesLibrary {
		if source.Language != outline.YAML {
			return declare.Insertion{}, false
		}
		return source.AppendDocument("", d.FormatDocument())[0], true
	}

	field := source.Root.Find(offset).FindField()
	for field != nil && !slices.Contains([]string{"env", "envFrom", "args", "command"}, field.Name) {
		field = field.Parent.FindField()
	}
	if field == nil || field.Parent.Bracket != '{' {
		return declare.Insertion{}, false
	}
	return source.InsertField(field.Parent, field, d.ToOption(source.Language))
}
