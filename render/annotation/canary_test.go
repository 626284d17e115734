package annotation_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

func annotate(t testing.TB, kind, strategy, text string) object.Object {
	o, err := object.FromTree(map[string]any{
		"apiVersion": "apps/v1", "kind": kind, "spec": map[string]any{"strategy": map[string]any{"type": strategy}},
		"metadata": map[string]any{"name": "web", "annotations": map[string]any{api.AnnotationCanary: text}},
	})
	if err != nil {
		t.Skip(err)
	}
	return o
}

var canaries = map[string]string{
	`{}`: "",
	"pods: [1, 3]\nduration: 90s\nchecks: {errors: {expr: 'sum(rate(errors[1m]))', max: 0}}": "",
	`{checks: {a: {expr: 'writ_dependency_ready{workload="web"}', min: 1}}}`:                 "",
	`true`:                         "the fields are",
	`{durration: 1m}`:              `unknown field "durration"`,
	`{duration: 1m, duration: 2m}`: "already set",
	`{duration: 300}`:              "canary.duration",
	`{timeout: 2d}`:                "canary.timeout",
	`{pods: [2, 1]}`:               "increasing",
	`{pods: [0]}`:                  "positive",
	`{checks: {a: {expr: up}}}`:    "needs min or max",
	`{checks: {a: {expr: up, min: 2, max: 1}}}`:                  "min is greater",
	`{checks: {"a b": {expr: up, max: 1}}}`:                      "the name",
	`{checks: {a: {expr: "up[1m]", max: 1}}}`:                    "a check needs an instant vector",
	`{checks: {a: {expr: "vector(0)", max: 1}}}`:                 "reads no metric",
	`{checks: {a: {expr: 'up{namespace="b"}', max: 1}}}`:         "selects a namespace",
	`{checks: {a: {expr: writ_ingress_requests_total, max: 1}}}`: "cannot tell new pods from old ones",
}

func TestParseCanary(t *testing.T) {
	for text, want := range canaries {
		if _, err := annotation.ParseCanary(annotate(t, "Deployment", "RollingUpdate", text)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	for _, o := range []object.Object{annotate(t, "StatefulSet", "", "{}"), annotate(t, "Deployment", "Recreate", "{}")} {
		if _, err := annotation.ParseCanary(o); err == nil {
			t.Errorf("%s was accepted", o.JSON())
		}
	}
}

func FuzzParseCanary(f *testing.F) {
	for text := range canaries {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := annotation.ParseCanary(annotate(t, "Deployment", "", text)); err == nil {
			if duration, timeout := c.ParseDurations(); duration <= 0 || timeout <= 0 || c.ListSteps()[0] < 1 {
				t.Errorf("%q gives %+v", text, c)
			}
		}
	})
}
