package ui

import (
	"fmt"
	"html"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/workflow"
)

func TestWorkflowPages(t *testing.T) {
	t.Parallel()
	const spec = `{"schedule": "@yearly", "params": {"P": "hidden-default"}, "steps": {"a": {"cronJob": "first"}, "b": {"cronJob": "second", "after": ["a"]}}}`
	const markup = `"><i>x</i>`
	f := newFixture(t)
	for _, name := range []string{"first", "second"} {
		f.create(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: ` + name + `, namespace: default}, spec: {schedule: "@yearly", suspend: true,
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: a}]}}}}}}`)
	}
	f.create(`{apiVersion: writ.dev/v1alpha1, kind: Workflow, metadata: {name: own, namespace: default}, spec: `+spec+`}`,
		`{apiVersion: v1, kind: ConfigMap, metadata: {name: writ-workflow-kube, namespace: default, labels: {writ.dev/workflow: kube}}, data: {spec: '`+spec+`'}}`,
		`{apiVersion: v1, kind: ConfigMap, metadata: {name: writ-workflow-broken, namespace: default, labels: {writ.dev/workflow: broken}}, data: {spec: '['}}`)
	for name, driver := range map[string]*workflow.Driver{"own": workflow.NewDriver(f.client, workflow.Options{}), "kube": workflow.NewKubernetesDriver(f.client, workflow.Options{})} {
		root, path := f.start(Options{Kubernetes: name == "kube"}), "default/Workflow/"+name
		expect(t, getPage(root, path), "It has not run yet", "default/CronJob/second")
		must(driver.Start(t.Context(), "default", name, workflow.StartOptions{Params: map[string]string{"P": "hidden-value"}}))
		var job string
		for deadline := time.Now().Add(time.Minute); job == ""; time.Sleep(10 * time.Millisecond) {
			if name == "kube" {
				_, _, _ = driver.Advance(t.Context(), "default", name) // repeated until the deadline
			}
			if runs := must(driver.Get(t.Context(), "default", name)).Status.Runs; len(runs) > 0 && runs[0].Steps[0].Phase == api.RunRunning {
				job = runs[0].Steps[0].Job
			} else if time.Now().After(deadline) {
				t.Fatalf("%s did not start: %+v", name, runs)
			}
		}
		expect(t, getPage(root, "workflows"), path, "@yearly", "Running")
		expect(t, getPage(root, path), "Running", "Pending", "default/CronJob/first", "default/Job/"+job+"#logs", "!hidden", "!Unavailable")
		uid := must(f.client.Get(t.Context(), api.Job.Key("default", job))).Meta().UID
		f.create(`{apiVersion: v1, kind: Event, metadata: {name: ` + name + `, namespace: default}, type: Warning, reason: FailedCreate, lastTimestamp: "2100-01-01T00:00:00Z",
  message: 'Error creating: exceeded quota: q', involvedObject: {kind: Job, namespace: default, name: ` + job + `, uid: "` + uid + `"}}`)
		expect(t, getPage(root, path), "cannot create pods: exceeded quota: q")
		expect(t, get(root+"default/CronJob/second?section=workflows"), path, "step b")
		expect(t, get(root+"default/Job/"+job+"?section=workflows"), path, "step a of run 1")
	}

	root := f.start(Options{Kubernetes: true})
	expect(t, getPage(root, "workflows"), "decode ConfigMap writ-workflow-broken", "no controller has observed it")
	status := fmt.Sprintf(`{"runs": [{"phase": "Failed", "message": %[1]q, "startTime": "2000-01-01T00:00:00Z", "endTime": "2000-01-01T00:01:10Z",
  "steps": [{"name": %[1]q, "cronJob": %[1]q, "job": %[1]q, "jobUID": "u", "phase": "Failed", "message": %[1]q}]}]}`, markup)
	f.answer("/writ-runs-kube", 200, fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "writ-runs-kube"}, "data": {"status": %q}}`, status))
	f.answer("/jobs", 200, `{"apiVersion": "batch/v1", "kind": "JobList", "metadata": {"resourceVersion": "1"}, "items": [{"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j", "uid": "u"},
  "status": {"startTime": "2000-01-01T00:00:00Z", "conditions": [{"type": "Failed", "status": "True", "lastTransitionTime": "2000-01-01T00:00:42Z"}]}}]}`)
	expect(t, getPage(root, "default/Workflow/kube"), html.EscapeString(markup), "!<i>", ">70s<", ">42s<")
}
