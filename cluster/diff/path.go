package diff

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/pathexpr"
)

// Keyed rewrites a path that names list elements by index or selector, within tree, into
// the form of Change.Path: elements of keyed lists by key. The rewritten path
// finds the same field in another version of the object. What cannot be
// followed stays as it is.
func Keyed(k api.Kind, tree map[string]any, path string) string {
	s := rootShape(k)
	var v any = tree
	out := ""
	for path != "" {
		step, rest := pathexpr.Cut(path)
		fields, isObject := v.(map[string]any)
		if step.Kind == pathexpr.Field || isObject && step.NamesField() {
			out = pathexpr.AppendField(out, step.Text)
			v = fields[step.Text]
			s = s.member(step.Text)
			path = rest
			continue
		}

		list, _ := v.([]any)
		i := findElement(s.keys, list, step)
		if i < 0 && step.Kind == pathexpr.Selector {
			i = slices.IndexFunc(list, func(element any) bool { return isSelected(element, step) })
		}
		if i < 0 {
			return out + path
		}

		if _, ok := keyed(s.keys, list); ok {
			out += "[" + elementKey(s.keys, list[i]) + "]"
		} else {
			out = pathexpr.AppendIndex(out, i)
		}
		v = list[i]
		s = s.element()
		path = rest
	}
	return out
}

// findElement returns the index that a step names by number or by complete key, or -1.
func findElement(keys []string, list []any, step pathexpr.Step) int {
	if step.Kind == pathexpr.Index && step.Index < len(list) {
		return step.Index
	}

	index, _ := keyed(keys, list)
	if i, ok := index[step.Text]; ok {
		return i
	}
	return -1
}

func isSelected(element any, step pathexpr.Step) bool {
	fields, _ := element.(map[string]any)
	return step.Selects(func(name string) (string, bool) {
		if text, ok := scalarText(fields[name]); ok {
			return text, true
		}
		return keyDefaults[name], true
	})
}

// Get returns the value at a path in the form of Change.Path, and whether there
// is one.
func Get(k api.Kind, tree map[string]any, path string) (any, bool) {
	s := rootShape(k)
	var v any = tree
	for path != "" {
		var step pathexpr.Step
		step, path = pathexpr.Cut(path)
		if step.Kind == pathexpr.Field {
			fields, _ := v.(map[string]any)
			child, ok := fields[step.Text]
			if !ok {
				return nil, false
			}
			v = child
			s = s.member(step.Text)
			continue
		}

		list, _ := v.([]any)
		if step.Kind == pathexpr.Word && step.Text == "order" {
			return keyList(s.keys, list), true
		}

		i := findElement(s.keys, list, step)
		if i < 0 {
			return nil, false
		}
		v = list[i]
		s = s.element()
	}
	return v, true
}
