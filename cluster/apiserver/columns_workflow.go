package apiserver

import (
	"cmp"
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func workflowCells(v *api.Workflow, o object.Object, now time.Time) []any {
	schedule := cmp.Or(v.Spec.Schedule, "<none>")
	if v.Spec.Suspend {
		schedule += " (suspended)"
	}
	number, status, succeeded, steps := "<none>", "<none>", 0, len(v.Spec.Steps)
	if len(v.Status.Runs) > 0 {
		run := v.Status.Runs[0]
		number, status, steps = fmt.Sprint(run.Number), string(run.Phase), len(run.Steps)
		if run.Message != "" {
			status += ": " + run.Message
		}
		for _, s := range run.Steps {
			if s.Phase == api.RunSucceeded {
				succeeded++
			}
		}
	}
	return []any{v.Name, schedule, number, fmt.Sprintf("%d/%d", succeeded, steps), status, age(o, now)}
}
