package apply

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A Run is a list of steps, derived from its plan. Steps keep nothing that a later Run
// needs: that is in the cluster and in the journal. The next plan therefore resumes an
// apply, wherever it has stopped.

// action is the work of a step.
type action interface {
	// advance does what can be done now, and does not wait. An error ends the Run without
	// a verdict.
	advance(ctx context.Context) (status, error)
}

// status is what an action has found.
type status struct {
	verdict api.Verdict
	// cause says why the step has failed, or what is still unknown.
	cause error
	// An unknown step advances again after pause, unless that is zero, or when changed
	// receives a value.
	pause   time.Duration
	changed <-chan struct{}
}

var passed = status{verdict: api.VerdictPassed}

func fail(cause error) status { return status{verdict: api.VerdictFailed, cause: cause} }

func retryAfter(pause time.Duration, cause error) status {
	return status{verdict: api.VerdictUnknown, cause: cause, pause: pause}
}

// once is an action whose evidence is the cluster's response.
type once func(context.Context) error

func (f once) advance(ctx context.Context) (status, error) {
	if err := f(ctx); err != nil {
		return status{}, err
	}
	return passed, nil
}

// step is an action with its place in a Run.
type step struct {
	action
	phase Phase
	// wave is the number of the step's wave, in PhaseWave.
	wave int
	// hook is the hook that the step runs or precedes.
	hook *hookStep
	// timeout is how long the step may stay unknown before the Run stops.
	timeout time.Duration
	// followsFailure makes it run even if the step before it has not passed.
	followsFailure bool
}

// noTimeout is for the steps that end by themselves.
const noTimeout time.Duration = math.MaxInt64

// drive advances an action until it has a verdict, or the timeout is over.
func drive(ctx context.Context, a action, timeout time.Duration) (status, error) {
	return driveGuarded(ctx, a, timeout, guard{})
}

// guard ends a wait early: check runs at each tick, and its error stops the action.
type guard struct {
	ticks <-chan time.Time
	check func(context.Context) error
}

// driveGuarded is drive with a guard.
func driveGuarded(ctx context.Context, a action, timeout time.Duration, g guard) (status, error) {
	if watching, ok := a.(interface{ close() }); ok {
		defer watching.close()
	}

	s, err := a.advance(ctx)
	deadline := time.After(timeout)
	for isOver := timeout == 0; err == nil && s.verdict == api.VerdictUnknown && !isOver; {
		if isOver, err = g.awaitTurn(ctx, s, deadline); err != nil {
			return s, err
		}
		s, err = a.advance(ctx)
	}
	return s, err
}

// awaitTurn blocks until an unknown step should advance again, and reports whether its time is over.
func (g guard) awaitTurn(ctx context.Context, s status, deadline <-chan time.Time) (isOver bool, _ error) {
	paused := time.After(cmp.Or(s.pause, noTimeout))
	for {
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-deadline:
			return true, nil
		case <-s.changed:
			return false, nil
		case <-paused:
			return false, nil
		case <-g.ticks:
			if err := g.check(ctx); err != nil {
				return false, err
			}
		}
	}
}

// timeouts are those of the steps that a controller comes back for.
type timeouts struct{ wave, canary, delivery, release time.Duration }

func (r *Run) chooseTimeouts() timeouts {
	o := r.options
	if !o.Poll {
		return timeouts{wave: o.Timeout, canary: noTimeout, delivery: o.Timeout, release: o.Timeout}
	}

	polling := timeouts{delivery: deliveryPatience}
	if len(r.Plan.ListHooks(PhasePost)) > 0 {
		polling.release = o.Timeout
	}
	return polling
}

// listSteps derives the steps from the plan.
func (r *Run) listSteps() (steps []step) {
	limits := r.chooseTimeouts()
	pre, post := r.Plan.findHookPhases()
	isIdle := r.options.Poll && r.Plan.Empty() && r.Plan.Record == nil

	if !isIdle {
		steps = append(steps, step{phase: PhasePrepare, action: once(r.prepare)})
		steps = append(steps, r.listStopHookSteps()...)
		steps = append(steps, r.listLoginSteps(PhasePrepare, limits.wave)...)
		steps = append(steps, r.listLearnSteps()...)
		steps = append(steps, r.listHookSteps(PhasePre, pre)...)
		steps = append(steps, r.listWaveSteps(limits)...)
		steps = append(steps, step{phase: PhaseApply, action: once(r.commitRevision)})
	}

	if r.options.Poll { // it may stop at the next step, and a later Run does not know the audience
		steps = append(steps, step{phase: PhaseWait, action: &nodesStep{Run: r}, timeout: noTimeout})
	}

	steps = append(steps, step{phase: PhaseWait, action: &deliverStep{Run: r}, timeout: limits.delivery})
	if !r.options.NoWait {
		steps = append(steps, r.listLoginSteps(PhaseWait, limits.release)...)
		steps = append(steps, step{phase: PhaseWait, action: r.awaitRelease(limits.release), timeout: limits.release})
	}
	steps = append(steps,
		step{phase: PhaseWait, action: r.recordJobs(r.Plan.Keys()), followsFailure: true},
		step{phase: PhaseWait, action: &nodesStep{Run: r}, timeout: noTimeout},
	)

	steps = append(steps, r.listHookSteps(PhasePost, post)...)
	return append(steps, r.listPruneSteps()...)
}

// listWaveSteps returns the canaries and the waves. They wait even with RunOptions.NoWait.
func (r *Run) listWaveSteps(limits timeouts) (steps []step) {
	for _, s := range r.Plan.Stages {
		switch s.Phase {
		case PhaseCanary:
			steps = append(steps, step{phase: PhaseWave, action: &canaryStep{Run: r, stage: s}, timeout: limits.canary})
		case PhaseWave:
			steps = append(steps,
				step{phase: PhaseWave, wave: s.Weight, action: r.commitWave(s)},
				step{phase: PhaseWave, wave: s.Weight, action: r.awaitWave(s, limits.wave), timeout: limits.wave},
				step{phase: PhaseWave, wave: s.Weight, action: r.recordJobs(s.listAwaited()), followsFailure: true},
			)
			if s.AwaitsOldPods {
				steps = append(steps, step{phase: PhaseWave, wave: s.Weight, action: &drainStep{Run: r}, timeout: limits.wave})
			}
			if slices.ContainsFunc(s.Awaited, func(k object.Key) bool { return hasKind(k, api.Service) }) {
				steps = append(steps, step{phase: PhaseWave, wave: s.Weight, action: once(r.awaitNetwork)})
			}
		}
	}
	return steps
}
