package run

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// action is the work of a step.
type action interface {
	// advance does what can be done now, and does not wait. An error ends the Run without
	// a verdict.
	advance(ctx context.Context) (status, error)
}

// status is what an action has found.
type status struct {
	verdict api.Verdict
	// pending are the objects that have failed or are still unknown, and unread the requests that
	// were failing. cause is any other reason.
	pending []Progress
	unread  []string
	cause   error
	// An unknown step advances again after pause, unless that is zero, or when changed
	// receives a value.
	pause   time.Duration
	changed <-chan struct{}
}

var passed = status{verdict: api.VerdictPassed}

func fail(cause error, failed ...Progress) status {
	return status{verdict: api.VerdictFailed, cause: cause, pending: failed}
}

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

// pauseStep passes after a duration.
type pauseStep struct {
	duration time.Duration
	end      time.Time
}

func (s *pauseStep) advance(context.Context) (status, error) {
	if s.end.IsZero() {
		s.end = time.Now().Add(s.duration)
	}

	if left := time.Until(s.end); left > 0 {
		return waitFor(left), nil
	}
	return passed, nil
}

// growPause returns the next pause between two readings of what nodes report.
func growPause(last time.Duration) time.Duration {
	return min(max(2*last, 20*time.Millisecond), 500*time.Millisecond)
}

// task is an action with the time for which it may stay unknown.
type task struct {
	action
	timeout time.Duration
}

// waitFor returns the status of a step that waits for some objects.
func waitFor(pause time.Duration, pending ...Progress) status {
	return status{verdict: api.VerdictUnknown, pending: pending, pause: pause}
}
