package stdlib_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

func TestBatchTier(t *testing.T) {
	var rendered []string
	for file, text := range map[string]string{
		"a.cue": `import "writ.dev/app"
a: app.#Job & {name: "a", image: "x:1", tier: "batch"}
b: app.#CronJob & {name: "b", image: "x:1", tier: "batch", schedule: "@daily", config: "a.txt": "b"}`,
		"a.jsonnet": `local writ = import 'writ.libsonnet';
{a: writ.job('a', {image: 'x:1', tier: "batch"}),
b: writ.cronJob('b', {image: 'x:1', tier: "batch", schedule: '@daily', config: {'a.txt': 'b'}})}`,
	} {
		renderText := func(text string) (*render.Bundle, error) {
			return frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(text)}}, Entry: file, Evaluators: evaluators})
		}
		b, err := renderText(text)
		must(t, err)
		_, err = check.Bundle(t.Context(), b, check.Options{})
		must(t, err)
		rendered = append(rendered, string(b.JSONLines()))
		if _, err := renderText(strings.ReplaceAll(text, `"batch"`, `"bulk"`)); err == nil || !strings.Contains(err.Error(), "batch") {
			t.Errorf("%s with an unknown tier: %v", file, err)
		}
	}
	if rendered[0] != rendered[1] || strings.Count(rendered[0], `"writ.dev/tier":"batch"`) != 2 || !strings.Contains(rendered[0], "config-digest") {
		t.Errorf("want equal documents with both annotations, got:\n%s\n%s", rendered[0], rendered[1])
	}
}

func TestUnknownTierIsQuoted(t *testing.T) {
	for _, text := range []string{
		`w: app.#Workflow & {name: "w", steps: a: {image: "p", tier: "Batch"}}`,
		`j: app.#Job & {name: "j", image: "p", tier: "Batch"}`,
	} {
		files := fstest.MapFS{"a.cue": {Data: []byte("import \"writ.dev/app\"\n" + text)}}
		_, err := frontend.Render(t.Context(), render.Options{FS: files, Entry: "a.cue", Evaluators: evaluators})
		if err == nil || !strings.Contains(err.Error(), `tier must be "batch", not "Batch"`) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
