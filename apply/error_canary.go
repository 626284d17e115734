package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// CanaryError reports that an apply stopped in [PhaseCanary]. Either the canary failed
// and was removed, or it is held: its pods keep running beside the old ones, and the
// next apply resumes it.
type CanaryError struct {
	// Key identifies the Deployment.
	Key object.Key
	// Pos is the source position of the Deployment.
	Pos diag.Position
	// Failure names the check that failed. It is empty while the canary is held.
	Failure string
	// Err is [ErrFailed] for a failed canary, and otherwise the reason that the apply
	// stopped. With [RunOptions.Poll], it wraps [context.DeadlineExceeded] if the
	// canary only needs more time.
	Err error
	// State describes the current step of a held canary.
	State string
	// Kept lists the objects that were created for a failed canary and not deleted.
	Kept []object.Key
	// Partial reports whether changes were applied that no revision records.
	Partial bool
}

// Error describes the cause and the state of the Deployment.
func (e *CanaryError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *CanaryError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *CanaryError) Is(target error) bool { return errors.Is(e.Err, target) }

func (e *CanaryError) buildDiagnostics() (list diag.List) {
	d := diag.Diagnostic{Code: codeCanary, Pos: e.Pos, Object: e.Key.String()}
	if e.Failure == "" {
		if !errors.Is(e.Err, context.Canceled) && e.Err != context.DeadlineExceeded {
			list = diag.From(e.Err)
		}
		d.Message = fmt.Sprintf("is held at %s; the old pods keep serving beside the new ones", cmp.Or(e.State, "its canary"))
		d.Hint = "apply again to continue, or run 'writ rollback' to remove the new pods"
		return append(slices.Clone(list), d)
	}
	d.Message = fmt.Sprintf("the canary was stopped: %s; the old pods keep serving", e.Failure)
	d.Hint = fmt.Sprintf("see 'writ logs deployment/%s -n %s --since 1h', fix the cause and apply again", e.Key.Name, e.Key.Namespace)
	switch {
	case e.Failure == canary.FailureReleased:
		d.Message = fmt.Sprintf("the canary was stopped: %s; the old version is restored", e.Failure)
		fallthrough
	case e.Failure == canary.FailureTemplate || e.Failure == canary.FailurePaused:
		d.Hint = "apply again, and do not edit the Deployment until its canary ends"
	case strings.HasSuffix(e.Failure, "has no data"):
		d.Hint = "the new pods need requests, and a successful scrape that has the series; 'writ get alerts' shows failed scrapes"
	case strings.HasPrefix(e.Failure, "inconclusive"):
		d.Hint = "fix the cause, or raise the canary's timeout, and apply again"
	}
	if len(e.Kept) > 0 {
		d.Notes = []diag.Note{{Text: "kept until the next apply, because some may hold data: " + cascadeText(e.Kept)}}
	}
	if list = (diag.List{d}); e.Partial {
		list = append(list, diag.Diagnostic{Code: "PARTIAL", Message: "the stages before the canary remain applied", Hint: "'writ rollback' reverts them"})
	}
	return list
}
