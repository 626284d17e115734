package lang

import (
	"slices"

	"github.com/writ-dev/writ/internal/pathexpr"
)

// Descend follows the first step of a path, which may be a selector such as [name=web].
// It returns the child, its index in v.Fields or v.Items, and the rest of the path. The
// index is -1 if there is no such child.
func (v Value) Descend(path string) (child Value, index int, rest string) {
	step, rest := pathexpr.Cut(path)
	index = v.findChild(step)

	switch {
	case index < 0:
		return Value{}, index, rest
	case v.Kind == List:
		return v.Items[index], index, rest
	}
	return v.Fields[index].Value, index, rest
}

func (v Value) findChild(step pathexpr.Step) int {
	switch {
	case v.Kind == Object && step.NamesField():
		return slices.IndexFunc(v.Fields, func(f Field) bool { return f.Name == step.Text })
	case v.Kind != List, step.Kind == pathexpr.Field, step.Kind == pathexpr.Invalid:
		return -1
	case step.Kind != pathexpr.Index:
		return slices.IndexFunc(v.Items, func(item Value) bool { return item.isSelected(step) })
	case step.Index < len(v.Items):
		return step.Index
	}
	return -1
}

func (v Value) isSelected(step pathexpr.Step) bool {
	if v.Kind == String {
		return v.Text == step.Text
	}

	return step.Selects(func(name string) (string, bool) {
		field, ok := v.Field(name)
		return field.Text, ok
	})
}

// Resolve returns the value at a path, and the printed form of that path with indexes in
// place of selectors. If there is none, it returns false with the nearest parent.
func (v Value) Resolve(path string) (concrete string, found Value, ok bool) {
	for path != "" {
		child, i, rest := v.Descend(path)
		if i < 0 {
			return concrete, v, false
		}

		if v.Kind == List {
			concrete = JoinIndex(concrete, i)
		} else {
			concrete = JoinField(concrete, v.Fields[i].Name)
		}
		v = child
		path = rest
	}
	return concrete, v, true
}
