package compare

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestFindChangedFields(t *testing.T) {
	parse := func(replicas int, image string) object.Object {
		o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion": "apps/v1", "kind": "Deployment",
			"metadata": {"namespace": "shop", "name": "web", "annotations": {"a/b": "%d"}},
			"spec": {"replicas": %[1]d, "containers": [{"name": "web", "image": %q}]}}`, replicas, image))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	old := parse(1, "web:1")
	scaled := parse(2, "web:1")
	upgraded := parse(1, "web:2")

	for _, c := range []struct {
		pointer, jq string
		next        object.Object
		want        string
	}{
		{pointer: "/spec/replicas", next: scaled, want: "exact"},
		{pointer: "/spec/replicas", next: upgraded},
		{pointer: "/metadata/annotations/a~1b", next: scaled, want: "exact"},
		{pointer: "/spec/containers/0/image", next: upgraded, want: "exact"},
		{pointer: "/spec/containers/1/image", next: upgraded},
		{jq: ".spec.containers[]?.image", next: upgraded, want: "exact"},
		{jq: ".spec.containers[].name", next: upgraded},
		{jq: `.metadata.annotations["a/b"]`, next: scaled, want: "exact"},
		{jq: `.metadata.annotations."a/b"`, next: scaled, want: "exact"},
		{jq: `.spec.containers[] | select(.name == "proxy")`, next: upgraded, want: "possible"},
		{jq: `.spec.containers[] | select(.name == "proxy")`, next: scaled},
	} {
		rule := ignoreRule{Group: "apps", Kind: "Deployment", JSONPointers: []string{c.pointer}}
		if c.jq != "" {
			rule = ignoreRule{Group: "*", Kind: "*", JQPathExpressions: []string{c.jq}}
		}

		got := ""
		for _, field := range findChangedFields([]ignoreRule{rule}, old, c.next) {
			got += map[bool]string{true: "exact", false: "possible"}[field.isExact]
		}
		if got != c.want {
			t.Errorf("%s%s: got %q, want %q", c.pointer, c.jq, got, c.want)
		}
	}

	for _, rule := range []ignoreRule{
		{Kind: "Deployment"},
		{Group: "apps", Kind: "StatefulSet"},
		{Group: "apps", Kind: "Deployment", Name: "api"},
		{Group: "apps", Kind: "Deployment", Namespace: "other"},
	} {
		if rule.matches(old.Key()) {
			t.Errorf("%+v matches %s", rule, old.Key())
		}
	}
}

func FuzzParseJQPath(f *testing.F) {
	f.Add(`.spec.containers[]?.env["a"] | select(.name == "b")`)
	f.Fuzz(func(t *testing.T, expression string) {
		if field := parseJQPath(expression); len(field.steps) > len(expression) {
			t.Errorf("%q has the steps %q", expression, field.steps)
		}
	})
}
