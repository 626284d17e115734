package apply

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// A release belongs to a Run until it gets another apply's revision, another apply begins to
// write ahead of one, or it is deleted. Other writes to the record, such as the correction of
// drift or a hook's result, leave it to the Run.

// authorship tells a Run's writes to its release from the writes of others.
type authorship struct {
	// uid is the UID of the Release, once it is known.
	uid string
	// transactions has the IDs of the Run's commits, including those without a response, and
	// of the commit that its plan builds on.
	transactions map[string]bool
	// hasWritten is true once a commit has written the record.
	hasWritten bool
	// isUncertain is true if the last commit failed, and may have been applied in part.
	isUncertain bool
}

// commit commits a plan, and remembers the transaction as the Run's own.
func (j *journal) commit(ctx context.Context, p *Plan) (*Result, error) {
	transaction := rand.Text()
	j.transactions[transaction] = true

	result, err := commitPlan(ctx, j.client, p, j.options, transaction)
	j.isUncertain = err != nil && !errors.As(err, new(*StaleError))
	if err == nil && p.Record != nil {
		j.hasWritten = true
	}
	return result, err
}

// hasRevision reports whether the plan's documents have become a revision, which is then j.revision.
func (j *journal) hasRevision() bool {
	return j.revision > 0 && (j.plan.Record == nil || j.revision == j.next.Revision)
}

// confirmRelease returns a *SupersededError if the release no longer belongs to the Run. Unlike
// read, it does not list the other releases.
func (j *journal) confirmRelease(ctx context.Context) error {
	stored, err := request.Get(ctx, j.client, api.ReleaseKind.Key(j.plan.Namespace, j.plan.Release))
	if apierrors.IsForbidden(err) { // an apply needs only the right to list releases
		_, err = j.read(ctx)
		return err
	}
	if err != nil {
		return err
	}

	current, err := record.NewHolder(stored)
	if err != nil {
		return err
	}
	return j.checkSuperseded(current)
}

// checkSuperseded returns a *SupersededError if current no longer belongs to the Run.
func (j *journal) checkSuperseded(current *record.Holder) error {
	if current.Object.IsZero() {
		if j.uid == "" && !j.hasWritten && j.plan.Record != nil {
			return nil // the first apply has not created it yet
		}
		return j.buildSupersededError()
	}

	meta := current.Object.Meta()
	if planned := j.plan.Record; planned != nil && planned.UID == meta.UID && planned.ResourceVersion == meta.ResourceVersion {
		return nil
	}
	if j.plan.Record == nil && j.revision == 0 && current.Spec.Digest == j.plan.Digest {
		j.adoptRevision(current)
	}

	switch {
	case j.uid != "" && j.uid != meta.UID:
		return j.buildSupersededError()
	case j.isReplaced(current):
		e := j.buildSupersededError()
		e.Successor = current.Spec.Revision
		e.By = current.Spec.AppliedBy
		e.Rollback = current.Spec.Rollback
		return e
	case j.hasOtherApplyBegun(current):
		e := j.buildSupersededError()
		e.Successor = current.Spec.Revision + 1
		e.Pending = true
		e.By = cmp.Or(meta.Annotations[record.AnnotationApplier], current.Spec.Journal.By)
		e.Rollback = current.Spec.Journal.Rollback
		return e
	}

	j.uid = meta.UID
	return nil
}

// adoptRevision takes the current revision as the one that a plan without a record waits for.
// Such a plan does not say which revision it found.
func (j *journal) adoptRevision(current *record.Holder) {
	j.revision = current.Spec.Revision
	j.transactions[current.Spec.Transaction] = true
}

// isReplaced reports whether the release has a revision that the Run does not expect.
func (j *journal) isReplaced(current *record.Holder) bool {
	if j.transactions[current.Spec.Transaction] {
		return false
	}
	if current.Spec.Revision != j.revision {
		return true
	}

	// A release that is deleted and applied again starts with the same numbers.
	return j.hasRevision() && current.Spec.Digest != j.plan.Digest
}

// hasOtherApplyBegun reports whether another apply has written ahead of the next revision.
func (j *journal) hasOtherApplyBegun(current *record.Holder) bool {
	if j.isUncertain && j.known == nil {
		return false // the Run's only commit has left the record as an earlier apply wrote it
	}

	isAhead := current.Spec.PendingHooks == api.PendingRevision
	isRollingBack := current.Spec.Journal.Rollback > 0
	if !j.transactions[current.Spec.Transaction] && (isAhead || isRollingBack) {
		return true
	}
	if j.isUncertain {
		return false
	}

	// On Kubernetes, a commit marks the record first, and sets its transaction ID last.
	if isAhead && !j.isAhead {
		return true
	}
	committing := current.Object.Meta().Annotations[api.AnnotationIncomplete]
	return committing != "" && committing != current.Spec.Digest
}

// buildSupersededError returns the error for a deleted release. The caller adds a successor.
func (j *journal) buildSupersededError() *SupersededError {
	e := &SupersededError{Key: api.ReleaseKind.Key(j.plan.Namespace, j.plan.Release), history: j.plan.formatCommand("history")}
	if j.hasRevision() {
		e.Revision = j.revision
	} else {
		e.Partial = j.hasWritten && j.isAhead
	}
	return e
}
