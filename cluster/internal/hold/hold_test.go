package hold_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/internal/hold"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/workflow"
)

const (
	jobSpec  = `{template: {spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}`
	stepSpec = `spec: {schedule: "0 0 31 2 *", suspend: true, jobTemplate: {spec: ` + jobSpec + `}}`
	heldPath = `{.metadata.annotations.writ\.dev/held}`
)

// restore places the holds as of a later time, which the controllers then live through.
func restore(after time.Duration, wantHeld, wantSkipped int) clustertest.Step {
	return func(ctx context.Context, c *registry.Client) error {
		result, err := hold.Place(ctx, c, time.Now().Add(after))
		if err == nil && (len(result.Held) != wantHeld || len(result.Skipped) != wantSkipped) {
			return fmt.Errorf("got %+v, want %d held and %d skipped", result, wantHeld, wantSkipped)
		}
		return err
	}
}

func resumeRun(ctx context.Context, c *registry.Client) error {
	_, err := workflow.NewDriver(c, workflow.Options{}).Resume(ctx, "default", "bill")
	return err
}

func TestSchedulesDoNotCatchUp(t *testing.T) {
	clustertest.Cases{
		"CronJob": {
			clustertest.Create("CronJob/report", `spec: {schedule: "@hourly", jobTemplate: {spec: `+jobSpec+`}}`),
			restore(90*time.Minute, 0, 1),
			clustertest.Advance(90 * time.Minute),
			clustertest.WantNames("Job"),
			clustertest.Advance(31 * time.Minute),
			clustertest.Want("Job", "{.kind}", "Job"),
		},
		"Workflow": {
			clustertest.Create("CronJob/step", stepSpec),
			clustertest.Create("Workflow/bill", `spec: {schedule: "@hourly", steps: {a: {cronJob: step}}}`),
			restore(90*time.Minute, 0, 1),
			clustertest.Advance(90 * time.Minute),
			clustertest.WantNames("Job"),
			clustertest.Advance(31 * time.Minute),
			clustertest.Want("Workflow", "{.status.runs[*].number}", "1"),
		},
	}.Run(t, controllers.Select("cronjob", "workflow")...)
}

func TestHeldRunOutlastsItsTimeouts(t *testing.T) {
	const phasePath = "{.status.runs[0].phase}"
	clustertest.Cases{"resume": {
		clustertest.Create("CronJob/step", stepSpec),
		clustertest.Create("Workflow/bill", `metadata: {annotations: {`+api.AnnotationRun+`: '{"run":1,"attempt":1}'}}, spec: {timeoutSeconds: 60, steps: {a: {cronJob: step}}}`),
		restore(0, 1, 0),
		clustertest.Advance(time.Hour),
		clustertest.Want("Workflow", phasePath, "Running"),
		clustertest.Want("Pod", heldPath, "restore"),

		resumeRun,
		clustertest.Advance(50 * time.Second),
		clustertest.Want("Workflow", phasePath, "Running"),
		clustertest.Want("Pod", "{.kind}"+heldPath, "Pod"),
		clustertest.Advance(20 * time.Second),
		clustertest.Want("Workflow", "{.status.runs[0].message}", "the run timed out"),
	}}.Run(t, controllers.Select("job")[0], controllers.Select("workflow")[0])
}

func TestHeldJobReplacesNoPod(t *testing.T) {
	clustertest.Cases{"resume": {
		clustertest.Create("Job/once", "spec: "+jobSpec),
		restore(0, 1, 0),
		clustertest.Delete("Pod"),
		clustertest.Advance(time.Hour),
		clustertest.WantNames("Pod"),

		clustertest.Patch("Job/once", `metadata: {annotations: {`+api.AnnotationHeld+`: null}}`),
		clustertest.Want("Pod", "{.kind}", "Pod"),
	}}.Run(t, controllers.Select("job")[0])
}
