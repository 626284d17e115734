package health

import (
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// atHour returns a time relative to the start of a day.
func atHour(hours float64) *metav1.Time {
	start := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	return new(metav1.NewTime(start.Add(time.Duration(hours * float64(time.Hour)))))
}

func expectScheduleProblem(t *testing.T, hour float64, workloads WorkloadFacts, want string) {
	t.Helper()
	got := ""
	for _, p := range CheckObjects(Facts{Now: atHour(hour).Time, Workloads: &workloads}).Problems {
		got += p.Code
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The CronJob is due at 02:00 of each day, and has succeeded on the day before.
func TestCronJobIsComparedWithItsSchedule(t *testing.T) {
	var cron *batchv1.CronJob
	var jobs []*batchv1.Job
	schedule := func(hour float64) { cron.Status.LastScheduleTime = atHour(hour) }
	start := func(hour float64) *batchv1.Job {
		j := &batchv1.Job{ObjectMeta: newMeta("CronJob", "web-1", 0)}
		j.CreationTimestamp = *atHour(hour)
		jobs = append(jobs, j)
		schedule(hour)
		return j
	}
	finish := func(j *batchv1.Job, outcome batchv1.JobConditionType) {
		j.Status.Conditions = []batchv1.JobCondition{{Type: outcome, Status: corev1.ConditionTrue}}
	}
	edit := func(hour float64) { cron.ManagedFields = []metav1.ManagedFieldsEntry{{Time: atHour(hour)}} }

	for name, test := range map[string]struct {
		change func()
		hour   float64
		want   string
	}{
		"not due":                    {func() {}, 1, ""},
		"within the grace":           {func() {}, 3, ""},
		"never started":              {func() {}, 5, scheduleOverdue},
		"suspended":                  {func() { cron.Spec.Suspend = new(true) }, 500, ""},
		"resumed":                    {func() { edit(499) }, 500, ""},
		"Job not listed yet":         {func() { schedule(2) }, 2.001, ""},
		"active Job not listed yet":  {func() { schedule(2); cron.Status.Active = make([]corev1.ObjectReference, 1) }, 3, ""},
		"failed Job is gone":         {func() { schedule(2) }, 2.1, "JobFailed"},
		"failure outlasts an edit":   {func() { schedule(2); edit(3) }, 4, "JobFailed"},
		"failure outlasts a new run": {func() { start(26) }, 26.1, "JobFailed"},
		"failed Job":                 {func() { finish(start(2), batchv1.JobFailed) }, 9, "JobFailed"},
		"status lags a success":      {func() { finish(start(2), batchv1.JobComplete) }, 9, ""},
		"later success by hand":      {func() { schedule(2); cron.Status.LastSuccessfulTime = atHour(8) }, 9, ""},
		"long run":                   {func() { start(2) }, 20, ""},
		"run that never ends":        {func() { start(2); edit(28) }, 29, scheduleOverdue},
		"controller in another zone": {func() { schedule(-14); cron.Status.LastSuccessfulTime = atHour(-13.9) }, 9, ""},
		"late in another zone":       {func() { schedule(-14); cron.Status.LastSuccessfulTime = atHour(-13.9) }, 20, scheduleOverdue},
	} {
		t.Run(name, func(t *testing.T) {
			jobs = nil
			cron = &batchv1.CronJob{ObjectMeta: newMeta("", "web", 0), Spec: batchv1.CronJobSpec{Schedule: "0 2 * * *"}}
			cron.CreationTimestamp = *atHour(-100)
			cron.Status = batchv1.CronJobStatus{LastScheduleTime: atHour(-22), LastSuccessfulTime: atHour(-21.9)}
			test.change()
			expectScheduleProblem(t, test.hour, WorkloadFacts{CronJobs: []*batchv1.CronJob{cron}, Jobs: jobs}, test.want)
		})
	}
}

func TestWorkflowIsComparedWithItsSchedule(t *testing.T) {
	running := api.WorkflowStatus{ScheduledUntil: atHour(2), Runs: []api.WorkflowRun{{Phase: api.RunRunning}}}
	succeeded := api.WorkflowStatus{ScheduledUntil: atHour(2), Runs: []api.WorkflowRun{{Phase: api.RunSucceeded, EndTime: atHour(3)}}}
	for name, test := range map[string]struct {
		status api.WorkflowStatus
		hour   float64
		want   string
	}{
		"new":                    {api.WorkflowStatus{}, 3, ""},
		"without a controller":   {api.WorkflowStatus{}, 5, scheduleOverdue},
		"long run":               {running, 20, ""},
		"run that never ends":    {running, 29, scheduleOverdue},
		"succeeded":              {succeeded, 27, ""},
		"controller has stopped": {succeeded, 29, scheduleOverdue},
	} {
		t.Run(name, func(t *testing.T) {
			w := &api.Workflow{ObjectMeta: newMeta("", "web", 0), Spec: api.WorkflowSpec{Schedule: "0 2 * * *"}, Status: test.status}
			w.CreationTimestamp = *atHour(0)
			expectScheduleProblem(t, test.hour, WorkloadFacts{Workflows: []*api.Workflow{w}}, test.want)
		})
	}
}
