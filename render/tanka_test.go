package render_test

import (
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

func TestTankaPinIsNotDropped(t *testing.T) {
	for head, want := range map[string]struct {
		pins  int
		fails bool
	}{
		`{`:       {pins: 1},
		"\ufeff{": {pins: 1},
		`{"apiVersion": "tanka.dev/v1alpha1", "kind": "environment",`: {pins: 1},
		`{"apiVersion": "tanka.dev/v1alpha1",,`:                       {fails: true},
		`{"apiVersion": "example.com/v1", "kind": "Other",`:           {},
	} {
		b, err := frontend.Render(t.Context(), render.Options{Namespace: "team", FS: fstest.MapFS{
			"main.jsonnet": {Data: []byte(`{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'a'}}`)},
			"spec.json":    {Data: []byte(head + `"spec": {"apiServer": "https://prod"}}`)},
		}})
		if (err != nil) != want.fails || len(b.Pins) != want.pins {
			t.Errorf("%s: pins %v, error %v", head, b.Pins, err)
		}
	}
}
