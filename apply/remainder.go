package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
)

// ComputeRemainder plans what is left of an apply that has committed its revision: the wait,
// the post-apply hooks and the deferred deletions. It uses the recorded documents, verifies
// them as a rollback does, and adds no revision. It fails if they do not suffice, or if the
// current revision of o.Release does not have the digest.
func ComputeRemainder(ctx context.Context, c api.Client, digest string, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := readCurrentSpec(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, err
	}
	if current.Digest != digest || current.Rollback > 0 {
		return nil, errors.New("the release was applied again, rolled back or deleted")
	}

	o.completes = true
	o.Mover = nil
	plan, err := ComputeRollback(ctx, c, current.Revision, o)
	if err != nil {
		return nil, err
	}

	for doc := range documentsOf(plan.bundle) {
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
