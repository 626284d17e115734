package ui

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// readSettings lists the fields of a workload's document. It shows no live text, since
// the inputs that the cluster's values came from are unknown.
func (s *server) readSettings(ctx context.Context, r request) (v view, err error) {
	if s.LoadProject == nil {
		return s.readOrigin(ctx, r, "Run 'writ ui DIR' with the project's directory to see the source line of each setting.")
	}
	b, err := s.getProject(ctx)
	if err != nil {
		return s.readOrigin(ctx, r, err.Error())
	}
	d, ok := b.Find(r.Key)
	if !ok {
		return s.readOrigin(ctx, r, "The project has no document of this workload.")
	}
	o, err := s.Client.Get(ctx, r.Key)
	if err != nil {
		return v, err
	}
	live, err := lang.ParseJSON("", o.JSON())
	if err != nil {
		return v, err
	}
	v.Head = []string{"Setting", "Value in the project", "Source"}
	var paths []string
	walkFields("", d.Origin.Value(), func(path string, value lang.Value) {
		if !strings.HasPrefix(path, ".spec.") || strings.Contains(path, ".matchLabels") || strings.Contains(path, ".metadata.labels") {
			return
		}
		shown := cell{Text: value.Text, Class: "code"}
		if isFreeText(path) {
			shown = cell{Text: "hidden", Class: "dim"}
		}
		if actual, ok := render.Lookup(live, path); strings.HasSuffix(value.Text, ":unbuilt") {
			shown = cell{Text: "built when applied", Class: "dim"}
		} else if !isSame(path, value.Text, actual.Text, ok) {
			if shown.Class, shown.Detail = toneWarning, "differs from the cluster"; actual.Kind == lang.Number && shown.Text == value.Text {
				shown.Detail += ", which has " + actual.Text
			}
		}
		name := strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(path, ".spec."), "template.spec."), "[name=", "[")
		v.addRow(cell{Text: name, Class: "code"}, shown)
		paths = append(paths, path)
	})
	positions, err := b.locateFields(ctx, d, paths)
	if err != nil { // it may quote an input
		v.addNote("Some lines are missing, because the project could not be evaluated again; see 'writ why'.")
	}
	for i, at := range positions {
		v.Rows[i] = append(v.Rows[i], cell{Text: at.String(), Class: "code"})
	}
	return v, nil
}

// locateFields returns where each field was written, even with an error. Jsonnet's values
// lose their lines in library functions, so it traces those as writ why does.
func (p *Project) locateFields(ctx context.Context, d render.Document, paths []string) (positions []diag.Position, err error) {
	program := slices.IndexFunc(p.Programs, func(r why.Rendering) bool { _, ok := r.Bundle.Find(d.Object.Key()); return ok })
	var questions []why.Question
	var asked []int
	for i, path := range paths {
		at := d.Origin.Field(path)
		if positions = append(positions, at); program >= 0 && (at.Line == 0 || at == d.Origin.Field("") && strings.HasSuffix(at.File, "sonnet")) {
			questions, asked = append(questions, why.Question{Rendering: p.Programs[program], Document: d, Path: path}), append(asked, i)
		}
	}
	if len(questions) == 0 {
		return positions, nil
	}
	err = p.Source.Explain(func(asker why.Asker) error {
		answers, err := asker.AskAll(ctx, questions)
		for i := 0; i < len(answers) && err == nil; i++ {
			for _, step := range answers[i].Steps {
				if (step.Effect == lang.Gives || step.Effect == lang.Uses) && step.Pos.Line > 0 && !lang.IsLibrary(step.Pos.File) {
					positions[asked[i]] = step.Pos
				}
			}
		}
		return err
	})
	return positions, err
}

// isFreeText reports whether a field is one in which people put credentials.
func isFreeText(path string) bool {
	return strings.HasSuffix(path, ".value") || slices.ContainsFunc([]string{".args[", ".command[", ".annotations"}, func(part string) bool { return strings.Contains(path, part) })
}

// isSame allows for the server's dropping of zero values and rewriting of quantities.
func isSame(path, want, got string, isPresent bool) bool {
	if !isPresent {
		return want == "" || want == "false" || want == "0"
	}
	a, errA := resource.ParseQuantity(want)
	b, errB := resource.ParseQuantity(got)
	return want == got || !isFreeText(path) && errA == nil && errB == nil && a.Equal(b)
}

// walkFields visits each scalar. It selects list elements by name, since a server may add some.
func walkFields(path string, v lang.Value, visit func(string, lang.Value)) {
	if v.Text != "" || v.Kind == lang.String {
		visit(path, v)
	}
	for _, f := range v.Fields {
		if f.Name != "name" || !strings.HasSuffix(path, "[name="+f.Value.Text+"]") {
			walkFields(lang.JoinField(path, f.Name), f.Value, visit)
		}
	}
	for i, item := range v.Items {
		at, name := lang.JoinIndex(path, i), item.Get("name").Text
		if name != "" && !strings.ContainsAny(name, `,]"`) && slices.IndexFunc(v.Items, func(x lang.Value) bool { return x.Get("name").Text == name }) == i {
			at = path + "[name=" + name + "]"
		}
		walkFields(at, item, visit)
	}
}

// readOrigin returns the position that the workload's release records.
func (s *server) readOrigin(ctx context.Context, r request, note string) (view, error) {
	_, origin, err := s.findRelease(ctx, r.Key)
	return view{Notes: []string{note}, Rows: [][]cell{{{Text: "Recorded origin", Class: "dim"}, {Text: cmp.Or(origin, "none"), Class: "code"}}}}, err
}
