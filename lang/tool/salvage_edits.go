package tool

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// edit is a field that a kustomization may replace or remove.
type edit struct {
	// documents are the positions of its objects. It also applies to all of kind.
	documents []diag.Position
	kind      string
	// path has any text for an item of a list, since patches move items.
	path []string
}

// MayChange reports whether the build may replace or remove a field of one of Documents.
func (s *Salvage) MayChange(document lang.Value, field string) bool {
	elements, _ := lang.SplitPath(field) // without them, every edit counts
	return slices.ContainsFunc(s.edits, func(e edit) bool {
		for i, element := range elements[:min(len(elements), len(e.path))] {
			if element.Name != "" && element.Name != e.path[i] {
				return false
			}
		}
		return e.kind == document.Get("kind").Text || slices.Contains(e.documents, document.Pos)
	})
}

// recordEdits adds what a kustomization changes in its documents.
func (s *salvager) recordEdits(file string, k lang.Value, documents []lang.Value) {
	for _, p := range k.Get("patchesStrategicMerge").Items {
		field := "path"
		if strings.ContainsAny(p.Text, "\n{") {
			field = "patch"
		}
		s.recordPatchEdits(file, lang.Value{}.With(field, p), documents)
	}
	for _, p := range slices.Concat(k.Get("patches").Items, k.Get("patchesJson6902").Items) {
		s.recordPatchEdits(file, p, documents)
	}

	for _, r := range k.Get("replicas").Items {
		s.addEdits(r, documents, []string{"spec", "replicas"})
	}
	addsPodLabels := func(labels lang.Value) bool {
		return labels.Get("includeSelectors").Text == "true" || labels.Get("includeTemplates").Text == "true" || len(labels.Get("fields").Items) > 0
	}
	if len(k.Get("commonLabels").Fields) > 0 || slices.ContainsFunc(k.Get("labels").Items, addsPodLabels) {
		s.addEdits(lang.Value{}, documents, []string{"spec", "selector", "matchLabels"})
	}
	s.ReplacesImages = s.ReplacesImages || len(k.Get("images").Items) > 0
	if len(k.Get("transformers").Items)+len(k.Get("replacements").Items) > 0 {
		s.HasUnknownEdits = true
		s.LacksObjects = true
	}
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

func (s *salvager) recordPatchEdits(file string, p lang.Value, documents []lang.Value) {
	text := p.Get("patch").Text
	if name := p.Get("path").Text; name != "" {
		text = s.readText(path.Join(path.Dir(file), name)).Text
	}
	patches, err := source.Parse(file, []byte(text))
	s.HasUnknownEdits = s.HasUnknownEdits || err != nil || len(patches) == 0

	for _, content := range patches {
		target, hasTarget := p.Field("target")
		if !hasTarget {
			target = content.Get("metadata").With("kind", content.Get("kind"))
		}
		if content.Kind == lang.Object {
			mergesLists := !strings.Contains(content.Get("apiVersion").Text, ".")
			s.addEdits(target, documents, listPatchedPaths(nil, content, mergesLists)...)
		}

		for _, operation := range content.Items {
			for _, field := range []string{"path", "from"} {
				pointer, ok := operation.Field(field)
				if !ok || strings.HasSuffix(pointer.Text, "/-") { // appending changes no item
					continue
				}
				steps := strings.Split(pointer.Text, "/")[1:]
				for i := range steps {
					steps[i] = pointerEscapes.Replace(steps[i])
				}
				s.addEdits(target, documents, steps)
			}
		}
	}
}

// addEdits selects by kind and by any part of the name, since a target may use an earlier
// name, and labels or a namespace that the documents do not have yet.
func (s *salvager) addEdits(target lang.Value, documents []lang.Value, paths ...[]string) {
	name := ".*(?:" + cmp.Or(strings.Trim(target.Get("name").Text, "^$"), ".") + ").*"
	selector := patchTarget{lang.Value{}.With("kind", target.Get("kind")).With("name", lang.NewString(name))}

	var selected []diag.Position
	for _, d := range documents {
		if s.maySelect(selector, d) {
			selected = append(selected, d.Pos)
		}
	}
	for _, steps := range paths {
		s.edits = append(s.edits, edit{documents: selected, path: steps})
	}
}

// listPatchedPaths returns the fields that a strategic merge patch replaces as a whole.
func listPatchedPaths(at []string, v lang.Value, mergesLists bool) (paths [][]string) {
	isMergedList := mergesLists && len(v.Items) > 0 && v.Items[0].Get("name").Text != ""
	isMergedMap := v.Kind == lang.Object && v.Get("$patch").Kind == lang.Null
	if !isMergedList && !isMergedMap {
		return [][]string{at}
	}

	for _, item := range v.Items {
		paths = append(paths, listPatchedPaths(append(slices.Clip(at), "*"), item, mergesLists)...)
	}
	for _, f := range v.Fields {
		paths = append(paths, listPatchedPaths(append(slices.Clip(at), f.Name), f.Value, mergesLists)...)
	}
	return paths
}
