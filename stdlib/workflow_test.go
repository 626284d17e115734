package stdlib_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

func TestStepMistakes(t *testing.T) {
	for fields, want := range map[string]string{
		`fanOut: 2`:                 "",
		`fanOut: 2, completions: 2`: "fanOut excludes completions",
		`fanOut: 0`:                 "1 or more",
		`namespace: "other"`:        "namespace",
		`schedule: "@daily"`:        "schedule",
	} {
		step := `{steps: {a: {image: "a:1", ` + fields + `}}}`
		for file, text := range map[string]string{
			"app.cue":      "package main\nimport \"writ.dev/app\"\nw: app.#Workflow & {name: \"w\"} & " + step,
			"main.jsonnet": "{w: (import 'writ.libsonnet').workflow('w', " + step + ")}",
		} {
			_, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(text)}}})
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %s: got %v, want %q", file, fields, err, want)
			}
		}
	}
}
