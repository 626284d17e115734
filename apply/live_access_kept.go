package apply

import (
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// rolloutGrace is how long a rollout whose outcome is unknown may keep access without a report.
const rolloutGrace = 5 * time.Minute

// ListKeptAccess returns the Dependencies and NetworkPolicies that a release no longer declares,
// and that stay for old pods because its rollout has failed or is overdue at now. It leaves out
// the result of [ListRolloutPolicies].
func ListKeptAccess(ctx context.Context, c api.Client, r *api.Release, now time.Time) ([]object.Key, error) {
	givesNoAccess := func(k object.Key) bool {
		return !hasKind(k, api.DependencyKind) && (!hasKind(k, api.NetworkPolicy) || lower.IsRolloutPolicyKey(k))
	}
	if !slices.ContainsFunc(r.Spec.Inventory, func(i api.InventoryItem) bool { return !givesNoAccess(record.ItemKey(i)) }) {
		return nil, nil
	}

	outcome, err := readOutcome(ctx, c, r)
	isRecent := outcome == api.OutcomeUnknown && now.Sub(r.Spec.AppliedAt.Time) < rolloutGrace
	if err != nil || outcome == api.OutcomeSucceeded || isRecent {
		return nil, err
	}

	unpruned, err := ListUnpruned(ctx, c, r.Namespace, r.Name)
	return slices.DeleteFunc(unpruned, givesNoAccess), err
}

// readOutcome returns the outcome of a release's current revision.
func readOutcome(ctx context.Context, c api.Client, r *api.Release) (api.Outcome, error) {
	stored, err := request.Get(ctx, c, api.RevisionKind.Key(r.Namespace, record.NameRevision(r.Name, r.Spec.Revision)))
	if err != nil || stored.IsZero() {
		return api.OutcomeUnknown, err
	}

	revision, err := api.Decode[api.ReleaseRevision](stored)
	if err != nil {
		return api.OutcomeUnknown, err
	}
	return revision.ReadOutcome(), nil
}
