package suggest

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/lint"
)

// declaration is a document, and the library's option that makes it.
type declaration struct {
	key      object.Key
	document string
	toOption func(outline.Language) declare.Field
}

// listPlacements returns the ways to add declarations beside a workload: as options of its
// app, or as documents at the end of its file.
func listPlacements(workload render.Document, declarations []declaration) []edit {
	positions := listPositions(workload)
	if len(positions) == 0 {
		return nil
	}

	var options, documents []edit
	for _, at := range positions {
		switch outline.Detect(at.File) {
		case outline.CUE:
			options = append(options, placeOptions(at, declarations, false))
		case outline.Jsonnet:
			options = append(options, placeOptions(at, declarations, false), placeOptions(at, declarations, true))
		}

		if !slices.ContainsFunc(documents, func(e edit) bool { return e.file == at.File }) {
			documents = append(documents, placeDocuments(at.File, declarations, 0), placeDocuments(at.File, declarations, 1))
		}
	}

	// A Jsonnet app cannot always be told from a plain document.
	if lint.UsesLibrary(workload) || outline.Detect(positions[0].File) == outline.Jsonnet {
		return append(options, documents...)
	}
	return documents
}

// listPositions returns the places in the source that may be inside a workload's app.
func listPositions(workload render.Document) []diag.Position {
	template, path := api.PodTemplate(workload.Object)
	if template == nil {
		return nil
	}
	return slices.Compact([]diag.Position{workload.Origin.Field(".metadata.name"), workload.Origin.Field(path + ".spec.containers[0].image"), workload.Origin.Pos})
}

func placeOptions(at diag.Position, declarations []declaration, merges bool) edit {
	e := edit{file: at.File}
	start := -1 // of the app, which insertions into it do not move
	for _, d := range declarations {
		e.steps = append(e.steps, func(s declare.Source) (declare.Insertion, bool) {
			if start < 0 {
				app := findApp(s, at)
				if app == nil {
					return declare.Insertion{}, false
				}
				start = app.Inner
			}

			app := s.Root.Find(start)
			for app != nil && (app.Bracket != '{' || app.Inner != start) {
				app = app.Parent
			}
			if app == nil {
				return declare.Insertion{}, false
			}

			field := d.toOption(s.Language)
			field.Merges = merges
			return s.InsertField(app, nil, field)
		})
	}
	return e
}

// findApp returns the braces around a position that have an app's name or image, or else
// those of the field at the position.
func findApp(s declare.Source, at diag.Position) *outline.Node {
	node := s.Root.Find(findOffset(s.Text, at))
	for n := node; n != nil; n = n.Parent {
		if n.Bracket == '{' && (n.Child("name") != nil || n.Child("image") != nil) {
			return n
		}
	}

	if i := slices.IndexFunc(node.Children, func(n *outline.Node) bool { return n.Bracket == '{' }); i >= 0 && node.IsField() {
		return node.Children[i]
	}
	return nil
}

// placeDocuments uses one of the forms of declare.Source.AppendDocument.
func placeDocuments(file string, declarations []declaration, form int) edit {
	e := edit{file: file}
	for _, d := range declarations {
		e.steps = append(e.steps, func(s declare.Source) (declare.Insertion, bool) {
			forms := s.AppendDocument(strings.ToLower(d.key.Kind)+"/"+d.key.Namespace+"/"+d.key.Name, d.document)
			if form >= len(forms) {
				return declare.Insertion{}, false
			}
			return forms[form], true
		})
	}
	return e
}

// findEnclosing returns the field of a name that is at or around a position, or nil.
func findEnclosing(s declare.Source, at diag.Position, name string) *outline.Node {
	field := s.Root.Find(findOffset(s.Text, at)).FindField()
	for field != nil && field.Name != name {
		field = field.Parent.FindField()
	}
	return field
}

func findOffset(text string, at diag.Position) (offset int) {
	for range at.Line - 1 {
		offset += strings.IndexByte(text[offset:], '\n') + 1
	}
	return min(offset+max(at.Column-1, 0), len(text))
}

// isUnplaced reports whether a document's source leaves its namespace to the environment.
func isUnplaced(d render.Document) bool {
	return d.Origin.Value().Get("metadata", "namespace").Text == ""
}
