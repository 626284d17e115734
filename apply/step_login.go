package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// LoginError reports that an apply stopped before it changed any workload, because the
// Secret of an existing service is missing or incomplete.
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
		live, err := request.Get(ctx, s.client, login.Secret)
		if err != nil {
			return status{}, err
		}

		problem := login.validate(live)
		if problem == nil || slices.ContainsFunc(pending, func(p Progress) bool { return p.Key == login.Secret }) {
			continue
		}

		// A Secret that was written since the plan will not be corrected by itself.
		isFailed = isFailed || problem.Code == api.CodeInvalid && live.Meta().ResourceVersion != login.ResourceVersion
		problems = append(problems, login.describe(problem))
		message := fmt.Sprintf("%s; %s%s", problem.Message, problem.Hint, at(login.Pos))
		pending = append(pending, Progress{Key: login.Secret, Status: converge.Status{State: converge.Moving, Message: message}})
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

func (s *loginStep) buildCause(problems diag.List, pending []Progress, isFailed bool) error {
	switch {
	case s.isEarly:
		for i := range problems {
			problems[i].Message = strings.TrimSuffix(problems[i].Message, ".") + "; no workload was changed"
		}
		return &LoginError{Problems: problems, Pending: !isFailed}
	case isFailed:
		return &WaitError{Pending: pending, Cause: ErrFailed}
	}
	return &WaitError{Pending: pending, Cause: context.DeadlineExceeded}
}
