package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// CanaryError reports that an apply stopped in [PhaseCanary]. Either the canary was
// removed, or it is held: its pods keep running beside the old ones until the next apply
// resumes it or a sweeper ends it. See [NewCanarySweeper].
type CanaryError struct {
	// Key identifies the Deployment.
	Key object.Key
	// Pos is the source position of the Deployment.
	Pos diag.Position
	// Failure names the check that failed. It is empty if the canary has not failed.
	Failure string
	// Removed reports whether the new pods were removed, after a failure or an interruption.
	Removed bool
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

	// stopping is the pod for which the objects are kept, or zero if they may hold data.
	stopping     object.Key
	cause        canary.Cause
	onKubernetes bool
	// rollback is the command that rolls back the release.
	rollback string
}

// Error describes the cause and the state of the Deployment.
func (e *CanaryError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *CanaryError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *CanaryError) Is(target error) bool { return errors.Is(e.Err, target) }

func (e *CanaryError) buildDiagnostics() (list diag.List) {
	rollback := cmp.Or(e.rollback, "a rollback")
	d := diag.Diagnostic{Code: canaryplan.Code, Pos: e.Pos, Object: e.Key.String()}
	if e.Failure == "" && !errors.Is(e.Err, context.Canceled) && e.Err != context.DeadlineExceeded {
		list = slices.Clone(diag.From(e.Err))
	}

	switch {
	case e.Failure == "" && !e.Removed:
		d.Message = fmt.Sprintf("is held at %s; the old pods keep serving beside the new pods", cmp.Or(e.State, "its canary"))
		d.Hint = "apply again to continue, or remove the new pods with " + rollback
		return append(list, d)
	case e.Failure == "":
		d.Message = "the canary was interrupted, and its new pods were removed; the old pods keep serving"
		d.Hint = "apply again to repeat it"
	case e.cause == canary.CauseReleased:
		d.Message = fmt.Sprintf("the canary was stopped: %s; the old version is restored", e.Failure)
		d.Hint = e.suggestFix()
	default:
		d.Message = fmt.Sprintf("the canary was stopped: %s; the old pods keep serving", e.Failure)
		d.Hint = e.suggestFix()
	}

	if len(e.Kept) > 0 {
		reason := "some may hold data"
		if e.stopping.Name != "" {
			reason = e.stopping.String() + " is still stopping"
		}
		d.Notes = []diag.Note{{Text: fmt.Sprintf("kept until the next apply, because %s: %s", reason, cascadeText(e.Kept))}}
	}
	list = append(list, d)
	if e.Partial {
		list = append(list, diag.Diagnostic{Code: "PARTIAL", Message: "the stages before the canary remain applied", Hint: rollback + " reverts them"})
	}
	return list
}

// suggestFix returns the hint for a failure.
func (e *CanaryError) suggestFix() string {
	const needsData = "the new pods need requests, and a successful scrape that has the series; "

	switch {
	case e.cause == canary.CauseEdit, e.cause == canary.CauseReleased:
		return "apply again, and do not edit the Deployment until its canary ends"
	case e.cause == canary.CauseEarlierAlert:
		return "apply again when the alert has resolved; if the old version is what is broken, use --skip-canaries"
	case e.cause == canary.CausePendingAlert:
		return "fix the cause, or raise the canary's timeout above the alert's 'for', and apply again"
	case e.cause == canary.CauseUnmonitored && e.onKubernetes:
		return "set kubernetes.prometheus.labels in writ.yaml to the labels by which Prometheus selects rules and PodMonitors; if it is only slow, raise the canary's timeout"
	case e.cause == canary.CauseNoData && e.onKubernetes:
		return needsData + "Prometheus shows failed scrapes at /targets"
	case e.cause == canary.CauseNoData:
		return needsData + "'writ get alerts' shows failed scrapes"
	case e.cause != canary.CauseCheck:
		return "fix the cause, or raise the canary's timeout, and apply again"
	case e.onKubernetes: // it deletes a pod's log with the pod
		return "fix the cause and apply again"
	}
	return fmt.Sprintf("see 'writ logs deployment/%s -n %s --since 1h', fix the cause and apply again", e.Key.Name, e.Key.Namespace)
}
