package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// halt is why a step has not passed: an error, or else the last status of an action.
type halt struct {
	action action
	status
	err error
}

// awaitsOnlyDeletions reports whether all pending objects are being deleted.
func (h halt) awaitsOnlyDeletions() bool {
	return len(h.pending) > 0 && !slices.ContainsFunc(h.pending, func(p Progress) bool { return !p.isDeleting() })
}

func (h halt) classify() Status {
	cause := h.err
	if partial, ok := errors.AsType[*journal.PartialError](cause); ok {
		cause = partial.Err
	}

	switch {
	case cause == nil && h.verdict == api.VerdictFailed:
		return Failed
	case cause == nil:
		return Pending
	case isSuperseded(cause):
		return Superseded
	case errors.As(cause, new(*journal.StaleError)), errors.Is(cause, errTakenOver), errors.Is(cause, errScope):
		return Stale
	case errors.As(cause, new(*journal.UnknownError)):
		return Unknown
	case errors.Is(cause, context.Canceled):
		return Interrupted
	}
	return Refused
}

// Refuse returns the result of a plan that was not begun.
func Refuse(err error) *Result { return &Result{Status: halt{err: err}.classify(), Err: err} }

// stop ends a Run at a step that has not passed.
func (r *Run) stop(ctx context.Context, h halt) *Result {
	result := r.result
	result.Status = h.classify()
	result.Pending = h.pending
	if result.NeedsNewPlan = errors.Is(h.err, errScope); result.NeedsNewPlan {
		return result
	}

	if r.isVerified && result.Status != Superseded { // otherwise the other apply has inherited the holds
		r.holds.abandon(ctx, h)
	}
	if ctx.Err() == nil && r.isResumable() && result.IsCommitted && result.Step.Phase == plan.PhaseWait {
		_, _ = drive(ctx, &nodesStep{session: r.session}, noTimeout) // a later Run does not know the audience
	}
	if ctx.Err() == nil && r.hasRevisionFailed(h) {
		r.recordOutcome(ctx, api.OutcomeFailed)
	}

	result.IsPartial = r.isPartial(h)
	result.Err = explainer{r.session, h, r.next}.explain()
	r.report(ctx)
	if ctx.Err() != nil || !r.callsForRollback(h) {
		return result
	}

	back := r.options.RollBack(ctx, r.journal.Confirm)
	back.Cause = result.Err
	result.Rollback = back

	problems := diag.From(explainer{r.session, h, r.next}.explain())
	problems = append(problems, diag.Diagnostic{Code: "ROLLBACK", Message: back.Describe()})
	if back.Result != nil {
		problems = append(problems, diag.From(back.Result.Err)...)
	}
	result.Err = problems
	return result
}

// isPartial reports whether the Run has left changes that no revision records.
func (r *Run) isPartial(h halt) bool {
	if superseded, ok := errors.AsType[*journal.SupersededError](h.err); ok {
		return superseded.Partial
	}

	switch step := r.result.Step; {
	case r.result.IsCommitted:
		return false
	case errors.As(h.err, new(*journal.PartialError)):
		return true
	case isAboutHooks(step):
		return r.writesBeforeHooks()
	case step.Kind == plan.StepCanary:
		canary, _ := h.action.(*canaryStep)
		return r.journal.IsAhead || canary != nil && canary.isHeld
	case step.Phase == plan.PhasePrepare || step.Kind == "":
		return false
	}
	return r.journal.IsAhead && (r.plan.HasWaves() || r.plan.HasCanaries())
}

// isAboutHooks reports whether a step runs hooks, stops them or waits for what they call.
func isAboutHooks(s plan.Step) bool {
	return s.Kind == plan.StepHooks || s.Kind == plan.StepStop || s.Kind == plan.StepAwaitReady && s.Phase == plan.PhasePre
}

func (r *session) writesBeforeHooks() bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Phase == plan.PhasePrepare && len(s.Writes) > 0 })
}

// callsForRollback reports whether an earlier revision is to be restored.
func (r *Run) callsForRollback(h halt) bool {
	step, status := r.result.Step, r.result.Status
	running, _ := h.action.(*hookStep)
	leavesHook := running != nil && running.isStarted && status == Pending && !r.isResumable() // a rollback stops it
	hasChanged := r.result.IsCommitted || r.result.IsPartial || leavesHook || r.isIdle()

	switch {
	case r.options.RollBack == nil, !hasChanged, status == Superseded:
		return false
	case step.Phase == plan.PhasePrune, step.Phase == plan.PhaseWait && h.awaitsOnlyDeletions():
		return false // the new revision is ready, and the old one is no longer whole
	case status == Failed, running != nil && status != Pending:
		return true
	}
	return step.Kind != plan.StepCanary && !time.Now().Before(r.options.RollBackAfter)
}

// hasRevisionFailed reports whether the way in which the Run stopped counts against its
// revision. An interruption or an error of the API does not.
func (r *Run) hasRevisionFailed(h halt) bool {
	if phase := r.result.Step.Phase; phase != plan.PhaseWait && phase != plan.PhasePost && phase != plan.PhasePostDelete {
		return false // there is no revision yet, or it is ready
	}
	if superseded, ok := errors.AsType[*journal.SupersededError](h.err); ok {
		addedRevision := r.plan.Record != nil && !r.plan.Record.Amends
		return addedRevision && superseded.Successor > superseded.Revision
	}

	_, isHook := h.action.(*hookStep)
	switch {
	case h.awaitsOnlyDeletions():
		return false
	case r.result.Status == Failed, r.callsForRollback(h):
		return true
	case r.isResumable(): // a controller comes back, so only a stuck object counts
		return !isHook && slices.ContainsFunc(h.pending, func(p Progress) bool { return p.Status.State.Trouble() })
	}
	return r.result.Status == Pending
}

// recordOutcome writes the outcome of the Run's revision to the history. A failure to do so is
// a warning, because it changes nothing about the release.
func (r *Run) recordOutcome(ctx context.Context, result api.Outcome) {
	revision := r.journal.Revision()
	if revision == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), request.Patience)
	defer cancel()

	key := api.RevisionKind.Key(r.plan.Namespace, record.NameRevision(r.plan.Release, revision))
	var err error
	for range plan.Attempts {
		err = record.WriteOutcome(ctx, r.client, key, r.plan.Digest, result)
		if !request.IsWriteConflict(err) {
			break
		}
	}

	if err != nil && !removesRelease(r.plan) {
		r.result.Warnings.Add(fmt.Sprintf("the history does not record that revision %d %s: %v", revision, result, err))
	}
}
