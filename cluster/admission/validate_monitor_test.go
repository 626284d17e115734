package admission

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestMonitorValidation(t *testing.T) {
	for spec, want := range map[string]string{
		`metrics: {port: http}, status: {port: 80, path: /a/b.txt}`:    "",
		`alerts: {Down: {expr: up == 0, for: 1m, severity: critical}}`: "",
		`alerts: {CrashLoop: {disabled: true}}`:                        "",
		`metrics: {}`:                                                  ".spec.metrics.port",
		`metrics: {port: 65536}`:                                       "not a port number",
		`metrics: {port: "80"}`:                                        ".spec.metrics.port",
		`metrics: {port: 80, path: metrics}`:                           "invalid path",
		`metrics: {port: 80, path: "@other.example/"}`:                 "invalid path",
		`metrics: {port: 80, path: "//other.example/"}`:                "invalid path",
		`status: {port: 80, path: "/\\other.example"}`:                 "invalid path",
		`status: {port: 80, path: "/a\r\nHost: b"}`:                    "invalid path",
		`status: {port: 80, path: "/a?b"}`:                             "invalid path",
		`status: {port: 80, path: /` + strings.Repeat("a", 256) + `}`:  "the limit is 256",
	} {
		s := fromYAML(t, "apiVersion: writ.dev/v1alpha1\nkind: Monitor\nmetadata: {name: a, namespace: b}\nspec: {workload: {kind: Deployment, name: a}, "+spec+"}")
		d, err := Default(s.kind, s.object)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range append(Strict(s.kind, d), Validate(s.kind, d, object.Object{})...) {
			got = append(got, p.String())
		}
		if all := strings.Join(got, "; "); (want == "") != (all == "") || !strings.Contains(all, want) {
			t.Errorf("%s: got %q, want %q", spec, all, want)
		}
		if strings.Contains(spec, "{port: http}") && !strings.Contains(string(d.JSON()), `"path":"/metrics"`) {
			t.Errorf("no default path: %s", d.JSON())
		}
	}
}
