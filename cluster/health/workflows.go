package health

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/schedule"
)

func checkWorkflows(r *Report, f Facts) {
	if f.Workloads == nil {
		return
	}

	for _, w := range f.Workloads.Workflows {
		if w.Spec.Suspend {
			continue
		}

		about := nameObject("Workflow", w.Namespace, w.Name)
		failed, overdue := describeWorkflow(w).assess(f.Now)
		if failed != "" {
			remedy := fmt.Sprintf("correct the cause, then run 'writ run %s -n %s --retry'", w.Name, w.Namespace)
			if w.Spec.Schedule != "" {
				remedy += " or wait for the next run"
			}
			r.report("WorkflowFailed", about, failed, remedy)
		} else if overdue != "" {
			r.report(scheduleOverdue, about, overdue, suggestWorkflowRepair(w))
		}
	}
}

// describeWorkflow counts a failed run if the Workflow is scheduled or a step could not
// start. No Job shows the failure of a run that timed out or could not start.
func describeWorkflow(w *api.Workflow) (state periodic) {
	runs := w.Status.Runs
	if i := slices.IndexFunc(runs, func(run api.WorkflowRun) bool { return run.Phase == api.RunSucceeded }); i >= 0 && runs[i].EndTime != nil {
		state.lastSuccess = runs[i].EndTime.Time
	}

	if i := slices.IndexFunc(runs, func(run api.WorkflowRun) bool { return !run.Phase.IsActive() }); i >= 0 && runs[i].Phase == api.RunFailed {
		couldNotStart := slices.ContainsFunc(runs[i].Steps, func(s api.StepStatus) bool { return s.StartTimedOut })
		if w.Spec.Schedule != "" || couldNotStart {
			state.failure = fmt.Sprintf("run %d failed: %s", runs[i].Number, runs[i].Message)
		}
	}

	if table, err := schedule.Parse(w.Spec.Schedule, w.Spec.TimeZone); err == nil {
		// The controller starts ScheduledUntil again when the schedule changes.
		since := findLastEdit(&w.ObjectMeta)
		if w.Status.ScheduledUntil != nil {
			since = w.Status.ScheduledUntil.Time
		}
		state.due = findDue(table, since, state.lastSuccess)
	}
	return state
}

func suggestWorkflowRepair(w *api.Workflow) string {
	if runs := w.Status.Runs; len(runs) > 0 && runs[0].Phase.IsActive() {
		return fmt.Sprintf("run %d has not ended; read 'writ get workflow/%s -n %s -o yaml', and give the workflow a timeout", runs[0].Number, w.Name, w.Namespace)
	}
	return "nothing starts its runs; on Kubernetes, apply it through a Source, and check the sync controller with 'writ sync status'"
}
