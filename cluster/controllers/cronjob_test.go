package controllers_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers/internal/cronjob"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestCronJob(t *testing.T) {
	create := func(spec string) Step {
		return Create("CronJob/work", `spec: {schedule: "*/2 * * * *", timeZone: UTC,
			jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: v1}]}}}}}`, "spec: {"+spec+"}")
	}
	// wantJobs takes the minutes after midnight at which the Jobs were due.
	wantJobs := func(minutes ...int) Step {
		var names []string
		for _, m := range minutes {
			names = append(names, fmt.Sprint("work-", time.Date(2000, 1, 1, 0, m, 0, 0, time.UTC).Unix()/60))
		}
		return WantNames("Job", names...)
	}
	wait, resume := Advance(5*time.Minute), Patch("CronJob", `spec: {suspend: false}`)
	finish := func(condition string) Step {
		return Patch("Job", `status: {conditions: [{type: `+condition+`, status: "True"}]}`)
	}
	Cases{
		"Allow":                    {create(""), wantJobs(), wait, wantJobs(2, 4), Want("CronJob", "{.status.lastScheduleTime} {.status.active[*].kind}", "2000-01-01T00:04:00Z Job Job")},
		"Forbid":                   {create(`concurrencyPolicy: Forbid`), wait, wantJobs(2), finish("Complete"), wantJobs(2, 4)},
		"Replace":                  {create(`concurrencyPolicy: Replace`), wait, wantJobs(4)},
		"last missed run":          {create(`suspend: true`), wait, wantJobs(), resume, wantJobs(4)},
		"starting deadline":        {create(`suspend: true, startingDeadlineSeconds: 30`), wait, resume, wantJobs()},
		"time zone":                {create(`schedule: "3 9 * * *", timeZone: Asia/Tokyo`), wait, wantJobs(3)},
		"successful history":       {create(`successfulJobsHistoryLimit: 0`), wait, finish("Complete"), wantJobs()},
		"failed history":           {create(""), wait, finish("Failed"), wantJobs(4)},
		"deleted Job is not rerun": {create(""), wait, Delete("Job"), wantJobs()},
		"new schedule does not backfill": {
			create(`schedule: "@daily"`), wait, Patch("CronJob", `spec: {schedule: "* * * * *"}`), wantJobs(), Advance(time.Minute), wantJobs(6),
		},
	}.Run(t, cronjob.New)
}
