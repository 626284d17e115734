package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Revision is one entry in a release's history, as returned by [History].
type Revision = history.Revision

// History returns the stored revisions of a release, newest first. The result is empty
// if the release does not exist.
func History(ctx context.Context, c api.Client, namespace, release string) ([]Revision, error) {
	return history.List(ctx, c, namespace, release)
}

// Find returns the revision with the given number from the result of [History]. Number 0 selects
// the revision before the newest. If there is no such revision, the error is a [diag.List].
func Find(revisions []Revision, number int64) (Revision, error) {
	return history.Find(revisions, number)
}

// Forget deletes a release's record and history, in one transaction on a Writ cluster.
// It does not delete the release's objects. A missing release is not an error.
func Forget(ctx context.Context, c api.Client, namespace, name string) error {
	return history.Forget(ctx, c, namespace, name)
}

// ListUnpruned returns the objects that a release still has although its current revision
// does not, other than those kept for rollbacks.
func ListUnpruned(ctx context.Context, c api.Client, namespace, release string) ([]object.Key, error) {
	return history.ListUnpruned(ctx, c, namespace, release)
}

// ComputeRollback returns the plan that restores revision number of o.Release. Number 0
// selects the newest revision before the last apply whose [api.Outcome] is not failed, and
// the plan's warnings name the revisions that this skips. An incomplete apply has added no
// revision, so the latest revision comes before it.
func ComputeRollback(ctx context.Context, c api.Client, number int64, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	revisions, err := History(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, err
	}

	var r Revision
	var warnings []string
	if number == 0 {
		r, warnings, err = history.ChooseRollback(ctx, c, revisions, o.buildRef())
	} else {
		r, err = Find(revisions, number)
	}
	if err != nil {
		return nil, err
	}

	b, err := r.LoadBundle(ctx)
	if err != nil {
		return nil, err
	}

	o.Source = r.Spec.Source
	o.from.Rollback = r.Spec.Revision
	o.from.Restores = r
	plan, err := Compute(ctx, c, b, o)
	if err == nil {
		plan.Warnings = append(plan.Warnings, warnings...)
	}
	return plan, err
}

const deletionPollInterval = time.Second

// ComputeRollbackAfterDeletions is [ComputeRollback], but waits up to timeout while objects
// that the rollback creates again are still being deleted. onWait, if set, is called once with
// the reason.
func ComputeRollbackAfterDeletions(ctx context.Context, c api.Client, number int64, o Options, timeout time.Duration, onWait func(diag.Diagnostic)) (*Plan, error) {
	deadline := time.Now().Add(timeout)
	for {
		plan, err := ComputeRollback(ctx, c, number, o)
		if !isBlockedByDeletions(err) || !time.Now().Before(deadline) {
			return plan, err
		}

		if onWait != nil {
			onWait(diag.From(err)[0])
			onWait = nil
		}
		if !sleep.For(ctx, deletionPollInterval) {
			return nil, ctx.Err()
		}
	}
}

func isBlockedByDeletions(err error) bool {
	for _, d := range diag.From(err) {
		isInstance := d.Code == api.CodeClosure && d.Hint == api.HintBeingDeleted
		if !isInstance && d.Code != change.CodeBeingDeleted {
			return false
		}
	}
	return err != nil
}

// ComputeRemainder plans what is left of an apply that has committed its revision: the wait,
// the post-apply hooks and the deferred deletions. It uses the recorded documents, verifies
// them as a rollback does, and adds no revision. It fails if they do not suffice, or if the
// current revision of o.Release does not have the digest.
func ComputeRemainder(ctx context.Context, c api.Client, digest string, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := state.ReadCurrentSpec(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, err
	}
	if current.Digest != digest || current.Rollback > 0 {
		return nil, errors.New("the release was applied again, rolled back or deleted")
	}

	o.from.Completes = true
	o.Mover = nil
	plan, err := ComputeRollback(ctx, c, current.Revision, o)
	if err != nil {
		return nil, err
	}

	for doc := range manifest.All(plan.bundle) {
		spec, _ := hook.Parse(doc) // the plan has validated it
		mayBeDue := len(spec.After) > 0 && current.PendingHooks != ""
		if mayBeDue && secret.Is(doc.Key()) {
			return nil, fmt.Errorf("the values of hook %s are not recorded", doc.Key())
		}
	}
	if plan.Record != nil && !plan.Record.Amends {
		return nil, errors.New("applying the recorded documents would add a revision")
	}
	return plan, nil
}

// ComputeRepair returns the plan that makes the live objects match the current revision
// of o.Release again. Apply it with [CommitOptions.NoWait]. It adds no revision and runs no hook, Job,
// wave or canary. It leaves alone what an unfinished apply has written, and that apply
// can still resume. The plan is empty if the release has no revision.
//
// b is the bundle of that revision. If it is nil or has another digest, the recorded
// documents are used as in a rollback, so Secret values are not restored.
func ComputeRepair(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := state.ReadRelease(ctx, c, o.buildRef())
	if err != nil {
		return nil, err
	}
	if current.Spec.Revision == 0 {
		return &Plan{Release: o.Release, Namespace: o.Namespace, Target: o.Target}, nil
	}

	o.from.Repairs = current.Spec.Revision
	o.Mover = nil
	if b == nil || b.Digest != current.Spec.Digest {
		return ComputeRollback(ctx, c, current.Spec.Revision, o)
	}
	return Compute(ctx, c, b, o)
}
