package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// planRestores plans the end of the hold for the release's Deployments.
func (r *Run) planRestores(ctx context.Context) (changes []ObjectPlan, err error) {
	for _, o := range r.listPending() {
		if o.readHold() == nil {
			continue
		}
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return nil, err
		}
		if canary.ReadState(live) == nil {
			continue
		}

		doc, transfer, err := canary.PlanEnd(ctx, r.client, live)
		if err != nil {
			return nil, err
		}
		restore := planUpdate(live, doc)
		restore.Transfer = transfer
		changes = append(changes, restore)
	}
	return changes, nil
}

// abortTrials restores the held Deployments, deletes what was created for them, and records the failure, if any.
func (r *Run) abortTrials(ctx context.Context, failed *trial) (kept []object.Key, err error) {
	current, err := r.journal.read(ctx)
	if err != nil {
		return nil, err
	}
	changes, err := r.planRestores(ctx)
	if err != nil {
		return nil, err
	}
	running := cmp.Or(current.Spec.Canary, &api.ReleaseCanary{PendingHooks: string(PhasePre)})
	deletions, kept, err := r.planCleanup(ctx, current, running.Created)
	if err != nil {
		return nil, err
	}

	isDeleted := func(k object.Key) bool {
		return slices.ContainsFunc(deletions, func(o ObjectPlan) bool { return o.Key == k })
	}
	spec := current.CopySpec()
	record.UndoCanary(&spec, running.PendingHooks, isDeleted)
	if failure := failed.result.Failure; failure != "" {
		spec.Canary = &api.ReleaseCanary{Digest: r.Plan.Digest, Deployment: &failed.Key, Failure: fmt.Sprintf("%s: %s", failed.Key, failure), FailedAt: timestamp()}
	}

	_, err = r.journal.amend(ctx, current, spec, append(changes, deletions...))
	return kept, err
}

// planCleanup plans the deletion of a failed canary's objects. If one may hold data all
// are kept, since it may need the others.
func (r *Run) planCleanup(ctx context.Context, current *record.Release, created []object.Key) (deletions []ObjectPlan, kept []object.Key, err error) {
	keeps := false
	for _, k := range slices.Backward(created) {
		live, err := request.Get(ctx, r.client, k)
		if err != nil {
			return nil, nil, err
		}
		if live.IsZero() || slices.Contains(kept, k) || !current.Holds(live) || !r.Plan.Target.backend().trustsRecord(k, r.Plan.Namespace) && !record.IsMarkedBy(live, current.Name()) {
			continue
		}
		d := findDependency(live)
		keeps = keeps || protect.DescribeDataLoss(k) != "" || protect.FindKeepMarker(live) != "" || d != nil && d.Spec.Target.Class != ""
		deletions, kept = append(deletions, ObjectPlan{Key: k, Action: Delete, Base: newBase(live)}), append(kept, k)
	}
	if keeps {
		return nil, kept, nil
	}
	return deletions, nil, nil
}
