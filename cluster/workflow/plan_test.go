package workflow

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
)

// buildDiamond returns run 1 of a → b, c → d. Each word of steps is the phase of a
// step, and each word of jobs the state of its Job, which has the step's name.
func buildDiamond(phase api.RunPhase, steps, jobs string) input {
	now := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	w := &api.Workflow{Name: "w", Spec: api.WorkflowSpec{
		Params: map[string]string{"P": "default"},
		Steps:  map[string]api.WorkflowStep{"a": {}, "b": {After: []string{"a"}}, "c": {After: []string{"a"}}, "d": {After: []string{"b", "c"}}},
	}}
	in := input{workflow: w, jobs: map[string]*batchv1.Job{}, now: now}
	run := api.WorkflowRun{Number: 1, Attempt: 1, Phase: phase, Deadline: stampTime(now.Add(time.Hour))}
	for i, name := range []string{"a", "b", "c", "d"} {
		run.Steps = append(run.Steps, api.StepStatus{Name: name, After: w.Spec.Steps[name].After, Attempt: 1, Job: name, JobUID: name, Phase: api.RunPhase(strings.Fields(steps)[i])})
		job := &batchv1.Job{Name: name, UID: types.UID(name)}
		switch state := strings.Fields(jobs)[i]; state {
		case "-":
			continue
		case "recreated":
			job.UID, job.Spec.Suspend = "other", new(true)
		case "suspended":
			job.Spec.Suspend = new(true)
		case "Complete", "Failed":
			job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobConditionType(state), Status: corev1.ConditionTrue}}
		}
		in.jobs[name] = job
	}
	w.Status.Runs = []api.WorkflowRun{run}
	return in
}

