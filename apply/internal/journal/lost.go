package journal

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/lang/diag"
)

// UnknownError reports that the connection was lost during a commit, and that it is unknown
// whether the commit was made.
type UnknownError struct{ diag.List }

// Unwrap returns the error as a [diag.List].
func (e *UnknownError) Unwrap() error { return e.List }

// resolveOutcome learns what became of a transaction whose answer was lost, and never
// guesses: the Release carries the transaction's mark if it was committed. If
// it was not, the same transaction is sent again, with the same preconditions:
// then either this one commits, or it is refused since the first one did.
func (cm *commit) resolveOutcome(ctx context.Context, cause error) (*Commit, error) {
	wait := cm.options.Patience
	if wait <= 0 {
		wait = request.Patience
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var last []diag.Note
	for attempt := 0; ctx.Err() == nil; attempt++ {
		sleep.For(ctx, min(100*time.Millisecond<<min(attempt, 4), time.Second))
		result, err := cm.resend(ctx)
		if err == nil {
			return result, nil
		}
		// Only a stale plan rules the first transaction out. After any other refusal it
		// may still be on its way.
		if stale := err; errors.As(stale, new(*StaleError)) {
			if result, err = cm.findCommit(ctx); result != nil {
				return result, nil
			} else if err == nil && cm.record != nil {
				return nil, stale
			} else if err == nil {
				break // without a record, its own changes look like anybody's
			}
		}
		if !request.IsUnanswered(err) {
			last = []diag.Note{{Text: "the last attempt failed: " + err.Error()}}
		}
		if errors.Is(err, errNoTrace) {
			break
		}
	}
	return nil, &UnknownError{diag.List{{
		Code:    "UNKNOWN",
		Notes:   last,
		Message: fmt.Sprintf("the connection was lost during the commit, and it is unknown whether the plan was applied: %v", cause),
		Hint:    fmt.Sprintf("when the server is back, see %s: the plan is revision %d, transaction %s", cm.plan.FormatCommand("history"), cm.release.Spec.Revision+1, cm.id),
	}}}
}

// resend looks whether the transaction was committed, and else sends it again.
func (cm *commit) resend(ctx context.Context) (*Commit, error) {
	if result, err := cm.findCommit(ctx); result != nil || err != nil {
		return result, err
	}
	next := *cm
	next.reading = nil
	if err := next.prepare(ctx); err != nil {
		return nil, err
	}
	cm.resent = append(cm.resent, next.listRevisions()...)
	res, err := cm.client.Transact(ctx, api.Transaction{Operations: next.tx.Operations})
	if err != nil {
		if request.IsUnanswered(err) || request.IsWriteConflict(err) {
			return nil, err
		}
		return nil, next.tx.Explain(err)
	}
	return next.readResponse(res)
}

var errNoTrace = errors.New("the release has changed since, and its history does not have that revision")

// findCommit returns nil if the transaction has not been committed so far.
func (cm *commit) findCommit(ctx context.Context) (*Commit, error) {
	r, err := state.ReadRelease(ctx, cm.client, cm.plan.Ref)
	number := cm.release.Spec.Revision + 1
	switch {
	case err != nil:
		return nil, err
	case r.Spec.Transaction == cm.id:
		return cm.committed(ctx, r.Object, r.Spec.Revision)
	case r.Spec.Revision == number-1, r.Spec.Revision == number:
		return nil, nil
	}
	// A later apply has replaced the mark, so look for the revision that was sent.
	stored, err := request.Get(ctx, cm.client, api.RevisionKind.Key(cm.plan.Namespace, record.NameRevision(cm.plan.Release, number)))
	if err != nil {
		return nil, err
	} else if stored.IsZero() {
		return nil, errNoTrace
	}
	for _, sent := range append(cm.listRevisions(), cm.resent...) {
		if reflect.DeepEqual(sent.Tree()["spec"], stored.Tree()["spec"]) {
			return cm.committed(ctx, stored, number)
		}
	}
	return nil, nil
}

// listRevisions returns the ReleaseRevisions that the transaction creates.
func (cm *commit) listRevisions() (created []object.Object) {
	for _, op := range cm.tx.Operations {
		if op.Action == api.ActionCreate && api.RevisionKind.Is(op.Object) {
			created = append(created, op.Object)
		}
	}
	return created
}

// committed is the result of the transaction that wrote record as revision number.
func (cm *commit) committed(ctx context.Context, record object.Object, number int64) (*Commit, error) {
	revision, err := strconv.ParseUint(record.Meta().ResourceVersion, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("read the revision of %s: %w", record.Key(), err)
	}
	out := &Commit{Revision: revision, Release: number}
	for _, o := range cm.writes {
		if o.Action != plan.Create && o.Action != plan.Update && o.Action != plan.Replace {
			continue
		}
		live, err := request.Get(ctx, cm.client, o.Key)
		if err != nil {
			return nil, err
		}
		if !live.IsZero() {
			out.Objects = append(out.Objects, live)
		}
	}
	return out, nil
}
