package apply

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// awaitStep passes when a goal is reached.
type awaitStep struct {
	client api.Client
	goal   wait.Goal
	// timeout is that of the step. Without one, the objects are read instead of watched.
	timeout  time.Duration
	progress func(Progress)
	// observe, if set, gets every result.
	observe func(context.Context, wait.Result)
	watcher *wait.Watcher
}

func (s *awaitStep) advance(ctx context.Context) (status, error) {
	result, err := s.check(ctx)
	if err != nil {
		return status{}, cmp.Or(ctx.Err(), err)
	}
	if s.observe != nil {
		s.observe(ctx, result)
	}

	if failed := selectProgress(result, Progress.hasFailed); len(failed) > 0 {
		return fail(&WaitError{Pending: failed, Cause: ErrFailed, Unread: result.Unread}), nil
	}
	pending := selectProgress(result, Progress.isPending)
	if len(pending) == 0 {
		return passed, nil
	}

	unknown := retryAfter(0, &WaitError{Pending: pending, Cause: context.DeadlineExceeded, Unread: result.Unread})
	if s.watcher != nil {
		unknown.changed = s.watcher.Changed()
	}
	if !result.Recheck.IsZero() {
		unknown.pause = max(time.Until(result.Recheck), time.Millisecond)
	}
	return unknown, nil
}

func (s *awaitStep) check(ctx context.Context) (_ wait.Result, err error) {
	if s.timeout == 0 {
		return wait.Look(ctx, s.client, s.goal)
	}

	if s.watcher == nil {
		s.goal.Deadline = time.Now().Add(s.timeout)
		s.watcher, err = wait.Watch(ctx, s.client, s.goal, func(p wait.Progress) {
			if p.Status.Reason == wait.ReasonNodesBehind && p.Status.State != converge.Done {
				p.Status.Reason = "" // an ordinary step, which the message explains
			}
			s.progress(Progress(p))
		})
		if err != nil {
			return wait.Result{}, err
		}
	}
	return s.watcher.Check(ctx)
}

func (s *awaitStep) close() {
	if s.watcher != nil {
		s.watcher.Close()
		s.watcher = nil
	}
}

// await returns a step that also notes what later steps need of the statuses.
func (r *Run) await(goal Goal, timeout time.Duration) *awaitStep {
	goal.Settle = r.options.Settle
	unblock := newUnblocker(r)

	observe := func(ctx context.Context, result wait.Result) {
		for _, s := range result.Statuses {
			p := Progress(s)
			unblock.observe(ctx, p)

			if !p.isUnverified() {
				r.Unverified = slices.DeleteFunc(r.Unverified, func(known Progress) bool { return known.Key == p.Key })
			}

			switch {
			case p.isUnverified() && !slices.ContainsFunc(r.Unverified, func(known Progress) bool { return known.Key == p.Key }):
				r.Unverified = append(r.Unverified, p)
			case hasKind(p.Key, api.Job):
				r.jobs[p.Key] = p.Status
			case p.Status.Reason == wait.ReasonNodesBehind && !p.isPending():
				r.audience.lags = true
			}
		}
	}
	return &awaitStep{client: r.client, goal: goal.convert(r.client), timeout: timeout, progress: r.options.Progress, observe: observe}
}

// awaitRelease returns the step of PhaseWait.
func (r *Run) awaitRelease(timeout time.Duration) *awaitStep {
	s := r.await(r.Plan.Goal(), timeout)
	blocks := !r.options.Poll && !r.options.NoWait

	skipped := map[object.Key]bool{}
	for _, o := range r.Plan.Objects {
		// Without blocking, only the deletions that the next plan remembers can be waited for.
		skipped[o.Key] = o.Deferred && !r.pruneAtOnce || !blocks && !o.Finalizing
		if blocks && r.awaitsNodes() && hasKind(o.Key, api.DependencyKind) && changesSpec(o) {
			s.goal.Spreading = append(s.goal.Spreading, o.Key)
		}
	}
	s.goal.Gone = slices.DeleteFunc(s.goal.Gone, func(k object.Key) bool { return skipped[k] })

	// The Jobs of earlier waves have passed, and may be gone.
	s.goal.Done = slices.DeleteFunc(s.goal.Done, func(k object.Key) bool {
		hasAwaited := func(wave Stage) bool { return wave.Phase == PhaseWave && slices.Contains(wave.listAwaited(), k) }
		return slices.Contains(s.goal.Expiring, k) && slices.ContainsFunc(r.Plan.Stages, hasAwaited)
	})
	return s
}

func (r *Run) awaitWave(wave Stage, timeout time.Duration) *awaitStep {
	part := *r.Plan
	part.Provisioned = wave.Servers // a Dependency is ready only if its instance is
	part.MissingApprovals = nil     // they must not hold back the later waves

	isAwaitedInstance := func(o ObjectPlan) bool {
		d := findDependency(cmp.Or(o.Object, o.baseObject()))
		return len(wave.Awaited) > 0 && d.Spec.Target.Provisions()
	}
	part.Objects = slices.DeleteFunc(slices.Clone(part.Objects), func(o ObjectPlan) bool {
		return !slices.Contains(wave.listAwaited(), o.Key) || o.Deferred || targetsService(o) && !isAwaitedInstance(o)
	})
	return r.await(part.Goal(), timeout)
}

// targetsService reports whether o is a Dependency on a Service. Only PhaseWait waits
// for those, because the Service's pods may be in a later wave.
func targetsService(o ObjectPlan) bool {
	doc := o.Object
	if doc.IsZero() && o.Base != nil {
		doc = o.Base.Object
	}
	d := findDependency(doc)
	return d != nil && d.TargetService() != nil
}
