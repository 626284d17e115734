package lower

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/render"
)

func TestBatchTier(t *testing.T) {
	const (
		template = `template: {metadata: {annotations: {writ.dev/tier: batch}}, spec: {restartPolicy: Never, containers: [{name: c}]}}`
		job      = `{apiVersion: batch/v1, kind: Job, metadata: {namespace: d, name: j}, spec: {podFailurePolicy: {rules: [{action: FailJob}]}, ` + template + `}}`
		cronJob  = `{apiVersion: batch/v1, kind: CronJob, metadata: {namespace: d, name: j}, spec: {jobTemplate: {spec: {` + template + `}}}}`
		priority = `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: writ-batch}, value: -10}`
		ignore   = `"podFailurePolicy":{"rules":[{"action":"Ignore","onPodConditions":[{"status":"True","type":"DisruptionTarget"}]}`
	)
	for _, c := range []struct {
		name          string
		documents     []string
		inCluster     bool
		want, warning string
	}{
		{"Job", []string{job}, true, ignore + `,{"action":"FailJob"}]`, ""},
		{"CronJob", []string{cronJob, priority}, false, `"jobTemplate":{"spec":{` + ignore + `]`, ""},
		{"missing class", []string{job}, false, `"priorityClassName":"writ-batch"`, "kubectl create priorityclass writ-batch"},
		{"own class", []string{strings.Replace(job, "Never", "Never, priorityClassName: low", 1)}, false, `"priorityClassName":"low"`, ""},
		{"OnFailure", []string{strings.Replace(cronJob, "Never", "OnFailure", 1)}, true, `"jobTemplate":{"spec":{"template"`, "counts evictions"},
	} {
		o := Options{Settings: render.Kubernetes{Dependencies: render.DependenciesSkip}}
		if c.inCluster {
			connect(&o, nil)
		}
		compiled, warnings, err := Compile(parseDocuments(t, c.documents...), o)
		if err != nil {
			t.Fatal(err)
		}
		got, warning := string(compiled[0].Object.JSON()), strings.Join(warnings, "\n")
		if !strings.Contains(got, c.want) || !strings.Contains(warning, c.warning) || c.warning == "" && warning != "" {
			t.Errorf("%s: got %s with warnings %q", c.name, got, warnings)
		}
		if again := string(mustCompile(t, compiled, o)[0].Object.JSON()); again != got {
			t.Errorf("%s: compiling again gives %s", c.name, again)
		}
	}
}
