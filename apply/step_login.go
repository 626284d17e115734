package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// LoginError reports that an apply stopped before it changed any workload, because a
// login cannot be used yet: its Secret is incomplete, or its provider is not ready.
type LoginError struct {
	// Problems say what each Secret lacks.
	Problems diag.List
	// Pending says that waiting may still help.
	Pending bool
}

// Error describes the problems.
func (e *LoginError) Error() string { return e.Problems.Error() }

// Unwrap returns the problems.
func (e *LoginError) Unwrap() error { return e.Problems }

// Is reports whether target is [context.DeadlineExceeded] and the error is pending.
func (e *LoginError) Is(target error) bool { return e.Pending && target == context.DeadlineExceeded }

// loginStep passes when the Secrets of existing services are complete.
type loginStep struct {
	*Run
	logins  []Login
	isEarly bool
	shown   map[string]bool
	pause   time.Duration
}

// listLoginSteps returns the wait for the early Logins, or for the others.
func (r *Run) listLoginSteps(phase Phase, timeout time.Duration) []step {
	isEarly := phase == PhasePrepare
	logins := slices.DeleteFunc(slices.Clone(r.Plan.Logins), func(l Login) bool { return l.Early != isEarly })
	if len(logins) == 0 {
		return nil
	}
	return []step{{phase: phase, action: &loginStep{Run: r, logins: logins, isEarly: isEarly, shown: map[string]bool{}}, timeout: timeout}}
}

func (s *loginStep) advance(ctx context.Context) (status, error) {
	var problems diag.List
	var pending []Progress
	isFailed := false
	for _, login := range s.logins {
		k, problem, isFinal, err := s.findObstacle(ctx, login)
		if err != nil {
			return status{}, err
		}
		if problem == nil || slices.ContainsFunc(pending, func(p Progress) bool { return p.Key == k }) {
			continue
		}

		isFailed = isFailed || isFinal
		problems = append(problems, login.describe(problem))
		message := fmt.Sprintf("%s; %s%s", problem.Message, problem.Hint, at(login.Pos))
		pending = append(pending, Progress{Key: k, Status: converge.Status{State: converge.Moving, Message: message}})
	}
	if len(pending) == 0 {
		return passed, nil
	}

	for _, p := range pending {
		if !s.shown[p.Status.Message] {
			s.shown[p.Status.Message] = true
			s.options.Progress(p)
		}
	}

	cause := s.buildCause(problems, pending, isFailed)
	if isFailed {
		return fail(cause), nil
	}
	s.pause = growPause(s.pause)
	return retryAfter(s.pause, cause), nil
}

// findObstacle returns the object that keeps a login from being used, if there is one.
func (s *loginStep) findObstacle(ctx context.Context, login Login) (k object.Key, _ *api.Problem, isFinal bool, _ error) {
	for _, k := range login.Resources {
		live, err := request.Get(ctx, s.client, k)
		if err != nil {
			return k, nil, false, err
		}

		state := converge.Status{Message: "does not exist"}
		if !live.IsZero() {
			state = converge.Of(live, converge.View{})
		}
		if live.IsZero() || state.State != converge.Done {
			hint := fmt.Sprintf("check that its operator runs and watches namespace %s, and read the operator's log", k.Namespace)
			return k, &api.Problem{Message: fmt.Sprintf("%s %s/%s is not ready: %s", k.Kind, k.Namespace, k.Name, state.Message), Hint: hint}, false, nil
		}
	}
	if len(login.Keys) == 0 {
		return k, nil, false, nil
	}

	live, err := request.Get(ctx, s.client, login.Secret)
	if err != nil {
		return k, nil, false, err
	}

	// A password that was written since the plan will not be corrected by itself.
	problem := login.validate(live)
	isFinal = problem != nil && problem.Code == api.CodeInvalid && live.Meta().ResourceVersion != login.ResourceVersion
	return login.Secret, problem, isFinal, nil
}

func (s *loginStep) buildCause(problems diag.List, pending []Progress, isFailed bool) error {
	switch {
	case s.isEarly:
		for i := range problems {
			problems[i].Message += "; no workload was changed"
		}
		return &LoginError{Problems: problems, Pending: !isFailed}
	case isFailed:
		return &WaitError{Pending: pending, Cause: ErrFailed}
	}
	return &WaitError{Pending: pending, Cause: context.DeadlineExceeded}
}
