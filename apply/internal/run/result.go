package run

import (
	"fmt"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
)

// Result says how far an apply has got.
type Result struct {
	// Status classifies how the apply has ended.
	Status Status
	// Err describes why it has not succeeded, what was applied, and how to continue.
	Err error
	// Step is the last step that was begun. It is zero if the plan was refused before its first.
	Step plan.Step
	// Pending lists the objects for which that step has not passed. If Status is [Failed], these
	// have failed.
	Pending []Progress
	// Hook is the hook that has not passed or could not start, if any.
	Hook object.Key
	// CanaryFailure names the check that a canary has failed, if any.
	CanaryFailure string
	// Rollback is set if the failure called for one.
	Rollback *Rollback

	// NeedsNewPlan reports whether the apply can go on with a new plan of the same documents.
	NeedsNewPlan bool

	// IsCommitted reports whether the step that commits the revision has passed.
	IsCommitted bool
	// IsPartial reports whether the apply has made changes that no revision records.
	IsPartial bool
	// Revision is the cluster's revision after the commit.
	Revision uint64
	// Release is the release's revision number, or zero if no record was written.
	Release int64
	// Current is the number that the history has for the plan's documents, whether or not the apply
	// has written it. It is zero until that is known.
	Current int64
	// Objects holds the objects that were created and changed up to the commit.
	Objects []object.Object
	// Waves says which waves are applied, if the apply has stopped between them.
	Waves string

	// Unpruned lists the objects whose deferred deletion has not happened, with the reasons.
	Unpruned []Progress
	// Unconfirmed lists the live-reloaded ConfigMaps whose delivery to a pod could not
	// be verified, with the reasons.
	Unconfirmed []Progress
	// Unverified lists the objects whose readiness cannot be known, with the reasons.
	Unverified []Progress
	// Warnings describe the waits that were skipped because their objects could not be read, and
	// an outcome that could not be written to the history.
	Warnings plan.Warnings
	// Lag is set if nodes have not confirmed a change of Dependencies or Ingresses.
	Lag *NodeLag
}

// Status classifies a [Result].
type Status string

// The statuses of a [Result].
const (
	// Running means that steps remain, and none has failed.
	Running Status = "running"
	// Succeeded means that all steps have passed.
	Succeeded Status = "succeeded"
	// Pending means that the time is over, and that the step may still pass.
	Pending Status = "pending"
	// Failed means that an object has failed, so that waiting longer cannot help.
	Failed Status = "failed"
	// Stale means that objects have changed since the plan was computed.
	Stale Status = "stale"
	// Superseded means that another apply, a rollback or a deletion has taken over the release.
	Superseded Status = "superseded"
	// Interrupted means that the context was canceled.
	Interrupted Status = "interrupted"
	// Unknown means that the connection was lost, and that the last commit may or may not be made.
	Unknown Status = "unknown"
	// Refused means that Writ or the cluster has refused the plan, or that a request has failed.
	Refused Status = "refused"
)

// Rollback is what became of the rollback of a failed apply.
type Rollback struct {
	// Revision is the revision to restore, or zero if there was none.
	Revision int64
	// Skipped explains why no rollback was attempted. It is meaningful only if Revision is zero.
	Skipped string
	// Result describes the rollback's own apply, unless Revision is zero.
	Result *Result
	// Kept lists the objects that were retained because they may hold data, or existed before.
	Kept []object.Key
	// Cause describes the failure without the rollback.
	Cause error
}

// HasSucceeded reports whether the earlier revision is restored and ready. r may be nil.
func (r *Rollback) HasSucceeded() bool {
	return r != nil && r.Result != nil && r.Result.Status == Succeeded
}

// Describe returns the outcome of the rollback in one line.
func (r *Rollback) Describe() string {
	switch {
	case r.Revision == 0:
		return "not rolled back: " + r.Skipped
	case !r.HasSucceeded():
		return fmt.Sprintf("the rollback to revision %d failed too", r.Revision)
	}

	text := fmt.Sprintf("the apply failed and was rolled back to revision %d", r.Revision)
	if len(r.Kept) > 0 {
		text += ", except for " + listKeys(r.Kept)
	}
	return text
}

func listKeys(keys []object.Key) string { return phrase.JoinFirst(manifest.FormatKeys(keys), 8) }

// Progress is a status update for an object that is being waited for.
type Progress struct {
	// Key identifies the object.
	Key object.Key
	// Status is the object's readiness.
	Status converge.Status
	// Event is set if the update is an Event about the object or one of its dependents.
	Event object.Object
	// IsHook reports whether the object is a hook.
	IsHook bool
}

func (p Progress) hasFailed() bool { return p.Status.State == converge.Failed }

func (p Progress) isPending() bool { return p.Status.State != converge.Done }

func (p Progress) isDeleting() bool { return p.Status.Reason == wait.ReasonDeleting }

func (p Progress) isUnverified() bool { return p.Status.Reason == converge.ReasonUnverified }

// Describe returns one line about an object that is pending.
func (p Progress) Describe() string {
	verb := "is not ready"
	switch {
	case p.isDeleting():
		return p.Key.String() + " " + p.Status.Message
	case p.Status.State == converge.Stuck:
		verb = "is stuck"
	case p.hasFailed():
		verb = "has failed"
	}
	return fmt.Sprintf("%s %s: %s", p.Key, verb, p.Status.Message)
}

func newProgress(k object.Key, state converge.State, message string) Progress {
	return Progress{Key: k, Status: converge.Status{State: state, Message: message}}
}
