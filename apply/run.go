package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// phases is the order of every apply. A failure skips the remaining ones, and
// PhaseRollback follows it.
var phases = []Phase{PhasePrepare, PhasePre, PhaseWave, PhaseApply, PhaseWait, PhasePost, PhasePrune}

// enclosingPhases has the phases that run as part of another.
var enclosingPhases = map[Phase]Phase{PhaseCanary: PhaseWave, PhasePreDelete: PhasePre, PhasePostDelete: PhasePost}

const defaultTimeout = 5 * time.Minute

// DefaultSettle is the default of [RunOptions.Settle].
const DefaultSettle = 5 * time.Second

// DefaultNetworkDelay is the default of [RunOptions.NetworkDelay].
const DefaultNetworkDelay = 5 * time.Second

// RunOptions configure a [Run]. The zero value uses the defaults.
type RunOptions struct {
	// CommitOptions apply to every commit of the run.
	CommitOptions
	// Timeout limits each wait for the release. Zero means 5 minutes.
	Timeout time.Duration
	// Settle is the [Goal.Settle] of each wait. Zero means [DefaultSettle], and a
	// negative value means none.
	Settle time.Duration
	// NetworkDelay is how long a Kubernetes cluster may take to enforce a policy or to move a
	// Service. Zero means [DefaultNetworkDelay], and a negative value means none.
	NetworkDelay time.Duration
	// NoWait skips the wait for readiness in [PhaseWait]. It also skips [PhasePrune]
	// unless the release is ready immediately; a later apply prunes what is left.
	NoWait bool
	// Poll checks readiness once instead of blocking, unless post-apply hooks follow.
	// It is for controllers, which apply the same documents repeatedly until they are
	// ready.
	Poll bool
	// Progress, if set, is called for status changes and Events while the Run waits.
	Progress func(Progress)
	// Report, if set, is called after each stage with the stage's error, and with
	// [PhaseRollback] once a rollback is planned. During a rollback, r is the
	// rollback's Run.
	Report func(ctx context.Context, r *Run, phase Phase, err error)
	// Rollback, if set, restores an earlier revision after a failure.
	Rollback *RollbackOptions
	// Canary configures the plan's canaries, if it has any.
	Canary CanaryOptions
}

// Run executes a plan in stages: prepare, pre-apply hooks, waves and canaries, apply,
// wait, post-apply hooks and prune. After a failure, it can roll back. Create one with
// [NewRun]. A Run is not safe for concurrent use.
type Run struct {
	// Plan is the plan being executed.
	Plan *Plan
	// Result is nil until the plan is committed.
	Result *Result
	// Unpruned lists the objects whose deferred deletion has not happened, with the
	// reasons.
	Unpruned []Progress
	// Unconfirmed lists the live-reloaded ConfigMaps whose delivery to a pod could not
	// be verified, with the reasons.
	Unconfirmed []Progress
	// Unverified lists the objects whose readiness cannot be known, with the reasons.
	Unverified []Progress
	// Warnings describe the waits that were skipped because their objects could not be read, and
	// an outcome that could not be written to the history.
	Warnings []string
	// Lag is set if nodes have not confirmed a change of Dependencies or Ingresses.
	// It is never set with NoWait.
	Lag *NodeLag

	client  api.Client
	options RunOptions
	journal *journal
	// steps and phases are those that remain.
	steps  []step
	phases []Phase
	batches
	// audience must confirm the last commit.
	audience audience
	// jobs has the last status of each Job that was waited for.
	jobs map[object.Key]converge.Status
	// draining is the pod for which the last prune has kept objects, or zero.
	draining object.Key
	// pruneAtOnce commits deferred deletions with the rest.
	pruneAtOnce bool
}

// NewRun returns a Run for p. Nothing happens until [Run.Execute] or
// [Run.ExecuteThrough] is called.
func NewRun(c api.Client, p *Plan, o RunOptions) *Run {
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	if o.Progress == nil {
		o.Progress = func(Progress) {}
	}
	if o.Report == nil {
		o.Report = func(context.Context, *Run, Phase, error) {}
	}
	o.Settle = cmp.Or(o.Settle, DefaultSettle)
	o.NetworkDelay = cmp.Or(o.NetworkDelay, DefaultNetworkDelay)

	j := newJournal(c, p, o.CommitOptions)
	return &Run{Plan: p, client: c, options: o, journal: j, phases: phases, jobs: map[object.Key]converge.Status{}}
}

// Execute runs all remaining stages, and stops at the first failure. In addition to the
// errors of [Apply], it returns a [*WaitError] if the release does not become ready. If
// [RunOptions.Rollback] applies to the failure, the error is a [*RollbackError]. If
// another apply takes over the release first, the error is a [*SupersededError].
//
// Execute records the revision's outcome in the history: see [api.Outcome].
func (r *Run) Execute(ctx context.Context) error { return r.ExecuteThrough(ctx, PhasePrune) }

// ExecuteThrough is like [Run.Execute], but returns after the phase last. A later call
// continues with the next phase. [PhaseCanary] stands for [PhaseWave], and the phases of
// delete hooks for those that they replace.
func (r *Run) ExecuteThrough(ctx context.Context, last Phase) error {
	if r.steps == nil {
		r.steps = r.listSteps()
	}

	last = cmp.Or(enclosingPhases[last], last)
	if !slices.Contains(phases, last) {
		last = PhasePrune
	}

	for slices.Contains(r.phases, last) {
		if err := r.executePhase(ctx, r.phases[0]); err != nil {
			return err
		}
		r.phases = r.phases[1:]
	}
	return nil
}

func (r *Run) executePhase(ctx context.Context, phase Phase) error {
	hasSteps := false
	for len(r.steps) > 0 && r.steps[0].phase == phase {
		s := r.steps[0]
		last, err := r.driveStep(ctx, s)
		if err != nil || last.verdict != api.VerdictPassed {
			if !isSuperseded(err) { // otherwise the other apply has inherited the holds
				r.abandonCanaries(ctx, s, last)
			}
			return r.stop(ctx, r.buildOutcome(s, last, err))
		}
		r.steps = r.steps[1:]
		hasSteps = true
	}

	if hasSteps {
		if err := r.confirmPhase(ctx, phase); err != nil {
			return r.stop(ctx, outcome{step: step{phase: phase}, cause: err})
		}
	}
	if phase == PhasePrune && !r.options.NoWait && !r.journal.isAhead {
		r.recordOutcome(ctx, api.OutcomeSucceeded)
	}

	r.options.Report(ctx, r, phase, nil)
	return nil
}

// stop ends a Run at a step that has not passed.
func (r *Run) stop(ctx context.Context, o outcome) error {
	if ctx.Err() == nil && r.hasRevisionFailed(o) {
		r.recordOutcome(ctx, api.OutcomeFailed)
	}

	err := r.buildError(o)
	r.options.Report(ctx, r, o.step.phase, err)
	if isSuperseded(err) {
		return err
	}

	if len(r.steps) > 1 && r.steps[1].followsFailure {
		_, _ = r.steps[1].advance(ctx) // what it cannot record stays unknown
	}

	if ctx.Err() != nil || !o.callsForRollback(r.options.Rollback) {
		return err
	}
	return r.rollBack(ctx, err)
}

func (r *Run) warnOnce(warning string) {
	if !slices.Contains(r.Warnings, warning) {
		r.Warnings = append(r.Warnings, warning)
	}
}
