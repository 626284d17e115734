package ownership

import (
	"reflect"

	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// When an apply sends {} or [] in place of the members that its manager owned,
// structured-merge-diff prunes the container to null. Only a second apply would
// give what was sent, and the schema of a custom resource rejects the null.

// restoreEmptied puts the maps and lists of wanted back that are null in merged.
func restoreEmptied(merged, wanted any) any {
	switch m := merged.(type) {
	case nil:
		return wanted
	case map[string]any:
		w, _ := wanted.(map[string]any)
		for name, v := range w {
			if isContainer(v) {
				m[name] = restoreEmptied(m[name], v)
			}
		}
	case []any:
		// A merge keeps the order of the elements that were sent.
		w, _ := wanted.([]any)
		for _, element := range m {
			if len(w) > 0 && hasScalarsOf(element, w[0]) {
				restoreEmptied(element, w[0])
				w = w[1:]
			}
		}
	}
	return merged
}

func isContainer(v any) bool {
	switch v.(type) {
	case map[string]any, []any:
		return true
	}
	return false
}

func hasScalarsOf(element, wanted any) bool {
	e, _ := element.(map[string]any)
	w, _ := wanted.(map[string]any)
	for name, v := range w {
		if !isContainer(v) && e[name] != v {
			return false
		}
	}
	return true
}

// EmptiesContainer reports whether sent has {} or [] above a field in owned.
func EmptiesContainer(owned *fieldpath.Set, sent map[string]any) (found bool) {
	owned.Iterate(func(path fieldpath.Path) {
		for n := len(path) - 1; n > 0 && !found; n-- {
			if v, ok := FindValue(sent, path[:n]); ok {
				found = isContainer(v) && reflect.ValueOf(v).Len() == 0
				return
			}
		}
	})
	return found
}
