package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Progress is a status update for an object that is being waited for.
type Progress struct {
	// Key identifies the object.
	Key object.Key
	// Status is the object's readiness.
	Status converge.Status
	// Event is set if the update is an Event about the object or one of its dependents.
	Event object.Object
}

func (p Progress) hasFailed() bool    { return p.Status.State == converge.Failed }
func (p Progress) isPending() bool    { return p.Status.State != converge.Done }
func (p Progress) isDeleting() bool   { return p.Status.Reason == wait.ReasonDeleting }
func (p Progress) isUnverified() bool { return p.Status.Reason == converge.ReasonUnverified }

// ErrFailed is the cause of a [WaitError] or [CanaryError] when an object has failed
// permanently, so that waiting longer cannot help.
var ErrFailed = errors.New("an object has failed permanently")

// WaitError reports that a wait ended before its [Goal] was reached.
type WaitError struct {
	// Pending lists the objects that had not reached the goal. If Cause is [ErrFailed],
	// it lists only those that failed.
	Pending []Progress
	// Cause is why the wait ended: [ErrFailed] or a context error.
	Cause error
	// Unread describes the list and watch requests that were failing when the wait
	// ended.
	Unread []string
}

// Error describes the cause, followed by one line for each pending object.
func (e *WaitError) Error() string {
	d := e.Diagnostic(fmt.Sprintf("stopped waiting: %v", e.Cause))
	lines := []string{d.Message}
	for _, n := range d.Notes {
		lines = append(lines, n.Text)
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns Cause.
func (e *WaitError) Unwrap() error { return e.Cause }

// AwaitsOnlyDeletions reports whether all pending objects are being deleted.
func (e *WaitError) AwaitsOnlyDeletions() bool {
	return !slices.ContainsFunc(e.Pending, func(p Progress) bool { return !p.isDeleting() })
}

// Diagnostic returns the error as a diagnostic with the given message and a note for
// each entry of Pending and Unread.
func (e *WaitError) Diagnostic(message string) diag.Diagnostic {
	d := diag.Diagnostic{Code: "WAIT", Message: message}
	for _, p := range e.Pending {
		if p.isDeleting() {
			d.Notes = append(d.Notes, diag.Note{Text: p.Key.String() + " " + p.Status.Message})
			continue
		}

		verb := "is not ready"
		switch p.Status.State {
		case converge.Stuck:
			verb = "is stuck"
		case converge.Failed:
			verb = "has failed"
		}
		d.Notes = append(d.Notes, diag.Note{Text: fmt.Sprintf("%s %s: %s", p.Key, verb, p.Status.Message)})
	}
	for _, failure := range e.Unread {
		d.Notes = append(d.Notes, diag.Note{Text: failure})
	}
	return d
}

// Goal is the condition that [Wait] waits for. [Plan.Goal] returns that of a plan.
type Goal struct {
	// Done lists the objects that must be ready or complete, and Gone those that must
	// no longer exist.
	Done, Gone []object.Key
	// GoneUIDs identifies objects in Gone. Such an object is also gone if a new one has
	// taken its name.
	GoneUIDs map[object.Key]string
	// Since is the cluster revision up to which Events belong to earlier runs. Such an
	// Event is reported if its message is still in its object's status. Otherwise it is
	// dropped if it is about a pod, whose status has the current cause, and is reported
	// after a delay if not, since it may be the only explanation.
	Since uint64
	// NotBefore drops existing Events that last occurred before this time. It is for
	// Kubernetes, where Events may be stored with a separate revision sequence.
	NotBefore time.Time
	// Expiring lists the Jobs in Done that have a TTL. One that is removed before its
	// result is seen ends the wait with [ErrFailed].
	Expiring []object.Key
	// NeedsCurrentInstances reports a Dependency as stuck if its instance is outdated.
	NeedsCurrentInstances bool
	// Approvals lists the approvals without which an Offer in Done is stuck.
	Approvals []api.MissingApproval
	// Settle is how long a container without a probe must have run to count as ready,
	// unless its workload has [api.AnnotationSettle].
	Settle time.Duration
}

// Goal returns the state that the cluster must reach after p is applied.
func (p *Plan) Goal() Goal {
	g := p.buildGoal(nil)
	for _, o := range p.Objects {
		switch {
		case o.Action == Delete, o.Finalizing && !o.NoWait:
			g.Gone = append(g.Gone, o.Key)
		case o.Action == Orphan: // no longer ours to wait for
		default:
			if !o.NoWait {
				g.Done = append(g.Done, o.Key)
			}
			if o.isExpiring() {
				g.Expiring = append(g.Expiring, o.Key)
			}
		}
	}
	g.Done = append(g.Done, p.Provisioned...)
	g.Approvals = p.MissingApprovals
	g.GoneUIDs = p.indexDeletedUIDs()
	return g
}

func (p *Plan) indexDeletedUIDs() map[object.Key]string {
	uids := map[object.Key]string{}
	for _, o := range p.Objects {
		if o.Base != nil && (o.Action == Delete || o.Finalizing) {
			uids[o.Key] = o.Base.UID
		}
	}
	return uids
}

func (p *Plan) buildGoal(done []object.Key) Goal {
	g := Goal{Done: done, NeedsCurrentInstances: p.changesClass()}
	p.Target.backend().limitEvents(p, &g)
	return g
}

// Look is the non-blocking form of [Wait]. It checks each object once and returns the
// status of those that are missing or not ready.
func Look(ctx context.Context, c api.Client, objects []object.Key) ([]Progress, error) {
	result, err := wait.Look(ctx, c, Goal{Done: objects}.convert(c))
	return selectProgress(result, Progress.isPending), err
}

func (g Goal) convert(c api.Client) wait.Goal {
	served := newKinds(c, nil)
	return wait.Goal{
		Done: g.Done, Gone: g.Gone, GoneUIDs: g.GoneUIDs, Expiring: g.Expiring, Since: g.Since, NotBefore: g.NotBefore, Approvals: g.Approvals,
		NeedsCurrentInstances: g.NeedsCurrentInstances, Settle: g.Settle, FindKind: served.live, ListKinds: served.all,
	}
}

func selectProgress(result wait.Result, matches func(Progress) bool) (selected []Progress) {
	for _, p := range result.Statuses {
		if matches(Progress(p)) {
			selected = append(selected, Progress(p))
		}
	}
	return selected
}
