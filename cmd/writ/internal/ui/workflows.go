package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/workflow"
)

func (s *server) newDriver() *workflow.Driver {
	if s.Kubernetes {
		return workflow.NewKubernetesDriver(s.Direct, workflow.Options{})
	}
	return workflow.NewDriver(s.Direct, workflow.Options{})
}

func linkWorkflow(w *api.Workflow) cell {
	return cell{Text: w.Name, Detail: w.Namespace, Link: formatPath(api.WorkflowKind.Key(w.Namespace, w.Name))}
}

func describePhase(phase api.RunPhase, message string) cell {
	tones := map[api.RunPhase]string{api.RunSucceeded: toneGood, api.RunFailed: toneBad, api.RunRunning: toneWarning}
	return cell{Text: string(phase), Detail: message, Class: cmp.Or(tones[phase], toneUnknown)}
}

// formatElapsed counts until now if end is nil.
func formatElapsed(start time.Time, end *metav1.Time) cell {
	return cell{Text: duration.HumanDuration(max(cmp.Or(end, new(metav1.Now())).Sub(start), 0))}
}

func describeSchedule(w *api.Workflow) cell {
	switch {
	case w.Spec.Schedule == "":
		return cell{Text: "On request", Class: "dim"}
	case w.Spec.Suspend:
		return cell{Text: w.Spec.Schedule, Detail: "suspended", Class: "dim"}
	case w.Status.Schedule == "":
		return cell{Text: w.Spec.Schedule, Detail: "no controller has observed it", Class: toneWarning}
	}
	return cell{Text: w.Spec.Schedule, Detail: cmp.Or(w.Spec.TimeZone, "UTC"), Class: "code"}
}

func (s *server) readWorkflows(ctx context.Context, _ request) (view, error) {
	all, err := s.newDriver().List(ctx, s.Namespace)
	if apierrors.IsForbidden(err) && s.Namespace == "" {
		all, err = s.newDriver().List(ctx, s.Home)
	}
	v := view{Head: []string{"Workflow", "Schedule", "Last run", "Started"}, Empty: "There are no workflows."}
	if err != nil {
		v.Error, v.Empty = err.Error(), ""
	}
	for _, w := range all {
		last, started := cell{Text: "None", Class: "dim"}, cell{}
		if runs := w.Status.Runs; len(runs) > 0 {
			last, started = describePhase(runs[0].Phase, runs[0].Message), formatAge(runs[0].StartTime.Time)
		}
		v.addRow(linkWorkflow(w), describeSchedule(w), last, started)
	}
	return v.limitRows(maxRows), nil
}

func (s *server) readRuns(ctx context.Context, r request) (view, error) {
	w, err := s.newDriver().Get(ctx, r.Namespace, r.Name)
	if err != nil {
		return view{}, err
	}
	v := view{Head: []string{"Run", "Attempt", "State", "Started", "Duration"}, Empty: "It has not run yet."}
	if c := describeSchedule(w); c.Detail != "" {
		v.addNote("Schedule: %s (%s)", c.Text, c.Detail)
	}
	for _, run := range w.Status.Runs {
		v.addRow(cell{Text: fmt.Sprint(run.Number)}, cell{Text: fmt.Sprint(run.Attempt)}, describePhase(run.Phase, run.Message),
			formatAge(run.StartTime.Time), formatElapsed(run.StartTime.Time, run.EndTime))
	}
	return v.limitRows(maxRows), nil
}

// readSteps lists the steps of all retained runs, or those of the spec before the first.
func (s *server) readSteps(ctx context.Context, r request) (view, error) {
	w, err := s.newDriver().Get(ctx, r.Namespace, r.Name)
	if err != nil {
		return view{}, err
	}
	v := view{Head: []string{"Run", "Step", "State", "Duration", "Logs"}}
	linkStep := func(name, cronJob string) cell {
		return cell{Text: name, Link: formatPath(api.CronJob.Key(w.Namespace, cronJob))}
	}
	if len(w.Status.Runs) == 0 {
		order, _ := w.Spec.SortSteps()
		for _, name := range order {
			v.addRow(cell{}, linkStep(name, w.Spec.Steps[name].CronJob), cell{Text: "Not run", Class: "dim"}, cell{}, cell{})
		}
		return v.limitRows(maxRows), nil
	}
	jobs, err := listVisible[batchv1.Job](ctx, s, api.Job, w.Namespace)
	if err != nil {
		v.addNote("Durations are missing: %v", err)
	}
	var refusals map[string]string
	pods, err := s.newDriver().ListPods(ctx, w.Namespace, w.Name)
	if err == nil {
		refusals, err = s.newDriver().ExplainRefusals(ctx, w.Namespace, &w.Status.Runs[0], pods)
	}
	if err != nil {
		v.addNote("Causes may be missing: %v", err)
	}
	for _, run := range w.Status.Runs {
		for _, step := range run.Steps {
			if step.Phase == api.RunRunning {
				step.Message = refusals[step.Name]
			} else if cause := workflow.ExplainFailure(step, pods); cause != "" && step.Phase == api.RunFailed {
				step.Message += "; " + cause
			}
			var took, logs cell
			if step.Phase != api.RunPending && step.Phase != api.RunSkipped {
				logs = cell{Text: step.Job, Link: formatPath(api.Job.Key(w.Namespace, step.Job)) + "#logs"}
				if i := slices.IndexFunc(jobs, func(j *batchv1.Job) bool { return string(j.UID) == step.JobUID }); i >= 0 {
					took = measureJob(jobs[i])
				}
			}
			v.addRow(cell{Text: fmt.Sprint(run.Number)}, linkStep(step.Name, step.CronJob), describePhase(step.Phase, step.Message), took, logs)
		}
	}
	return v.limitRows(maxRows), nil
}

func measureJob(job *batchv1.Job) cell {
	if job.Status.StartTime == nil {
		return cell{}
	}
	end := job.Status.CompletionTime
	if i := slices.IndexFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool { return c.Type == batchv1.JobFailed }); i >= 0 {
		end = &job.Status.Conditions[i].LastTransitionTime
	}
	return formatElapsed(job.Status.StartTime.Time, end)
}

// readParentWorkflows links a CronJob or a Job to the Workflows that have it as a step.
func (s *server) readParentWorkflows(ctx context.Context, r request) (view, error) {
	all, err := s.newDriver().List(ctx, r.Namespace)
	v := view{Empty: "It is not a step of a workflow."}
	if err != nil {
		v.Error, v.Empty = err.Error(), ""
	}
	for _, w := range all {
		steps := map[string]bool{}
		for name, step := range w.Spec.Steps {
			if r.Key == api.CronJob.Key(w.Namespace, step.CronJob) {
				steps["step "+name] = true
			}
		}
		for _, run := range w.Status.Runs {
			for _, step := range run.Steps {
				if r.Key == api.Job.Key(w.Namespace, step.Job) {
					steps[fmt.Sprintf("step %s of run %d", step.Name, run.Number)] = true
				}
			}
		}
		if len(steps) > 0 {
			v.addRow(linkWorkflow(w), cell{Text: strings.Join(slices.Sorted(maps.Keys(steps)), ", ")})
		}
	}
	return v.limitRows(maxRows), nil
}
