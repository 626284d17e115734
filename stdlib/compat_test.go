package stdlib_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

// TestCompatKeepsChecks: CUE drops the check of overrides without an error if a
// definition has a certain shape, so each kind of app is tried.
func TestCompatKeepsChecks(t *testing.T) {
	const common = `name: "a", image: "a", env: {B: "b", A: "a"}, mounts: t: {path: "/t", emptyDir: {}}, `
	for _, compat := range []string{"", `compat: {selector: app: "a", serviceAccount: false, service: "b", sorted: false}, `} {
		for definition, spec := range map[string]string{
			"App":         `ports: http: port: 80, ingress: host: "a.example", dependencies: d: service: "d:1"`,
			"StatefulApp": `ports: http: port: 80, volumes: v: {path: "/v", size: "1Gi"}`,
			"Worker":      `replicas: 2`,
			"CronJob":     `schedule: "@daily"`,
		} {
			text := "import \"writ.dev/app\"\na: app.#" + definition + " & {" + common + compat + spec + ", documents: servce: spec: type: \"NodePort\"}"
			_, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{"a.cue": {Data: []byte(text)}}, Entry: "a.cue"})
			if err == nil || !strings.Contains(err.Error(), "overrides no document") {
				t.Errorf("%s\ngot %v", text, err)
			}
		}
	}
}
