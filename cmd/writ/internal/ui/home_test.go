package ui

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// formatList returns the answer to a list of these YAML documents.
func formatList(documents ...string) string {
	for i, text := range documents {
		documents[i] = string(parseObject(text).JSON())
	}
	return `{"metadata": {"resourceVersion": "1"}, "items": [` + strings.Join(documents, ",") + "]}"
}

func TestProblemsBeyondPods(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const template = `template: {metadata: {labels: {app: %s}}, spec: {containers: [{name: c, image: a}]}}`
	ready := func(name string) string {
		return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, namespace: default, uid: %[1]s, generation: 1}, spec: {replicas: 1, `+fmt.Sprintf(template, name)+`},
  status: {observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}}`, name)
	}
	f.answer("/deployments", 200, formatList(ready("web"), ready("fine"), ready("sneak")))
	f.answer("/cronjobs", 200, formatList(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: cron, namespace: default, uid: c}, spec: {schedule: "@daily"}}`))
	f.answer("/jobs", 200, formatList(`{apiVersion: batch/v1, kind: Job, metadata: {name: cron-1, namespace: default, uid: j, ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: cron, uid: c, controller: true}]},
  status: {conditions: [{type: Failed, status: "True", reason: BackoffLimitExceeded, message: gave up}]}}`))
	f.answer("/dependencies", 200, formatList(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: db, namespace: default},
  spec: {consumer: {kind: Deployment, name: web}, target: {service: {name: db}}}, status: {phase: Pending}}`))
	f.create(`{apiVersion: v1, kind: Service, metadata: {name: db, namespace: default}, spec: {selector: {app: db}, ports: [{port: 80}]}}`,
		`{apiVersion: v1, kind: Service, metadata: {name: fine, namespace: default}, spec: {selector: {app: fine}, ports: [{port: 80}]}}`)
	f.answer("/events", 200, formatList(fmt.Sprintf(`{apiVersion: v1, kind: Event, metadata: {name: e, namespace: default, annotations: {%s: Deployment/sneak, %s: "default/fine:80"}},
  involvedObject: {kind: Pod, name: p, namespace: default}, reason: %s, count: 38}`, api.AnnotationFrom, api.AnnotationTo, api.ReasonUndeclared)))
	var logs strings.Builder
	_ = api.LogResult{Lines: []api.LogLine{{Time: time.Now(), Text: []byte("\x1b[31mred\x1b[0m\u202e")}}}.Encode(&logs)
	f.answer("/logs", 200, logs.String())
	root := f.start(Options{})
	expect(t, get(root+"?section=workloads&problems=true"), `">cron<`, "its last run failed", `">web<`, "a dependency is not ready", `">sneak<`, "a connection is denied", `!">fine<`)
	expect(t, get(root+"default/Deployment/fine?section=refused"), "sneak", "38")
	expect(t, get(root+"?section=workloads&search=gone"), "default/Deployment/gone#logs")
	expect(t, get(root+"default/Deployment/web?section=logs"), ">red\uFFFD<")
}
