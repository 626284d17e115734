package admission

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestWorkflowValidation(t *testing.T) {
	const step = "steps: {a: {cronJob: a}}, "
	for spec, want := range map[string]string{
		step + `schedule: "@daily", timeZone: Europe/Berlin, params: {DAY: ""}`: "",
		`steps: {}`:                                              ".spec.steps",
		`steps: {a: {}}`:                                         ".spec.steps.a.cronJob",
		`steps: {a: {cronJob: a, after: [a]}}`:                   "cycle: a → a",
		`steps: {a: {cronJob: a, after: [b]}}`:                   `no step "b"`,
		`steps: {A: {cronJob: a}}`:                               ".spec.steps.A",
		step + `schedule: "61 * * * *"`:                          ".spec.schedule",
		step + `timeZone: Mars/Olympus`:                          "unknown time zone",
		step + `timeoutSeconds: 0`:                               ".spec.timeoutSeconds",
		step + `historyLimit: 0`:                                 "from 1 to 10",
		step + `params: {"a=b": c}`:                              ".spec.params",
		step + `params: {JOB_COMPLETION_INDEX: "7"}`:             "is reserved",
		step + `params: {SERVICE_BINDING_ROOT: /a}`:              "is reserved",
		step + `params: {A: "\0"}`:                               "without NUL",
		`steps: {` + strings.Repeat("a", 43) + `: {cronJob: a}}`: "the limit is 44",
		`steps: {a: {cronJob: a, after: [b]}, b: {cronJob: a, after: [c]}, c: {cronJob: a, after: [b]}}`: "cycle: b → c → b",
	} {
		s := fromYAML(t, "apiVersion: writ.dev/v1alpha1\nkind: Workflow\nmetadata: {name: w, namespace: b}\nspec: {"+spec+"}")
		var got []string
		for _, p := range append(Strict(s.kind, s.object), Validate(s.kind, s.object, object.Object{})...) {
			got = append(got, p.String())
		}
		if all := strings.Join(got, "; "); (want == "") != (all == "") || !strings.Contains(all, want) {
			t.Errorf("%s: got %q, want %q", spec, all, want)
		}
	}
}
