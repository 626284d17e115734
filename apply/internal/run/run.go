// Package run executes the steps of a plan. It decides nothing about their order or their content.
// A Run keeps nothing that the next one needs: that is in the cluster and in the release's journal,
// so planning again resumes an apply wherever it has stopped.
package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Options configure a [Run]. Package apply documents them and sets their defaults.
type Options struct {
	journal.Options
	Timeout, Settle, NetworkDelay time.Duration
	NoWait, AllowsSelfSigned      bool
	Deadline                      time.Time
	Progress                      func(Progress)
	Report                        func(context.Context, *Result)
	Metrics                       canary.Metrics
	CanaryObservedAt              time.Time
	// ResumeHint says how to continue, and FormatRetryHint, if set, how to do so after an object has failed.
	ResumeHint      string
	FormatRetryHint func(object.Key) string
	// RollBack, if set, restores an earlier revision. A failure that may be transient calls for that
	// only from RollBackAfter on.
	RollBack      func(ctx context.Context, confirm func(context.Context) error) *Rollback
	RollBackAfter time.Time
}

// session is what the steps of one Run share.
type session struct {
	client  api.Client
	plan    *plan.Plan
	options Options
	journal *journal.Journal
	result  *Result

	// audience must confirm the last commit.
	audience audience
	holds    *holds
	// jobs has the last status of each Job that was waited for.
	jobs map[object.Key]converge.Status
}

// isResumable reports whether the caller comes back to continue what the Run leaves.
func (r *session) isResumable() bool { return !r.options.Deadline.IsZero() }

// findWaitLimit returns how long a step may wait for something that a later Run can wait for too.
func (r *session) findWaitLimit() time.Duration {
	if r.isResumable() {
		return max(0, time.Until(r.options.Deadline))
	}
	return r.options.Timeout
}

// Run executes one plan. It is not safe for concurrent use.
type Run struct {
	*session
	// next is the index of the first step that has not passed.
	next       int
	isVerified bool
	// awaitProbe is set while the network plugin is being tested.
	awaitProbe func()
}

// New returns a Run that has done nothing yet.
func New(c api.Client, p *plan.Plan, o Options) *Run {
	s := &session{client: c, plan: p, options: o, result: &Result{Status: Running}, jobs: map[object.Key]converge.Status{}}
	s.holds = &holds{session: s}
	return &Run{session: s}
}

// Commit runs the steps up to and including the one that commits the revision.
func (r *Run) Commit(ctx context.Context) *Result {
	return r.execute(ctx, 1+slices.IndexFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.StepCommit }))
}

// Finish runs all remaining steps.
func (r *Run) Finish(ctx context.Context) *Result {
	if r.plan.Probe != nil && r.Commit(ctx).Status == Running {
		r.awaitProbe = r.startProbe(ctx)
	}
	if r.execute(ctx, len(r.plan.Steps)).Status != Running {
		return r.result
	}

	if !r.options.NoWait && !r.journal.IsAhead {
		r.recordOutcome(ctx, api.OutcomeSucceeded)
	}
	r.result.Status = Succeeded
	r.report(ctx)
	return r.result
}

// execute runs the steps before end, and stops at the first that does not pass.
func (r *Run) execute(ctx context.Context, end int) *Result {
	if r.result.Status != Running {
		return r.result
	}
	if r.journal == nil {
		if err := r.start(ctx); err != nil {
			return r.stop(ctx, halt{err: err})
		}
	}

	for ; r.next < end; r.next++ {
		step := r.plan.Steps[r.next]
		r.result.Step = step
		if h, hasPassed := r.executeStep(ctx, step); !hasPassed {
			return r.stop(ctx, h)
		}

		if r.next+1 == len(r.plan.Steps) || r.plan.Steps[r.next+1].Phase != step.Phase {
			if err := r.confirmPhase(ctx, step.Phase); err != nil {
				r.result.Step = plan.Step{Phase: step.Phase}
				return r.stop(ctx, halt{err: err})
			}
			r.report(ctx)
		}
	}
	return r.result
}

