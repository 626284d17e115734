package workflow

import (
	"context"
	"fmt"
	"time"

	"k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// FindUnfinished returns a Workflow's attempt that is active or requested.
func FindUnfinished(w *api.Workflow) (_ Ticket, ok bool) {
	if last := findLatest(&w.Status); last.Phase.IsActive() {
		return Ticket{Run: last.Number, Attempt: last.Attempt, Attached: true}, true
	}

	r, isRequested := findRequest(w)
	return Ticket{Run: r.Run, Attempt: r.Attempt, Attached: true}, isRequested
}

// HeldError is the error of [Driver.Start] for a Workflow whose run a restore holds.
type HeldError struct {
	Workflow string
	Run      int64
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("run %d of workflow %s is held after a restore, because it may have finished since the backup", e.Run, e.Workflow)
}

// Resume lets a held run continue from its state in the backup.
func (d *Driver) Resume(ctx context.Context, namespace, name string) (Ticket, error) {
	return d.endHold(ctx, namespace, name, func(string) string { return "" })
}

// Abandon fails a held run, which stops its steps. It can be retried like any other.
func (d *Driver) Abandon(ctx context.Context, namespace, name string) (Ticket, error) {
	return d.endHold(ctx, namespace, name, func(hold string) string { return hold + api.HeldAbandon })
}

func (d *Driver) endHold(ctx context.Context, namespace, name string, change func(hold string) string) (ticket Ticket, _ error) {
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		w, err := d.Get(ctx, namespace, name)
		if err != nil {
			return err
		}

		_, isHeld := api.FindHeldRun(w)
		if !isHeld {
			return fmt.Errorf("workflow %s has no run that a restore holds; omit the flag to start a run or to attach to it", name)
		}

		ticket, _ = FindUnfinished(w)
		return controller.Annotate(ctx, d.client, api.WorkflowKind.Key(namespace, name), api.AnnotationHeld, change(w.Annotations[api.AnnotationHeld]))
	})
	return ticket, err
}

// applyHold reports whether the active run must not advance, because it is held or has
// just been abandoned.
func (p *decision) applyHold(in input, run *api.WorkflowRun) (isStopped bool) {
	hold := api.FormatRunHold(run.Number, run.Attempt)
	switch in.workflow.Annotations[api.AnnotationHeld] {
	case hold:
		run.Held = true
		run.Message = api.MessageHeld
		return true
	case hold + api.HeldAbandon:
		run.Held = false
		endRun(run, in.now, "abandoned after a restore")
		return true
	}

	if run.Held {
		restartClocks(run, in.now)
		run.Held = false
		run.Message = ""
	}
	for _, s := range run.Steps {
		if job := in.jobs[s.Job]; job != nil && api.IsHeld(job.Annotations) {
			p.release = append(p.release, s.Job)
		}
	}
	return false
}

// restartClocks gives a resumed run its whole timeouts again, which have usually passed.
func restartClocks(run *api.WorkflowRun, now time.Time) {
	if run.Deadline != nil {
		run.Deadline = stampTime(now.Add(run.Deadline.Sub(run.StartTime.Time)))
	}
	run.StartTime = *stampTime(now)

	for i := range run.Steps {
		run.Steps[i].WaitingSince = nil
	}
}