func TestPlan(t *testing.T) {
	const pending, suspended = "Pending Pending Pending Pending", "suspended suspended suspended suspended"
	expire := func(in *input) { in.now = in.now.Add(time.Hour) }
	ask := func(text string) func(*input) {
		return func(in *input) { in.workflow.Annotations = map[string]string{api.AnnotationRun: text} }
	}
	for name, c := range map[string]struct {
		phase       api.RunPhase
		steps, jobs string
		change      func(*input)
		want        string
	}{
		"half of the Jobs exist": {"Pending", pending, "suspended suspended - -", nil, "1.1 Pending: " + pending + "; create c d"},
		"all Jobs exist":         {"Pending", pending, suspended, nil, "1.1 Running: " + pending},
		"an earlier pod runs": {"Pending", pending, suspended, func(in *input) { in.pods = []*corev1.Pod{{Name: "old"}} },
			"1.1 Pending: " + pending + "; waiting for pod old of an earlier run to stop"},
		"an earlier Job runs": {"Pending", pending, suspended, func(in *input) { in.jobs["old"] = &batchv1.Job{} }, "1.1 Pending: " + pending + "; delete old"},
		"a Job is refused":    {"Pending", pending, "suspended - - -", func(in *input) { in.refusal = "quota" }, "1.1 Failed: Skipped Skipped Skipped Skipped; quota; delete a"},

		"first step":                 {"Running", pending, suspended, nil, "1.1 Running: Running Pending Pending Pending; resume a"},
		"killed before resuming":     {"Running", "Running Pending Pending Pending", suspended, nil, "1.1 Running: Running Pending Pending Pending; resume a"},
		"branches start together":    {"Running", "Running Pending Pending Pending", "Complete suspended suspended suspended", nil, "1.1 Running: Succeeded Running Running Pending; resume b c"},
		"join waits":                 {"Running", "Succeeded Running Running Pending", "Complete Complete active suspended", nil, "1.1 Running: Succeeded Succeeded Running Pending"},
		"other branch goes on":       {"Running", "Succeeded Running Running Pending", "Complete Failed active suspended", nil, "1.1 Running: Succeeded Failed Running Pending"},
		"failed branch":              {"Running", "Succeeded Failed Running Pending", "Complete Failed Complete suspended", nil, "1.1 Failed: Succeeded Failed Succeeded Skipped; step b failed; delete d"},
		"finished Jobs were deleted": {"Running", "Succeeded Succeeded Running Pending", "- - Complete suspended", nil, "1.1 Running: Succeeded Succeeded Succeeded Running; resume d"},
		"running Job was deleted":    {"Running", "Succeeded Succeeded Running Pending", "- - - suspended", nil, "1.1 Failed: Succeeded Succeeded Failed Skipped; step c failed; delete d"},
		"stale driver made it again": {"Running", "Succeeded Succeeded Succeeded Running", "- - - recreated", nil, "1.1 Failed: Succeeded Succeeded Succeeded Failed; step d failed; delete d"},
		"apply during a run":         {"Running", "Succeeded Succeeded Running Pending", "- - Complete suspended", func(in *input) { in.workflow.Spec.Steps = nil }, "1.1 Running: Succeeded Succeeded Succeeded Running; resume d"},
		"timeout":                    {"Running", "Succeeded Succeeded Running Pending", "Complete Complete active suspended", expire, "1.1 Failed: Succeeded Succeeded Failed Skipped; the run timed out; delete c d"},
		"success seen late":          {"Running", "Succeeded Succeeded Succeeded Running", "- - - Complete", expire, "1.1 Succeeded: Succeeded Succeeded Succeeded Succeeded"},

		"request during a run": {"Running", "Running Pending Pending Pending", "active suspended suspended suspended", ask(`{"run":2,"attempt":1}`), "1.1 Running: Running Pending Pending Pending"},
		"request":              {"Failed", "Succeeded Failed Succeeded Skipped", "Complete Failed - -", ask(`{"run":2,"attempt":1}`), "2.1 Pending: " + pending},
		"served request":       {"Failed", "Succeeded Failed Succeeded Skipped", "Complete Failed - -", ask(`{"run":1,"attempt":1}`), "1.1 Failed: Succeeded Failed Succeeded Skipped"},
		"retry":                {"Failed", "Succeeded Failed Succeeded Skipped", "Complete Failed - -", ask(`{"run":1,"attempt":2}`), "1.2 Pending: Succeeded Pending Succeeded Pending; delete b"},
		"retry with a new first step": {"Failed", "Succeeded Failed Succeeded Skipped", "- - - -", func(in *input) {
			ask(`{"run":1,"attempt":2}`)(in)
			in.workflow.Spec.Steps["pre"], in.workflow.Spec.Steps["a"] = api.WorkflowStep{}, api.WorkflowStep{After: []string{"pre"}}
		}, "1.2 Pending: Pending " + pending},
		"undeclared parameter": {"Failed", "Failed Skipped Skipped Skipped", "- - - -", ask(`{"run":2,"attempt":1,"params":{"LD_PRELOAD":"x"}}`),
			`2.1 Failed: Skipped Skipped Skipped Skipped; unknown parameter "LD_PRELOAD"; the workflow declares P`},
	} {
		t.Run(name, func(t *testing.T) {
			in := buildDiamond(c.phase, c.steps, c.jobs)
			if c.change != nil {
				c.change(&in)
			}
			if got := describeDecision(plan(in)); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func describeDecision(p *decision) string {
	run := p.status.Runs[0]
	text := fmt.Sprintf("%d.%d %s:", run.Number, run.Attempt, run.Phase)
	for _, s := range run.Steps {
		text += " " + string(s.Phase)
	}
	var create []string
	for _, s := range p.create {
		create = append(create, s.Job)
	}
	add := func(label, value string) {
		if value != "" {
			text += "; " + label + value
		}
	}
	add("", run.Message)
	add("create ", strings.Join(create, " "))
	add("resume ", strings.Join(p.resume, " "))
	add("delete ", strings.Join(p.delete, " "))
	return text
}

func TestMissedSchedulesStartOneRun(t *testing.T) {
	in := buildDiamond("Failed", "Failed Skipped Skipped Skipped", "- - - -")
	in.schedules, in.workflow.Spec.Schedule = true, "@hourly"
	in.workflow.Status = plan(in).status
	in.now = in.now.Add(5*time.Hour + time.Minute)
	in.workflow.Status = plan(in).status
	in.workflow.Status.Runs[0].Phase = api.RunSucceeded
	if runs := plan(in).status.Runs; len(runs) != 2 || runs[0].Number != 2 {
		t.Errorf("got runs %+v, want 2 and 1", runs)
	}
}

func TestParamsStayText(t *testing.T) {
	var c batchv1.CronJob
	c.Spec.JobTemplate.Spec.Template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{{Name: "URL", Value: "/$(P)"}, {Name: "P", Value: "own"}}}}
	got := buildJob(&c, "w", "j", map[string]string{"P": "$(SECRET)$$"}).Spec.Template.Spec.Containers[0].Env
	if d := cmp.Diff([]corev1.EnvVar{{Name: "P", Value: "$$(SECRET)$$$$"}, {Name: "URL", Value: "/$(P)"}}, got); d != "" {
		t.Error(d)
	}
}
