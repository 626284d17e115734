package admission

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// recreate is the way out of every refused change.
const recreate = "delete the object and create it again, or use another name"

func (p *problems) validateMetadataUpdate(new, old object.Object) {
	if new.Key() != old.Key() {
		p.fixed(".metadata.name", new.Name(), old.Name())
		p.fixed(".metadata.namespace", new.Namespace(), old.Namespace())
	}
	if uid := new.Meta().UID; uid != "" && uid != old.Meta().UID {
		p.fixed(".metadata.uid", uid, old.Meta().UID)
	}
}

// fixed reports where now differs from was, by Kubernetes' sense of equality:
// quantities by value, empty and absent alike.
func (p *problems) fixed(at string, now, was any) {
	if equality.Semantic.DeepEqual(now, was) {
		return
	}
	for _, path := range differences(at, jsonTree(now), jsonTree(was)) {
		p.add(api.CodeImmutable, path, recreate, "cannot be changed")
	}
}

func jsonTree(v any) any {
	b, err := json.Marshal(v)
	if err != nil {
		return nil
	}
	t, err := object.Unmarshal(b)
	if err != nil {
		return nil
	}
	return t
}

// differences returns the paths where a and b differ, as deep as they go.
func differences(at string, a, b any) []string {
	switch x := a.(type) {
	case map[string]any:
		y, ok := b.(map[string]any)
		if !ok {
			return []string{at}
		}
		keys := maps.Clone(x)
		maps.Copy(keys, y)
		var out []string
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			_, inX := x[key]
			_, inY := y[key]
			if inX && inY {
				out = append(out, differences(api.FieldPath(at, key), x[key], y[key])...)
			} else {
				out = append(out, api.FieldPath(at, key))
			}
		}
		return out
	case []any:
		y, ok := b.([]any)
		if !ok || len(x) != len(y) {
			return []string{at}
		}
		var out []string
		for i := range x {
			out = append(out, differences(api.IndexPath(at, i), x[i], y[i])...)
		}
		return out
	}
	if !reflect.DeepEqual(a, b) {
		return []string{at}
	}
	return nil
}
