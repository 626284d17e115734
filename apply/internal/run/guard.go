package run

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// Steps look at live objects, and cannot tell whose they are. So the driver confirms that the
// release is still the Run's: while a step waits, when one fails, and before a phase counts as
// passed. The journal applies the same rule before each write.

const (
	// guardInterval is the time between two reads of the release while a step waits.
	guardInterval = time.Second
	// guardTimeout limits such a read, so that an outage does not hold up the step.
	guardTimeout = 5 * time.Second
)

// driveTask drives a task until it has a verdict, times out or is superseded.
func (r *Run) driveTask(ctx context.Context, t task) halt {
	ticker := time.NewTicker(guardInterval)
	defer ticker.Stop()

	last, err := driveGuarded(ctx, t.action, t.timeout, guard{ticks: ticker.C, check: r.detectSuperseded})
	h := halt{action: t.action, status: last, err: err}
	if err == nil && last.verdict == api.VerdictPassed {
		return h
	}
	if superseded, ok := errors.AsType[*journal.SupersededError](errors.Join(err, last.cause)); ok {
		return halt{err: superseded}
	}

	// A plan that is refused before its first write is stale, not superseded.
	if _, isCommit := t.action.(once); isCommit && !r.journal.HasWritten {
		return h
	}
	if superseded := r.detectSuperseded(ctx); superseded != nil {
		return halt{err: superseded}
	}
	return h
}

// detectSuperseded returns a *SupersededError or nil. A release that cannot be read is no
// reason to stop waiting, because confirmPhase reads it again.
func (r *Run) detectSuperseded(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()

	if err := r.confirmRelease(ctx); isSuperseded(err) {
		return err
	}
	return nil
}

// confirmPhase fails unless the evidence of a phase's steps was about the Run's revision.
func (r *Run) confirmPhase(ctx context.Context, phase plan.Phase) error {
	if !r.needsConfirmation(phase) {
		return nil
	}

	last, err := drive(ctx, confirmStep{r}, min(r.options.Timeout, request.Patience))
	if err != nil {
		return err
	}
	return last.cause
}

func (r *Run) needsConfirmation(phase plan.Phase) bool {
	switch phase {
	case plan.PhaseApply: // without a record, no commit has verified the release
		return r.plan.Record == nil
	case plan.PhaseWait, plan.PhasePost, plan.PhasePostDelete, plan.PhasePrune:
		return !r.options.NoWait
	}
	return false // the next commit verifies it
}

// confirmStep passes once the release has been read and is still the Run's.
type confirmStep struct{ *Run }

func (s confirmStep) advance(ctx context.Context) (status, error) {
	err := s.confirmRelease(ctx)
	if request.IsUnanswered(err) {
		return retryAfter(guardInterval, err), nil
	}
	return passed, err
}

// confirmRelease reads the release. A plan may itself remove the record or the right to read it.
func (r *Run) confirmRelease(ctx context.Context) error {
	err := r.journal.Confirm(ctx)
	if superseded, ok := errors.AsType[*journal.SupersededError](err); ok && superseded.Successor > 0 {
		return err
	}
	if err != nil && removesRelease(r.plan) {
		return nil
	}
	return err
}

// removesRelease reports whether the plan leaves no object, or deletes the record's namespace.
func removesRelease(p *plan.Plan) bool {
	home := api.Namespace.Key("", p.Namespace)
	deletesHome := slices.ContainsFunc(p.Objects, func(o plan.ObjectPlan) bool { return o.Key == home && o.Action == plan.Delete })
	return deletesHome || len(p.Keys()) == 0
}

func isSuperseded(err error) bool { return errors.As(err, new(*journal.SupersededError)) }
