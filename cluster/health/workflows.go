package health

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// checkWorkflows reports scheduled Workflows whose last finished run failed. No Job
// shows that if the run timed out or could not start.
func checkWorkflows(r *Report, f Facts) {
	if f.Workloads == nil {
		return
	}
	for _, w := range f.Workloads.Workflows {
		i := slices.IndexFunc(w.Status.Runs, func(run api.WorkflowRun) bool { return !run.Phase.IsActive() })
		if w.Spec.Schedule != "" && !w.Spec.Suspend && i >= 0 && w.Status.Runs[i].Phase == api.RunFailed {
			r.report("WorkflowFailed", nameObject("Workflow", w.Namespace, w.Name),
				fmt.Sprintf("run %d failed: %s", w.Status.Runs[i].Number, w.Status.Runs[i].Message),
				fmt.Sprintf("correct the cause, then run 'writ run %s -n %s --retry' or wait for the next run", w.Name, w.Namespace))
		}
	}
}
