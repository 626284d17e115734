package apply

import (
	"cmp"
	"errors"
	"fmt"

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

	resumeHint string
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
	case PhasePost:
		state = "the changes remain applied"
	case PhasePreDelete:
		state, hint = "nothing was deleted", "delete again to retry; "+skipHooksHint
	case PhasePostDelete:
		state, hint = "the release's record and what the hooks need are not deleted yet", "delete again to retry; "+skipHooksHint
	}
	return diag.List{{
		Code: "HOOK", Pos: e.Pos, Object: e.Key.String(),
		Message: fmt.Sprintf("%s hook: %v; %s", e.Phase, e.Err, state), Hint: hint,
	}}
}
