package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
)

// Revision returns the number that [History] has for the plan's documents: the revision that
// the Run added, or the one that already had them. It is zero until that is known.
func (r *Run) Revision() int64 {
	if !r.journal.hasRevision() {
		return 0
	}
	return r.journal.revision
}

// recordOutcome writes the outcome of the Run's revision to the history. A failure to do so is
// a warning, because it changes nothing about the release.
func (r *Run) recordOutcome(ctx context.Context, result api.Outcome) {
	revision := r.Revision()
	if revision == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), request.Patience)
	defer cancel()

	key := api.RevisionKind.Key(r.Plan.Namespace, record.NameRevision(r.Plan.Release, revision))
	var err error
	for range attempts {
		err = record.WriteOutcome(ctx, r.client, key, r.Plan.Digest, result)
		if !request.IsWriteConflict(err) {
			break
		}
	}

	if err != nil && !r.Plan.removesRelease() {
		r.warnOnce(fmt.Sprintf("the history does not record that revision %d %s: %v", revision, result, err))
	}
}

// hasRevisionFailed reports whether the way in which the Run stopped counts against its
// revision. An interruption or an error of the API does not.
func (r *Run) hasRevisionFailed(o outcome) bool {
	if o.step.phase != PhaseWait && o.step.phase != PhasePost {
		return false // there is no revision yet, or it is ready
	}
	if superseded, ok := errors.AsType[*SupersededError](o.cause); ok {
		addedRevision := r.Plan.Record != nil && !r.Plan.Record.Amends
		return addedRevision && superseded.Successor > superseded.Revision
	}

	waiting, isWait := errors.AsType[*WaitError](o.cause)
	switch {
	case isWait && waiting.AwaitsOnlyDeletions():
		return false
	case o.verdict == api.VerdictFailed, o.callsForRollback(r.options.Rollback):
		return true
	case r.options.Poll: // a controller comes back, so only a stuck object counts
		return isWait && slices.ContainsFunc(waiting.Pending, func(p Progress) bool { return p.Status.State.Trouble() })
	}
	return o.hasTimedOut
}
