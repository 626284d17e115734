package journal

import (
	"cmp"
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// A release belongs to an apply until it gets another apply's revision, another apply begins to
// write ahead of one, or it is deleted. Other writes to the record, such as the correction of
// drift or a hook's result, leave it to the apply.

// authorship tells an apply's writes to its release from the writes of others.
type authorship struct {
	// uid is the UID of the Release, once it is known.
	uid string
	// transactions has the IDs of the apply's commits, including those without a response, and
	// of the commit that its plan builds on.
	transactions map[string]bool
	// HasWritten is true once a commit has written the record.
	HasWritten bool
	// isUncertain is true if the last commit failed, and may have been applied in part.
	isUncertain bool
}

// hasRevision reports whether the plan's documents have become a revision, which is then j.revision.
func (j *Journal) hasRevision() bool {
	return j.revision > 0 && (j.plan.Record == nil || j.revision == j.Next.Revision)
}

// Confirm returns a *SupersededError if the release no longer belongs to the apply. Unlike
// Read, it does not list the other releases.
func (j *Journal) Confirm(ctx context.Context) error {
	stored, err := request.Get(ctx, j.client, api.ReleaseKind.Key(j.plan.Namespace, j.plan.Release))
	if apierrors.IsForbidden(err) { // an apply needs only the right to list releases
		_, err = j.Read(ctx)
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

// checkSuperseded returns a *SupersededError if current no longer belongs to the apply.
func (j *Journal) checkSuperseded(current *record.Holder) error {
	if current.Object.IsZero() {
		if j.uid == "" && !j.HasWritten && j.plan.Record != nil {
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
func (j *Journal) adoptRevision(current *record.Holder) {
	j.revision = current.Spec.Revision
	j.transactions[current.Spec.Transaction] = true
}

// isReplaced reports whether the release has a revision that the apply does not expect.
func (j *Journal) isReplaced(current *record.Holder) bool {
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
func (j *Journal) hasOtherApplyBegun(current *record.Holder) bool {

	isAhead := current.Spec.PendingHooks == api.PendingRevision
	isRollingBack := current.Spec.Journal.Rollback > 0
	if !j.transactions[current.Spec.Transaction] && (isAhead || isRollingBack) {
		return true
	}
	if j.isUncertain {
		return false
	}

	// On Kubernetes, a commit marks the record first, and sets its transaction ID last.
	if isAhead && !j.IsAhead {
		return true
	}
	committing := current.Object.Meta().Annotations[api.AnnotationIncomplete]
	return committing != "" && committing != current.Spec.Digest
}

// buildSupersededError returns the error for a deleted release. The caller adds a successor.
func (j *Journal) buildSupersededError() *SupersededError {
	e := &SupersededError{Key: api.ReleaseKind.Key(j.plan.Namespace, j.plan.Release), history: j.plan.FormatCommand("history")}
	if j.hasRevision() {
		e.Revision = j.revision
	} else {
		e.Partial = j.HasWritten && j.IsAhead
	}
	return e
}

// SupersededError reports that another apply, a rollback or a deletion took over the release
// before an apply was complete. What is ready after that is no evidence for the apply's plan. The
// apply has skipped its remaining stages, and has not rolled back.
type SupersededError struct {
	// Key identifies the Release.
	Key object.Key
	// Revision is the revision that the apply waited for. It is zero if the apply had not
	// committed one yet, or if its plan was empty and outdated from the start.
	Revision int64
	// Successor is the revision that replaces it. It is zero if the release was deleted.
	Successor int64
	// Pending reports whether the other apply has only begun to write Successor.
	Pending bool
	// By is the author of Successor. It is empty if that is unknown.
	By string
	// Rollback is the revision that Successor restores, or zero.
	Rollback int64
	// Partial reports whether the apply applied changes that no revision of its own records.
	Partial bool

	// history is the command that lists the release's revisions.
	history string
}

// Error names the replacing revision and its author.
func (e *SupersededError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *SupersededError) Unwrap() error { return e.buildDiagnostics() }

func (e *SupersededError) buildDiagnostics() diag.List {
	d := diag.Diagnostic{Code: "SUPERSEDED", Object: e.Key.String()}
	if e.Successor == 0 {
		d.Message = "was deleted before this apply was complete"
		d.Hint = "find out who deleted it before you apply again"
		return diag.List{d}
	}

	subject := "this apply"
	if e.Revision > 0 {
		subject = fmt.Sprint("revision ", e.Revision)
	}
	verb := "was replaced"
	if e.Pending {
		verb = "is being replaced"
	}
	successor := "an apply"
	if e.Rollback > 0 {
		successor = fmt.Sprint("a rollback to revision ", e.Rollback)
	}

	d.Message = fmt.Sprintf("%s %s by revision %d, %s by %s; the remaining stages did not run", subject, verb, e.Successor, successor, orSomebody(e.By))
	if e.history != "" {
		d.Hint = "see " + e.history + " before you apply again"
	}
	return diag.List{d}
}

func orSomebody(name string) string {
	if name == "" {
		return "an unknown user"
	}
	return name
}

// Revision returns the number that the history has for the plan's documents: the revision that
// the apply added, or the one that already had them. It is zero until that is known.
func (j *Journal) Revision() int64 {
	if !j.hasRevision() {
		return 0
	}
	return j.revision
}
