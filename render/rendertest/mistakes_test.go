package rendertest_test

import (
	"os"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render/rendertest"
)

func TestRejectsBrokenPolicy(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"writ.yaml":   "name: x\nunits: {a: a.yaml}\npolicies: [policy.yaml]\n",
		"policy.yaml": "policies:\n- {name: broken, rule: 'object.spec.nope == 1', message: never}\n",
		"a.yaml":      "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}",
	})
	got := failuresOf(t, func(t testing.TB) { rendertest.Rejects(t, dir, rendertest.Options{}, "broken", "ConfigMap", "a") })
	if !strings.Contains(got, "cannot be evaluated") {
		t.Errorf("got %q, want an evaluation error", got)
	}
}

func TestToolsUnreadValues(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	dir := writeFiles(t, map[string]string{
		"Chart.yaml":       "{apiVersion: v2, name: a, version: 1.0.0}",
		"templates/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {size: '{{ .Values.size }}'}}",
	})
	got := failuresOf(t, func(t testing.TB) { rendertest.Render(t, dir, rendertest.Options{Values: map[string]any{"sise": 1}}) })
	if !strings.Contains(got, "never reads") {
		t.Errorf("got %q, want an unread value", got)
	}
}
