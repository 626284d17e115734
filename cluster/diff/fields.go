package diff

import (
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// walkFields visits the paths of a metav1.FieldsV1 that was decoded as plain JSON.
func walkFields(set any, at string, visit func(path string)) {
	steps, _ := set.(map[string]any)
	for step, v := range steps {
		if below, _ := v.(map[string]any); len(below) == 0 {
			visit(appendStep(at, step))
		} else {
			walkFields(below, appendStep(at, step), visit)
		}
	}
}

func appendStep(path, step string) string {
	if name, ok := strings.CutPrefix(step, "f:"); ok {
		return api.FieldPath(path, name)
	}
	if id, ok := strings.CutPrefix(step, "k:"); ok {
		return path + "[" + selector(id) + "]"
	}
	return path
}

// selector turns `{"name":"web"}` into "name=web".
func selector(id string) string {
	v, _ := object.Unmarshal([]byte(id))
	m, ok := v.(map[string]any)
	if !ok {
		return id
	}
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		text, _ := scalarText(m[k])
		parts = append(parts, k+"="+text)
	}
	return strings.Join(parts, ",")
}

// FormatPath writes a path of structured-merge-diff like that of a Change.
func FormatPath(field fieldpath.Path) string {
	path := ""
	for _, step := range field {
		if step.FieldName != nil {
			path = api.FieldPath(path, *step.FieldName)
		} else if text, err := fieldpath.SerializePathElement(step); err == nil && step.Key != nil {
			path += "[" + selector(strings.TrimPrefix(text, "k:")) + "]"
		}
	}
	return path
}

// Contains reports whether path is parent or a part of it.
func Contains(parent, path string) bool { return path == parent || below(path, parent) }
