package gitsync

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// pass is one sync of a Source. It runs the stages in order, and gives each the results of
// the earlier ones: load, attempt, maintenance and report.
type pass struct {
	*session
	// siblings are the Sources to wake: those of a new commit, and of a moved object.
	siblings []object.Key
}

// failure is what kept a pass from applying. stage is the condition that is not
// true for it.
type failure struct {
	stage, reason string
	err           error
	// transient says that it may go away by itself.
	transient bool
	// places are the files and objects that it is about, if err has only their text.
	places diag.List
}

func newFailure(stage, reason string, isTransient bool, err error) *failure {
	return &failure{stage: stage, reason: reason, err: err, transient: isTransient}
}

// run does both jobs of a Source, writes its status, and returns when to look again.
func (p *pass) run(ctx context.Context) (time.Duration, error) {
	if p.source.Spec.Suspend {
		return p.reportSuspension(ctx)
	}

	work, cancel := context.WithTimeout(ctx, passTime)
	defer cancel()

	r := newReport(p.session)
	var live maintenance
	isOutdated := false
	if r.failure = p.connect(work); r.failure == nil {
		d := p.pollLoad(ctx)
		if d == nil {
			return p.maintainDuringLoad(work)
		}

		isOutdated = p.isOutdated(d) // a later request has a pass of its own
		r.began, r.mark = d.began, d.mark
		r.loaded = d.result
		r.outcome, live = p.runJobs(work, d.result)
	} else if !p.memory.load.isRunning() {
		p.memory.load = nil // its commit would be outdated by the time that it can be used
	}

	if ctx.Err() != nil {
		return 0, ctx.Err() // the results of an interrupted pass are meaningless
	}
	if err := r.publish(ctx); err != nil {
		return 0, err
	}
	if r.maySettle { // it may plan again, which the status does not wait for
		p.memory.settled = p.settle(work, r.outcome)
	}

	delay := chooseRetryDelay(p.session, r.outcome, r.began)
	p.memory.due = time.Now().Add(delay)
	if live.continued != nil {
		delay = min(delay, chooseRetryDelay(p.session, live.continued, live.continuedAt))
	}
	if live.watchesCanary {
		delay = min(delay, canaryInterval)
	}
	if isOutdated {
		delay = time.Millisecond
	}
	return delay, nil
}

// runJobs moves to the newest commit. Unless that succeeds, which also corrects drift,
// it maintains the live revision.
func (p *pass) runJobs(ctx context.Context, loaded loadResult) (newest *outcome, live maintenance) {
	newest = &outcome{failure: loaded.failure}
	if loaded.candidate != nil {
		newest = advance(ctx, p.session, loaded.candidate)
		p.siblings = append(p.siblings, newest.siblings...)
	}

	if newest.applied {
		p.recordRevision(newest)
		reportMaintenance(ctx, p.session, nil)
	} else {
		live = maintain(ctx, p.session, newest)
		newest.drift = live.drift
	}
	p.trackFormerReleases(ctx)
	return newest, live
}

// maintainDuringLoad is the whole pass while a load runs. It leaves alone what the status
// says about the newest commit, and returns when to look again.
func (p *pass) maintainDuringLoad(ctx context.Context) (time.Duration, error) {
	interval := min(p.source.Spec.Every(), maxLoadPatience)
	if isRollingOut(p.before) {
		interval = canaryInterval
	}
	if left := interval - time.Since(p.memory.load.began); left > 0 {
		return left, nil
	}

	maintain(ctx, p.session, &outcome{})
	p.trackFormerReleases(ctx)
	return interval, p.writeStatus(ctx, p.source.Status)
}

// reportSuspension is the whole pass of a suspended Source. It writes only the status, and
// returns when to look again, which is never once no canary is left.
func (p *pass) reportSuspension(ctx context.Context) (time.Duration, error) {
	if !p.memory.load.isRunning() {
		p.memory.load = nil // it is of an earlier spec
	}

	s := &p.source.Status
	meta.RemoveStatusCondition(&s.Conditions, api.SourceMaintained)
	watchesCanary := false
	if isRollingOut(s) {
		message := fmt.Sprintf("the rollout of %s is suspended", s.Rollout.Revision)
		if f := p.connect(ctx); f == nil {
			var canaries string
			canaries, watchesCanary = inspectCanaries(ctx, p.session)
			message += canaries
		} else {
			message += "; its state is unknown: " + describe(f.err)
		}

		for _, condition := range []string{api.SourceApplied, api.SourceReady} {
			if hasReason(s, condition, Progressing, Suspended, reasonNoCommit) {
				p.setCondition(s, condition, metav1.ConditionFalse, Suspended, message)
			}
		}
	}

	if err := newReport(p.session).publish(ctx); err != nil || !watchesCanary {
		return 0, err
	}
	return canaryInterval, nil
}

// chooseRetryDelay returns when to look at an outcome again, sooner after a transient failure.
// began is when the work on it began.
func chooseRetryDelay(s *session, o *outcome, began time.Time) time.Duration {
	every := max(s.source.Spec.Every(), firstRetry)
	if len(o.unready) > 0 {
		// Often at first, then ever less: it may take long, or for ever.
		return min(every, max(time.Second, time.Since(s.source.Status.AppliedAt.Time)/4))
	}
	if o.failure != nil && o.failure.reason == reasonCanaryFailed {
		return time.Millisecond // the next pass offers the approval of a retry
	}
	if isCanaryRunning(s, o.release, began) {
		return min(every, canaryInterval)
	}
	if r := s.source.Status.Rollout; o.failure != nil && o.failure.reason == Progressing && r != nil && o.plan.HasWaves() {
		return min(every, max(time.Second, time.Since(r.StartedAt.Time)/4))
	}
	if o.failure == nil || !o.failure.transient {
		return every
	}
	return min(every, firstRetry<<min(s.source.Status.Failures, 16))
}

// describeUnrecorded returns the result of a pass whose status could not be written.
func (p *pass) describeUnrecorded() string {
	if c := meta.FindStatusCondition(p.source.Status.Conditions, api.SourceReady); c != nil {
		return "; the result was " + c.Reason + ": " + c.Message
	}
	return ""
}

// transient says that it is the cluster, or the way to it, that failed.
func transient(err error) bool {
	return apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsInternalError(err) || apierrors.IsUnauthorized(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// wake looks at the other Sources of a repository than the one being synced, since
// it has another commit.
func (l *Loop) wake(members []object.Key, synced object.Key) {
	for _, k := range members {
		if k == synced {
			continue
		}

		l.mu.Lock()
		if m := l.memories[k]; m != nil {
			m.woken = time.Now()
		}
		l.mu.Unlock()
		l.enqueue(k)
	}
}

// enqueue asks the controller, if there is one, for a pass.
func (l *Loop) enqueue(k object.Key) {
	l.mu.Lock()
	c := l.controller
	l.mu.Unlock()
	if c != nil {
		c.Enqueue(k)
	}
}
