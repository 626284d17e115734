package ownership

import (
	"slices"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v7/value"
)

// FindValue returns the value at a field path in a decoded object. A list
// element that omits one of its key fields, such as a port's protocol, matches
// any value of that field.
func FindValue(tree map[string]any, path fieldpath.Path) (v any, found bool) {
	v = tree
	for _, step := range path {
		if step.FieldName != nil {
			m, _ := v.(map[string]any)
			if v, found = m[*step.FieldName]; !found {
				return nil, false
			}
			continue
		}
		list, _ := v.([]any)
		i := slices.IndexFunc(list, func(element any) bool { return matchElement(step, element) })
		if step.Index != nil {
			i = *step.Index
		}
		if i < 0 || i >= len(list) {
			return nil, false
		}
		v = list[i]
	}
	return v, true
}

func matchElement(step fieldpath.PathElement, element any) bool {
	if step.Value != nil {
		return equalScalars(*step.Value, element)
	}
	m, ok := element.(map[string]any)
	return ok && step.Key != nil && !slices.ContainsFunc(*step.Key, func(key value.Field) bool {
		return m[key.Name] != nil && !equalScalars(key.Value, m[key.Name])
	})
}

func equalScalars(a value.Value, b any) bool {
	if converted, err := plain(b); err == nil {
		return value.Equals(a, value.NewValueInterface(converted))
	}
	return false
}

// SelectPresent returns the fields of a set that a decoded object has.
func SelectPresent(set *fieldpath.Set, tree map[string]any) *fieldpath.Set {
	out := fieldpath.NewSet()
	set.Iterate(func(path fieldpath.Path) {
		if _, found := FindValue(tree, path); found {
			out.Insert(path)
		}
	})
	return out
}
