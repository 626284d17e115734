package patch

import (
	"slices"

	"github.com/writ-dev/writ/lang"
)

// The members that a shadow adds to an object. No API has such field names.
const (
	// documentKey and patchKey hold the number of the object in the document and in the patch.
	// An object that was merged has both.
	documentKey = "\x00document"
	patchKey    = "\x00patch"
	// itemKey is the merge key of every merged list. It replaces the kind's own keys, because
	// the library supports only one, and ports have two.
	itemKey = "\x00item"
)

// shadow carries positions through the patch libraries, which work on plain JSON trees. They
// get trees of the same shape, in which each scalar is replaced by its number in a table.
type shadow struct {
	sources []source
}

// source is a value with the position of its key.
type source struct {
	lang.Field
	isPatch bool
}

// register returns the number of a new source. It is a float64 so that it survives JSON.
func (s *shadow) register(f lang.Field, isPatch bool) float64 {
	s.sources = append(s.sources, source{f, isPatch})
	return float64(len(s.sources) - 1)
}

// encode returns the tree of a field's value.
func (s *shadow) encode(f lang.Field, isPatch bool) any {
	switch f.Value.Kind {
	case lang.Object:
		marker := documentKey
		if isPatch {
			marker = patchKey
		}

		tree := map[string]any{marker: s.register(f, isPatch)}
		for _, member := range f.Value.Fields {
			tree[member.Name] = s.encode(member, isPatch)
		}
		return tree

	case lang.List:
		items := make([]any, len(f.Value.Items))
		for i, item := range f.Value.Items {
			items[i] = s.encode(lang.Field{Value: item}, isPatch)
			if object, ok := items[i].(map[string]any); ok {
				object[itemKey] = float64(i)
			}
		}
		return items
	}
	return s.register(f, isPatch)
}

// decode returns the field that a tree stands for. A list has no place for a number, so
// the caller passes the field that the document had there, and the field of the patch.
func (s *shadow) decode(tree any, before, patch lang.Field) lang.Field {
	switch tree := tree.(type) {
	case float64:
		return s.sources[int(tree)].Field
	case map[string]any:
		return s.decodeObject(tree, patch)
	case []any:
		return s.decodeList(tree, before, patch)
	}
	return lang.Field{Pos: patch.Pos, Value: lang.Value{Pos: patch.Value.Pos}}
}

func (s *shadow) decodeObject(tree map[string]any, patch lang.Field) lang.Field {
	if number, ok := tree[patchKey].(float64); ok {
		patch = s.sources[int(number)].Field
	}

	from := patch
	var before lang.Value
	if number, ok := tree[documentKey].(float64); ok {
		from = s.sources[int(number)].Field
		before = from.Value
	}

	object := lang.Value{Kind: lang.Object, Pos: from.Value.Pos}
	for name, child := range tree {
		if name == documentKey || name == patchKey || name == itemKey {
			continue
		}

		inPatch, ok := findField(patch.Value, name)
		if !ok {
			inPatch = lang.Field{Pos: patch.Pos, Value: lang.Value{Pos: patch.Value.Pos}}
		}
		inDocument, _ := findField(before, name)

		member := s.decode(child, inDocument, inPatch)
		member.Name = name
		object.Fields = append(object.Fields, member)
	}

	lang.SortFields(object.Fields)
	return lang.Field{Pos: from.Pos, Value: object}
}

func (s *shadow) decodeList(items []any, before, patch lang.Field) lang.Field {
	from := patch
	staysEmpty := len(items) == 0 && len(before.Value.Items) == 0
	if before.Value.Kind == lang.List && (staysEmpty || slices.ContainsFunc(items, s.isFromDocument)) {
		from = before
	}

	list := lang.Value{Kind: lang.List, Pos: from.Value.Pos, Items: make([]lang.Value, len(items))}
	for i, item := range items {
		var inDocument lang.Field
		if i < len(before.Value.Items) {
			inDocument.Value = before.Value.Items[i]
		}
		list.Items[i] = s.decode(item, inDocument, patch).Value
	}
	return lang.Field{Pos: from.Pos, Value: list}
}

func (s *shadow) isFromDocument(tree any) bool {
	switch tree := tree.(type) {
	case float64:
		return !s.sources[int(tree)].isPatch
	case map[string]any:
		return tree[documentKey] != nil
	case []any:
		return slices.ContainsFunc(tree, s.isFromDocument)
	}
	return false
}

func findField(object lang.Value, name string) (lang.Field, bool) {
	i := slices.IndexFunc(object.Fields, func(f lang.Field) bool { return f.Name == name })
	if i < 0 {
		return lang.Field{}, false
	}
	return object.Fields[i], true
}
