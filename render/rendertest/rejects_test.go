package rendertest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render/rendertest"
)

func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestRejects(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"writ.yaml":   "name: x\nunits: {a: a.yaml, b: b.yaml}\npolicies: [policy.yaml]\n",
		"policy.yaml": "policies:\n- {name: long, rule: 'size(object.metadata.name) > 1', message: too short}\n- {name: lax, rule: 'has(object.kind)', message: no kind}\n",
		"a.yaml":      "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}",
		"b.yaml":      "{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}",
	})
	one := rendertest.Options{Units: []string{"a"}}
	rendertest.Rejects(t, dir, one, "long", "ConfigMap", "a").Field(".data", nil)
	for _, c := range []struct {
		o            rendertest.Options
		policy, want string
	}{
		{one, "lax", "it is rejected only by long"},
		{one, "lnog", `no policy "lnog"`},
		{rendertest.Options{}, "long", "ConfigMap default/b: too short"},
		{rendertest.Options{Values: map[string]any{"a": 1}}, "long", "values need a Helm chart"},
	} {
		if got := failuresOf(t, func(t testing.TB) { rendertest.Rejects(t, dir, c.o, c.policy, "ConfigMap", "a") }); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestToolsValues(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	dir := writeFiles(t, map[string]string{
		"writ.yaml":              "name: x\nunits: {a: {entry: chart, helm: {values: [unit.yaml]}}}\nenvironments: {prod: {}}\n",
		"unit.yaml":              "{size: small, colour: red}",
		"chart/Chart.yaml":       "{apiVersion: v2, name: a, version: 1.0.0}",
		"chart/templates/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {{ toJson .Values }} }",
	})
	b := rendertest.Render(t, dir, rendertest.Options{Env: "prod", Values: map[string]any{"size": "large"}})
	b.Get("ConfigMap", "a").Field(".data", map[string]any{"size": "large", "colour": "red"})
}
