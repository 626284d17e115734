package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// HookError reports that a hook failed or did not finish. In [PhasePre], only the
// plan's [PhasePrepare] stage was applied. In [PhasePost], the plan was committed.
type HookError struct {
	// Phase is the hook's phase.
	Phase Phase
	// Key identifies the hook.
	Key object.Key
	// Pos is the hook's source position, if known.
	Pos diag.Position
	// Err is the cause. It wraps [context.DeadlineExceeded] if the hook may still
	// succeed.
	Err error

	target     Target
	resumeHint string
	// hasRolloutPolicies says that those were committed before the hook.
	hasRolloutPolicies bool
	// changed names the existing objects that were changed for the hooks.
	changed string
	// isAbandoned says that a rollback has started, which stops the hook.
	isAbandoned bool
	// isReverted says that the rollback was committed.
	isReverted bool
}

// Error names the hook and says what was applied.
func (e *HookError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *HookError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *HookError) Is(target error) bool { return errors.Is(e.Err, target) }

func (e *HookError) buildDiagnostics() diag.List {
	state, hint := "the release was not applied", cmp.Or(e.resumeHint, record.ResumeHint)
	switch e.Phase {
	case PhasePre:
		if e.changed != "" {
			state = "only what the hooks need was applied, including the changes to " + e.changed
			hint = "if one of these changes is the cause, correct or revert it; then " + hint
		}
		if e.hasRolloutPolicies {
			state += "; its rollout policies were applied, which keep connections open until an apply or a rollback completes"
		}
	case PhasePost:
		state = "the changes remain applied"
	case PhasePreDelete:
		state, hint = "nothing was deleted", "delete again to retry; "+hook.SkipHint
	case PhasePostDelete:
		state, hint = "the release's record and what the hooks need are not deleted yet", "delete again to retry; "+hook.SkipHint
	}

	if e.isReverted {
		state, hint = "a rollback followed", "fix the cause and apply again"
	}

	keepsRunning := isJobOrPod(e.Key) && !e.isAbandoned && errors.As(e.Err, new(*hookTimeoutError))
	if keepsRunning {
		logs := fmt.Sprintf("writ logs %s/%s -n %s%s", strings.ToLower(e.Key.Kind), e.Key.Name, e.Key.Namespace, e.target.FormatFlag())
		hint = fmt.Sprintf("the hook keeps running: see '%s'; %s", logs, hint)
	}

	cause := fmt.Sprint(e.Err)
	if errors.Is(e.Err, context.Canceled) {
		cause = "interrupted, and the hook may still be running"
	}

	adjective := string(e.Phase)
	if errors.As(e.Err, new(*hookStopError)) {
		adjective = "abandoned" // it may be of any phase
	}
	return diag.List{{
		Code: "HOOK", Pos: e.Pos, Object: e.Key.String(),
		Message: fmt.Sprintf("%s hook: %s; %s", adjective, cause, state), Hint: hint,
	}}
}

// listPreparedUpdates names the existing objects that the plan changes before its hooks.
func (p *Plan) listPreparedUpdates() (names []string) {
	for _, o := range p.Objects {
		isPrepared := func(s Stage) bool { return s.Phase == PhasePrepare && slices.Contains(s.Objects, o.Key) }
		if o.Action == Update && slices.ContainsFunc(p.Stages, isPrepared) {
			names = append(names, o.Key.String())
		}
	}
	return names
}

// hookTimeoutError is the cause of a HookError whose hook is still running.
type hookTimeoutError struct {
	timeout time.Duration
	status  string
}

func (e *hookTimeoutError) Error() string {
	return fmt.Sprintf("timed out after %s (%s)", e.timeout, e.status)
}

func (e *hookTimeoutError) Unwrap() error { return context.DeadlineExceeded }

// hookStopError is the cause of a HookError whose hook an earlier apply has left running.
type hookStopError struct{ pod string }

func (e *hookStopError) Error() string {
	return "it was deleted, but its pod " + e.pod + " has not stopped yet"
}

func (e *hookStopError) Unwrap() error { return context.DeadlineExceeded }
