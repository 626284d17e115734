package content

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// FuzzCheck requires that no text causes a panic, or is quoted from a Secret.
func FuzzCheck(f *testing.F) {
	for _, seed := range []string{"", "{} {", "a: *hunter2", "x://u@a.b.svc:1", "svc.cluster.local", "kuberentes.io/os", "groups: [{rules: [{expr: hunter2()}]}]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		data := map[string]any{}
		for _, name := range []string{"a.json", "a.yaml", "a.toml", "key", "url", "apiGroup"} {
			data[name] = text
		}
		root := reference.Node{Value: map[string]any{"stringData": data}}

		Check(object.Key{Kind: "ConfigMap"}, root)
		for _, w := range Check(object.Key{Kind: "Secret"}, root).Warnings {
			if strings.Contains(w.Message+w.Hint, "hunter2") {
				t.Errorf("the warning quotes the Secret: %s", w.Message)
			}
		}
	})
}
