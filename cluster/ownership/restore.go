package ownership

import (
	"reflect"
	"slices"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"
	smd "sigs.k8s.io/structured-merge-diff/v7/schema"
)

// ApplyWithDuplicates is Apply for a document that may repeat a list key, such as
// the name of an environment variable. The API stores that, but cannot merge it.
func (f *Fields) ApplyWithDuplicates(w Write, live, wanted map[string]any, force bool) (map[string]any, error) {
	merged, err := f.Apply(w, live, wanted, force)
	if err == nil || f.kind.Custom || !strings.Contains(err.Error(), "duplicate entries for key") {
		return merged, err
	}
	if merged, err = f.Apply(w, live, f.dropDuplicates(f.typ.TypeRef, wanted).(map[string]any), force); err != nil {
		return nil, err
	}
	return f.restoreSent(f.typ.TypeRef, merged, wanted).(map[string]any), nil
}

// dropDuplicates returns a copy of v with only the last element of each list key.
func (f *Fields) dropDuplicates(t smd.TypeRef, v any) any {
	a, _ := f.typ.Schema.Resolve(t)
	if m, ok := v.(map[string]any); ok && a.Map != nil {
		out := make(map[string]any, len(m))
		for name, member := range m {
			out[name] = f.dropDuplicates(findMemberType(a.Map, name), member)
		}
		return out
	}
	list, ok := v.([]any)
	if !ok || a.List == nil {
		return v
	}
	out, last := []any{}, f.indexByKey(a.List, list)
	for i, element := range list {
		if a.List.ElementRelationship != smd.Associative || last[f.formatKey(a.List, element)] == i {
			out = append(out, f.dropDuplicates(a.List.ElementType, element))
		}
	}
	return out
}

// restoreSent puts back into merged what the merge lost of wanted: elements with
// a repeated key, and empty containers. When {} or [] replaces the members that a
// manager owned, structured-merge-diff prunes the container to null.
func (f *Fields) restoreSent(t smd.TypeRef, merged, wanted any) any {
	if merged == nil {
		return wanted
	}
	a, _ := f.typ.Schema.Resolve(t)
	if m, ok := merged.(map[string]any); ok && a.Map != nil {
		w, _ := wanted.(map[string]any)
		for name, v := range w {
			if isContainer(v) {
				m[name] = f.restoreSent(findMemberType(a.Map, name), m[name], v)
			}
		}
	}
	list, ok := merged.([]any)
	if !ok || a.List == nil {
		return merged
	}
	if a.List.ElementRelationship != smd.Associative {
		return wanted // it replaced the whole list
	}
	w, _ := wanted.([]any)
	sent, foreign := f.indexByKey(a.List, w), []any{}
	for i, element := range list {
		if j, ok := sent[f.formatKey(a.List, element)]; ok {
			list[i] = f.restoreSent(a.List.ElementType, element, w[j])
		} else {
			foreign = append(foreign, element)
		}
	}
	if len(sent) < len(w) {
		return slices.Concat(w, foreign)
	}
	return list
}

func findMemberType(m *smd.Map, name string) smd.TypeRef {
	if field, ok := m.FindField(name); ok {
		return field.Type
	}
	return m.ElementType
}

func (f *Fields) formatKey(t *smd.List, element any) string {
	key, _ := (&setWriter{schema: f.typ.Schema}).element(t, element) // the merge reports a missing key
	return key
}

func (f *Fields) indexByKey(t *smd.List, list []any) map[string]int {
	last := make(map[string]int, len(list))
	for i, element := range list {
		last[f.formatKey(t, element)] = i
	}
	return last
}

func isContainer(v any) bool {
	switch v.(type) {
	case map[string]any, []any:
		return true
	}
	return false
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
