package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// outcome is how a Run has stopped. It decides the error and the rollback.
type outcome struct {
	step  step
	cause error
	// partial says that some of the plan is applied, and permanent that waiting cannot help.
	partial, permanent bool
	// verdict is the step's last verdict. hasTimedOut is true if that was still unknown, without an error.
	verdict     api.Verdict
	hasTimedOut bool
}

func (r *Run) buildOutcome(s step, last status, err error) outcome {
	o := outcome{step: s, cause: cmp.Or(err, last.cause), permanent: last.verdict == api.VerdictFailed}
	o.verdict = last.verdict
	o.hasTimedOut = err == nil && last.verdict == api.VerdictUnknown
	o.partial = r.Result != nil || !slices.Contains(r.phases, PhaseApply)

	switch canary, isCanary := s.action.(*canaryStep); {
	case s.hook != nil:
		o.permanent = !errors.Is(o.cause, context.DeadlineExceeded)
		isLeftRunning := s.hook.isStarted && !o.permanent && !r.options.Poll // a rollback stops it
		o.partial = o.partial || r.Plan.writesBeforeHooks() || isLeftRunning
	case isCanary:
		o.partial = r.journal.isAhead || canary.isHeld
	default:
		followsWave := r.Plan.HasWaves() && r.journal.isAhead && s.phase != PhasePrepare
		o.partial = o.partial || followsWave || r.Plan.IsPartial(o.cause)
	}
	return o
}

func (o outcome) callsForRollback(options *RollbackOptions) bool {
	_, isCanary := o.step.action.(*canaryStep)
	waiting, isWait := errors.AsType[*WaitError](o.cause)
	awaitsOnlyDeletions := isWait && waiting.AwaitsOnlyDeletions()

	switch {
	case options == nil, !o.partial:
		return false
	case o.step.phase == PhasePrune, o.step.phase == PhaseWait && awaitsOnlyDeletions:
		return false // the new revision is ready, and the old one is no longer whole
	case o.permanent:
		return true
	}
	return !isCanary && !time.Now().Before(options.NotBefore)
}

// buildError returns the exported error of an outcome.
func (r *Run) buildError(o outcome) error {
	if isSuperseded(o.cause) {
		return o.cause
	}
	if o.step.hook != nil {
		return o.step.hook.buildError(o.cause)
	}
	if canary, isCanary := o.step.action.(*canaryStep); isCanary {
		return canary.buildError(o)
	}

	if isCommit := o.step.phase == PhaseApply && r.Result == nil; !isCommit && o.step.phase != PhaseWave {
		return o.cause
	}
	if stale, ok := errors.AsType[*StaleError](o.cause); ok {
		stale.afterHooks = len(r.Plan.ListHooks(PhasePre)) > 0
		stale.betweenWaves = r.Plan.HasWaves() || r.Plan.HasCanaries()
	}

	if r.Plan.HasWaves() {
		return r.buildWaveError(o)
	}
	for _, s := range r.Plan.Stages {
		if len(s.Canaries) > 0 && !r.holds.areGone {
			return &CanaryError{
				Key: s.Canaries[0].Key, Pos: s.Canaries[0].Pos, Err: o.cause, State: "the end of its canary", Partial: true,
				Removed: r.holds.areEnded, rollback: r.Plan.formatCommand("rollback"),
			}
		}
	}
	return o.cause
}

func (r *Run) buildWaveError(o outcome) error {
	e := &WaveError{
		Wave: o.step.wave, Applied: r.appliedWaves, Partial: o.partial, Err: o.cause,
		deletes: r.Plan.Count(Delete) > 0, hint: r.Plan.formatWaveHint(o.cause),
	}
	for _, s := range r.Plan.Stages {
		if len(s.Members) > 0 && !slices.Contains(r.appliedWaves, s.Weight) {
			e.Remaining = append(e.Remaining, s.Weight)
		}
	}
	return e
}

// IsPartial reports whether err, returned by a [Run] of p before its commit completed,
// left some of p's objects applied.
func (p *Plan) IsPartial(err error) bool {
	if e, ok := errors.AsType[*CanaryError](err); ok {
		return e.Partial
	}
	if e, ok := errors.AsType[*SupersededError](err); ok {
		return e.Partial
	}
	return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool {
		return d.Code == "PARTIAL" || d.Code == "HOOK" && p.writesBeforeHooks()
	})
}

func (p *Plan) writesBeforeHooks() bool {
	hasPrepareStage := len(p.Stages) > 0 && p.Stages[0].Phase == PhasePrepare
	return hasPrepareStage || len(p.RolloutPolicies) > 0
}
