package history

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// ChooseRollback returns the revision that a rollback without a number restores, and the
// warnings that explain the choice. It is the newest earlier revision that has not failed. An
// unknown outcome is no reason to skip one: a user who never waits has no other kind.
func ChooseRollback(ctx context.Context, c api.Client, history []Revision, ref plan.Ref) (_ Revision, warnings []string, _ error) {
	current, err := state.ReadRelease(ctx, c, ref)
	if err != nil {
		return Revision{}, nil, err
	}

	var number int64
	if current.IsIncomplete() { // the last apply added no revision
		number = current.Spec.Revision
	}
	previous, err := Find(history, number)
	if err != nil {
		return Revision{}, nil, err
	}

	for _, r := range history {
		revision := r.Spec.Revision
		if revision > previous.Spec.Revision {
			continue
		}
		if r.ReadOutcome() == api.OutcomeFailed {
			warnings = append(warnings, fmt.Sprintf("this rollback skips revision %d, which failed", revision))
			continue
		}

		if len(warnings) > 0 && r.ReadOutcome() == api.OutcomeUnknown {
			warnings = append(warnings, fmt.Sprintf("it is unknown whether revision %d succeeded", revision))
		}
		if newest := history[0].Spec; number == 0 && newest.Rollback > 0 && newest.Rollback < revision {
			warnings = append(warnings, fmt.Sprintf("this restores revision %d, which revision %d rolled back", revision, newest.Revision))
		}
		return r, warnings, nil
	}

	return Revision{}, nil, diag.List{{
		Code: "REVISION", Message: "every earlier revision in the history has failed",
		Hint: "name a revision to restore it anyway; " + formatRevisions(history),
	}}
}
