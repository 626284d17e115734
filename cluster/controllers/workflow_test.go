package controllers_test

import (
	"context"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controllers/internal/cronjob"
	"github.com/writ-dev/writ/cluster/controllers/internal/workflow"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
	driver "github.com/writ-dev/writ/cluster/workflow"
)

func TestWorkflow(t *testing.T) {
	const template = `jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: v1}]}}}}`
	create := func(spec string) Step {
		return Steps(
			Create("CronJob/first", `spec: {schedule: "@yearly", suspend: true, `+template+`}`),
			Create("CronJob/second", `spec: {schedule: "@yearly", suspend: true, `+template+`}`),
			Create("Workflow/w", `spec: {params: {P: default}, steps: {a: {cronJob: first}, b: {cronJob: second, after: [a]}}}`, "spec: {"+spec+"}"))
	}
	start := func(o driver.StartOptions) Step {
		return func(ctx context.Context, c *registry.Client) error {
			_, err := driver.NewDriver(c, driver.Options{}).Start(ctx, "default", "w", o)
			return err
		}
	}
	run, retry := start(driver.StartOptions{}), start(driver.StartOptions{Retry: true})
	// onJob applies a step to the Job of the latest run's step i.
	onJob := func(i int, step func(ref string) Step) Step {
		return func(ctx context.Context, c *registry.Client) error {
			w, err := driver.NewDriver(c, driver.Options{}).Get(ctx, "default", "w")
			if err != nil {
				return err
			}
			return step(api.Job.Kind+"/"+w.Status.Runs[0].Steps[i].Job)(ctx, c)
		}
	}
	finish := func(i int, condition string) Step {
		return onJob(i, func(ref string) Step {
			return Patch(ref, `status: {conditions: [{type: `+condition+`, status: "True"}]}`)
		})
	}
	succeed := Steps(finish(0, "Complete"), finish(1, "Complete"))
	want := func(state string) Step {
		return Want("Workflow", "{.status.runs[*].number} {.status.runs[0].phase}: {.status.runs[0].steps[*].phase}", state)
	}
	wantJobs := func(jobs ...string) Step {
		return Want("Job", "{.metadata.ownerReferences[0].name} {.spec.suspend} {..image} {..env[0].value}", jobs...)
	}
	newImage := Patch("CronJob/second", `spec: {jobTemplate: {spec: {template: {spec: {containers: [{name: main, image: v2}]}}}}}`)
	withParam := start(driver.StartOptions{Params: map[string]string{"P": "x"}})
	Cases{
		"steps run in order": {
			create(""), wantJobs(), run, wantJobs("first false v1 default", "second true v1 default"),
			finish(0, "Complete"), wantJobs("first false v1 default", "second false v1 default"), finish(1, "Complete"), want("1 Succeeded: Succeeded Succeeded"),
			WantError(retry, "nothing to retry"),
		},
		"one run at a time": {create(""), run, run, WantError(withParam, `run 1 has started with P="default"`), succeed, want("1 Succeeded: Succeeded Succeeded")},
		"a run is frozen, and its retry is not": {
			create(""), withParam, newImage, finish(0, "Complete"), finish(1, "Failed"), wantJobs("first false v1 x", "second false v1 x"),
			retry, want("1 Running: Succeeded Running"), wantJobs("first false v1 x", "second false v2 x"),
		},
		"a retry waits for the pods of a deleted Job": {
			create(""), run, Create("Pod/old", Pod, `metadata: {labels: {writ.dev/workflow: w}}`), onJob(0, Delete), want("1 Failed: Failed Skipped"),
			retry, want("1 Pending: Pending Pending"), Delete("Pod"), want("1 Running: Running Pending"),
		},
		"CronJob history does not lose results": {
			create(""), run, finish(0, "Complete"), Patch("CronJob/first", `spec: {successfulJobsHistoryLimit: 0}`), wantJobs("second false v1 default"),
			finish(1, "Complete"), want("1 Succeeded: Succeeded Succeeded"),
		},
		"missing CronJob": {
			create(""), Delete("CronJob/second"), run, wantJobs(),
			Want("Workflow", "{.status.runs[0].message}", `step b cannot start: cronjobs.batch "second" not found`),
		},
		"timeout":          {create("timeoutSeconds: 60"), run, Advance(59 * time.Second), want("1 Running: Running Pending"), Advance(2 * time.Second), want("1 Failed: Failed Skipped"), wantJobs()},
		"history":          {create("historyLimit: 1"), run, succeed, withParam, succeed, want("2 Succeeded: Succeeded Succeeded"), wantJobs("first false v1 x", "second false v1 x")},
		"deleted Workflow": {create(""), run, Delete("Workflow"), wantJobs()},
		"schedule waits for the active run": {
			create(`schedule: "*/2 * * * *"`), wantJobs(), Advance(7 * time.Minute), want("1 Running: Running Pending"),
			succeed, want("2 1 Running: Running Pending"), succeed, want("2 1 Succeeded: Succeeded Succeeded"),
		},
		"suspended schedule": {
			create(`schedule: "*/2 * * * *", suspend: true`), Advance(5 * time.Minute), Patch("Workflow", `spec: {suspend: false}`), wantJobs(),
			Advance(time.Minute), want("1 Running: Running Pending"),
		},
	}.Run(t, workflow.New, workflow.New, cronjob.New) // two drivers compete in every case
}
