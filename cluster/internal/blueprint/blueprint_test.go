package blueprint

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
)

func expandBesideOffer(document string) string {
	b := &api.Blueprint{Spec: api.BlueprintSpec{Objects: []runtime.RawExtension{
		{Raw: []byte(`{"apiVersion":"v1","kind":"Service","metadata":{"name":{"$name":""}}}`)},
		{Raw: []byte(`{"apiVersion":"writ.dev/v1alpha1","kind":"Offer","metadata":{"name":{"$name":""}}}`)},
		{Raw: []byte(document)},
	}}}
	params := map[string]any{"nested": map[string]any{"$generate": "x"}}
	objects, problem := Expand(b, Values{Namespace: "ns", Name: "db", Param: func(name string) any { return params[name] }, Generate: strings.ToUpper})
	if problem != nil {
		return problem.Message
	}
	for _, o := range objects {
		if o.Namespace() != "ns" || !strings.HasPrefix(o.Name(), "db") {
			panic("an object escaped its instance: " + string(o.JSON()))
		}
	}
	return string(objects[0].JSON())
}

const head = `{"apiVersion":"v1","metadata":{"name":{"$name":"a"}},"kind":`

var expansions = map[string]string{
	head + `"Secret","x":[{"$generate":"pw"}]}`:                   `"name":"db-a","namespace":"ns"},"x":["PW"]`,
	head + `"Secret","x":{"$param":"nested"}}`:                    `"x":{"$generate":"x"}`,
	head + `"ConfigMap","x":{"$generate":"pw"}}`:                  "only in a Secret",
	head + `"ConfigMap","x":{"$param":"absent"}}`:                 "has no default",
	head + `"ConfigMap","x":{"$parm":"a"}}`:                       "unknown placeholder",
	head + `"ConfigMap","x":{"$name":"a","y":1}}`:                 "no other field",
	head + `"Namespace"}`:                                         "cannot create v1 Namespace",
	`{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"}}`: "must have a name of the form",
	`[]`: "must have a name of the form",
}

func TestExpand(t *testing.T) {
	for document, want := range expansions {
		if got := expandBesideOffer(document); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", document, got, want)
		}
	}
}

func FuzzExpand(f *testing.F) {
	for document := range expansions {
		f.Add(document)
	}
	f.Fuzz(func(_ *testing.T, document string) { expandBesideOffer(document) })
}
