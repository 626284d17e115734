package check_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/render/check"
)

func TestWorkflowsAndTiers(t *testing.T) {
	const (
		pod  = `spec: {restartPolicy: Never, containers: [{name: c, image: "i:1"}]}`
		tier = `{writ.dev/tier: batch}`
	)
	cronJob := func(spec, job string) string {
		return `{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, spec: {schedule: "@yearly", suspend: true, ` + spec + `jobTemplate: {spec: {` + job + `template: {` + pod + `}}}}}`
	}
	workflow := func(name, spec string) string {
		return `{apiVersion: writ.dev/v1alpha1, kind: Workflow, metadata: {name: ` + name + `}, spec: {` + spec + `}}`
	}
	job := func(own, template string) string {
		return `{apiVersion: batch/v1, kind: Job, metadata: {name: j, ` + own + `}, spec: {template: {metadata: {` + template + `}, ` + pod + `}}}`
	}
	const one, two = `steps: {a: {cronJob: c}}`, `steps: {a: {cronJob: c}, b: {cronJob: c}}`
	for name, c := range map[string]struct {
		documents      []string
		severity, want string
	}{
		"one step":            {[]string{cronJob("", ""), workflow("w", one+`, schedule: "0 0 29 2 *"`)}, "", ""},
		"shared by steps":     {[]string{cronJob("", ""), workflow("w", two)}, "error", "failedJobsHistoryLimit"},
		"shared by workflows": {[]string{cronJob("failedJobsHistoryLimit: 4, ", ""), workflow("v", two), workflow("w", two)}, "error", "4 steps share"},
		"enough history":      {[]string{cronJob("failedJobsHistoryLimit: 2, ", ""), workflow("w", two)}, "", ""},
		"chain":               {[]string{cronJob("", ""), workflow("w", `steps: {a: {cronJob: c}, b: {cronJob: c, after: [a]}}`)}, "", ""},
		"fork":                {[]string{cronJob("", ""), workflow("w", `steps: {a: {cronJob: c}, b: {cronJob: c, after: [a]}, c: {cronJob: c, after: [a]}}`)}, "error", "2 steps share"},
		"no parallelism":      {[]string{cronJob("", "parallelism: 0, "), workflow("w", one)}, "warning", "parallelism 0"},
		"impossible date":     {[]string{cronJob("", ""), workflow("w", one+`, schedule: "0 0 30 2 *"`)}, "warning", "never"},

		"tier":                {[]string{job("labels: "+tier, "annotations: "+tier)}, "", ""},
		"unknown tier":        {[]string{job("", "annotations: {writ.dev/tier: Batch}")}, "error", `got "Batch"`},
		"unknown tier of Pod": {[]string{`{apiVersion: v1, kind: Pod, metadata: {name: p, annotations: {writ.dev/tier: Batch}}, ` + pod + `}`}, "error", `got "Batch"`},
		"tier of a service":   {[]string{strings.Replace(deployment("d", ""), `{"labels"`, `{"annotations":{"writ.dev/tier":"batch"},"labels"`, 1)}, "error", "run to completion"},
		"tier on the Job":     {[]string{job("annotations: "+tier, "")}, "warning", "has no effect"},
		"tier as a label":     {[]string{job("", "labels: "+tier)}, "warning", "has no effect"},
		"tier on jobTemplate": {[]string{strings.Replace(cronJob("", ""), "jobTemplate: {", "jobTemplate: {metadata: {annotations: "+tier+"}, ", 1)}, "warning", "has no effect"},
	} {
		for _, target := range []check.Target{check.Writ, check.Kubernetes} {
			report, err := check.Run(t.Context(), bundle(t, flow(t, c.documents...)...), check.Subject{Target: target})
			if err != nil {
				t.Fatal(err)
			}
			if got := lines(report); len(report.Findings) != min(len(c.want), 1) || !strings.HasPrefix(got, c.severity) || !strings.Contains(got, c.want) {
				t.Errorf("%s on %s: got %q, want one %s with %q", name, target, got, c.severity, c.want)
			}
		}
	}
}
