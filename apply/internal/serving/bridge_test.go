package serving

import (
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestBuildBridge(t *testing.T) {
	buildWorkload := func(selector, labels string) object.Object {
		return parse(t, "apps/v1", "Deployment", `{"selector":{"matchLabels":`+selector+`},"template":{"metadata":{"labels":`+labels+`}}}`)
	}
	old := buildWorkload(`{"app":"web"}`, `{"app":"web","tier":"front","version":"1"}`)
	next := buildWorkload(`{"app":"web"}`, `{"app":"web","tier":"front","version":"2"}`)
	peer := buildWorkload(`{"app":"api"}`, `{"app":"api","tier":"front","version":"1"}`)

	for name, test := range map[string]struct {
		selector       string
		wanted, others []object.Object
		want           string
	}{
		"one workload":    {`{"version":"1"}`, []object.Object{old, next}, []object.Object{peer}, `{"app":"web"}`},
		"two workloads":   {`{"tier":"front","version":"1"}`, []object.Object{old, next, peer}, nil, `{"tier":"front"}`},
		"no common term":  {`{"version":"1"}`, []object.Object{old, next, peer}, nil, ""},
		"selects another": {`{"version":"1"}`, []object.Object{old, next}, []object.Object{buildWorkload(`{}`, `{"app":"web"}`)}, ""},
	} {
		service := parse(t, "v1", "Service", `{"selector":`+test.selector+`}`)

		var got []byte
		if bridge := BuildBridge(service, test.wanted, test.others); bridge != nil {
			doc := service.Tree()
			bridge.Apply(doc)
			got, _ = object.Marshal(doc["spec"].(map[string]any)["selector"])
		}
		if string(got) != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
