package feature

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// anyDepth in a field's steps stands for any number of keys.
const anyDepth = "**"

// field is a place in the objects of one kind. It works on JSON trees, because the
// placeholders of a Blueprint keep its objects from being decoded.
type field struct {
	kind groupKind
	// steps are the keys that lead to the field. A list on the way stands for each of its items.
	steps []string
	// value is the text that uses the feature. If it is empty, any value that is set does.
	value string
	// marker is in the JSON of every object that has the field. Other objects are not parsed.
	marker []byte
}

type groupKind struct{ group, kind string }

func newField(kind api.Kind, path string, keys ...string) field {
	steps := append(strings.Split(path, "."), keys...)
	return field{kind: groupKind{kind.Group, kind.Kind}, steps: steps, marker: []byte(strconv.Quote(steps[len(steps)-1]))}
}

func (f field) withValue(value string) field {
	f.value = value
	f.marker = []byte(strconv.Quote(value))
	return f
}

func listAnnotationFields(kinds []api.Kind, metadataPath string, keys ...string) []field {
	var fields []field
	for _, kind := range kinds {
		for _, key := range keys {
			fields = append(fields, newField(kind, metadataPath, "annotations", key))
		}
	}
	return fields
}

// find returns the path at which the steps lead from a node to a value that uses the feature, or "".
func (f field) find(node any, steps []string, path string) string {
	if items, isList := node.([]any); isList {
		for i, item := range items {
			if found := f.find(item, steps, api.IndexPath(path, i)); found != "" {
				return found
			}
		}
		return ""
	}

	if len(steps) == 0 {
		if f.matches(node) {
			return path
		}
		return ""
	}

	members, _ := node.(map[string]any)
	if steps[0] != anyDepth {
		return f.find(members[steps[0]], steps[1:], api.FieldPath(path, steps[0]))
	}

	if _, hasNext := members[steps[1]]; hasNext {
		return path // a placeholder counts even with an empty argument
	}
	for _, key := range slices.Sorted(maps.Keys(members)) {
		if found := f.find(members[key], steps, api.FieldPath(path, key)); found != "" {
			return found
		}
	}
	return ""
}

func (f field) matches(value any) bool {
	if f.value != "" {
		return value == f.value
	}
	return value != nil && value != false && value != "" && value != "false"
}

// use is the first place in which an object uses a feature.
type use struct {
	feature *Feature
	path    string
}

// featureField is a field of the table together with its feature.
type featureField struct {
	field
	feature *Feature
}

var indexFields = sync.OnceValue(func() map[groupKind][]featureField {
	index := map[groupKind][]featureField{}
	for i := range table {
		for _, f := range table[i].fields {
			index[f.kind] = append(index[f.kind], featureField{f, &table[i]})
		}
	}
	return index
})

// findUses returns one use for each feature of an object, which may be zero.
func findUses(o object.Object) []use {
	if o.IsZero() {
		return nil
	}

	var uses []use
	var tree map[string]any
	for _, f := range indexFields()[groupKind{o.Group(), o.Kind()}] {
		if !bytes.Contains(o.JSON(), f.marker) {
			continue
		}
		if tree == nil {
			tree = o.Tree()
		}
		uses = addUse(uses, f, tree, "")
	}

	if api.BlueprintKind.Is(o) {
		uses = addTemplateUses(uses, o.Tree())
	}
	return uses
}

func addTemplateUses(uses []use, blueprint map[string]any) []use {
	spec, _ := blueprint["spec"].(map[string]any)
	templates, _ := spec["objects"].([]any)

	for i, item := range templates {
		template, _ := item.(map[string]any)
		kind, _ := template["kind"].(string)
		apiVersion, _ := template["apiVersion"].(string)
		group, _, hasGroup := strings.Cut(apiVersion, "/")
		if !hasGroup {
			group = ""
		}

		for _, f := range indexFields()[groupKind{group, kind}] {
			uses = addUse(uses, f, template, api.IndexPath(".spec.objects", i))
		}
	}
	return uses
}

func addUse(uses []use, f featureField, tree map[string]any, root string) []use {
	if hasUse(uses, f.feature) {
		return uses
	}
	if path := f.find(tree, f.steps, root); path != "" {
		return append(uses, use{f.feature, path})
	}
	return uses
}

func hasUse(uses []use, f *Feature) bool {
	return slices.ContainsFunc(uses, func(u use) bool { return u.feature == f })
}