// start verifies the whole plan against the cluster.
func (r *Run) start(ctx context.Context) (err error) {
	if r.journal, err = journal.Open(r.client, r.plan, r.options.Options); err != nil || r.isIdle() {
		return err
	}

	r.audience = r.findAudience(ctx, r.plan.Objects)
	isWriteNext := len(r.plan.Steps) > 0 && slices.Contains([]plan.StepKind{plan.StepWiden, plan.StepWrite, plan.StepCommit}, r.plan.Steps[0].Kind)
	if err := r.journal.Verify(ctx, isWriteNext); err != nil {
		return err
	}

	r.isVerified = true
	return r.holds.endInherited(ctx)
}

// isIdle reports whether a controller has only come to see whether the release is ready.
func (r *session) isIdle() bool { return r.isResumable() && r.plan.Empty() && r.plan.Record == nil }

func (r *Run) report(ctx context.Context) {
	if r.awaitProbe != nil && r.result.Status != Running {
		r.awaitProbe() // the last report has its warning
		r.awaitProbe = nil
	}

	r.result.Current = r.journal.Revision()
	r.options.Report(ctx, r.result)
}

// executeStep drives the actions of a step until one does not pass.
func (r *Run) executeStep(ctx context.Context, step plan.Step) (h halt, hasPassed bool) {
	hasPassed = true
	for _, t := range r.listTasks(step) {
		if h = r.driveTask(ctx, t); h.err != nil || h.verdict != api.VerdictPassed {
			hasPassed = false
			break
		}
	}

	// The results of Jobs are recorded even if the wait has not passed. What cannot be recorded then stays unknown.
	if len(step.Jobs) > 0 && !isSuperseded(h.err) {
		if err := r.recordJobs(ctx, step); err != nil && hasPassed {
			return halt{err: err}, false
		}
	}
	return h, hasPassed
}

// listTasks returns what executes a step. With NoWait, the waits that follow the revision have nothing.
func (r *Run) listTasks(s plan.Step) []task {
	isSkipped := r.options.NoWait && (s.Phase == plan.PhaseWait || s.Phase == plan.PhasePrune)
	limit := r.findWaitLimit()

	switch s.Kind {
	case plan.StepWiden, plan.StepWrite:
		return []task{{action: r.commitAhead(s)}}
	case plan.StepCommit:
		return []task{{action: r.commitRevision(s)}}
	case plan.StepPrune:
		return r.listPruneTasks(s)
	case plan.StepHooks:
		return r.listHookTasks(s)
	case plan.StepStop:
		return r.listStopTasks(s)
	case plan.StepCanary:
		if !r.isResumable() {
			limit = noTimeout
		}
		return []task{{&canaryStep{session: r.session, step: s}, limit}}
	case plan.StepPause:
		if isSkipped && s.Phase == plan.PhaseWait {
			return nil
		}
		return []task{{&pauseStep{duration: r.options.NetworkDelay}, noTimeout}}
	case plan.StepAwaitProvider:
		return []task{{&learnStep{session: r.session, NewLogins: *s.NewLogins}, noTimeout}}
	case plan.StepAwaitFiles:
		return []task{{&deliverStep{session: r.session, keys: s.Ready}, r.options.Timeout}}
	}

	switch {
	case isSkipped:
		return nil
	case s.Kind == plan.StepAwaitReady && (s.Phase == plan.PhasePre || s.Phase == plan.PhasePreDelete):
		limit = r.options.Timeout // like the hooks that it precedes
		fallthrough
	case s.Kind == plan.StepAwaitReady:
		return []task{{r.await(r.buildGoal(s), limit), limit}}
	case s.Kind == plan.StepAwaitKinds:
		return []task{{&kindsStep{session: r.session, keys: s.Ready}, limit}}
	case s.Kind == plan.StepAwaitOldPods:
		return []task{{&drainStep{session: r.session}, limit}}
	case s.Kind == plan.StepAwaitLabels:
		return []task{{labelsStep{r.session}, limit}}
	case s.Kind == plan.StepAwaitLogins:
		return []task{{&loginStep{session: r.session, logins: s.Logins, shown: map[string]bool{}}, limit}}
	case s.Kind == plan.StepAwaitNodes:
		return []task{{&nodesStep{session: r.session}, noTimeout}}
	}
	return []task{{action: once(func(context.Context) error { return fmt.Errorf("the plan has a step of the unknown kind %q", s.Kind) })}}
}
