package change

import (
	"slices"
	"testing"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/pathexpr"
)

func FuzzFieldPath(f *testing.F) {
	for _, seed := range []string{"spec.containers[*].image", ".spec.containers[name=a]", `.spec["a.b/c"]`, ".spec.containers[0]", "/spec", ".a["} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		steps, err := pathexpr.Parse(text)
		isWord := func(s pathexpr.Step) bool { return s.Kind == pathexpr.Word }
		if err != nil || slices.ContainsFunc(steps, isWord) {
			return
		}
		tree := map[string]any{"spec": map[string]any{"a.b/c": "x", "containers": []any{map[string]any{"name": "a", "image": "i"}}}}
		for _, path := range expandPath(api.Pod, tree, "", steps) {
			doc, err := object.FromTree(manifest.With(manifest.Own(api.Pod, tree), "metadata", map[string]any{"name": "a"}))
			if err == nil {
				doc, err = manifest.CopyFields(api.Pod, doc, request.Identify(doc), []string{path})
			}
			if err != nil {
				t.Fatal(err)
			}

			if v, ok := diff.Get(api.Pod, doc.Tree(), path); ok && diff.Contains(".spec", path) {
				t.Errorf("%s is still %v", path, v)
			}
		}
	})
}
