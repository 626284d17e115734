package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/podstate"
	"github.com/writ-dev/writ/cluster/sleep"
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

	// Pods that serve still finish their requests, so what they call goes after them.
	var serving []object.Key
	if len(deletions) > 0 {
		serving = r.listServingCanaryPods(ctx, changes)
	}
	if len(serving) > 0 {
		unbindings, err := planUnbindings(deletions)
		if err != nil {
			return nil, err
		}
		changes = append(changes, unbindings...)
		deletions = nil
	}

	spec := current.CopySpec()
	record.UndoCanary(&spec, running.PendingHooks, isAmong(deletions))
	if failure := failed.result.Failure; failure != "" {
		spec.Canary = &api.ReleaseCanary{Digest: r.Plan.Digest, Deployment: &failed.Key, Failure: fmt.Sprintf("%s: %s", failed.Key, failure), FailedAt: timestamp()}
	}

	_, err = r.journal.amend(ctx, current, spec, append(changes, deletions...))
	if err != nil || len(serving) == 0 {
		return kept, err
	}

	r.awaitCanaryPods(ctx, serving)
	err = retryStale(func() (err error) {
		kept, err = r.deleteCanaryObjects(ctx, running.Created)
		return err
	})
	return kept, err
}

// planUnbindings takes the variables from the Dependencies whose deletion waits. The server would
// otherwise replace the old pods to give them these variables.
func planUnbindings(deletions []ObjectPlan) (updates []ObjectPlan, _ error) {
	for _, o := range deletions {
		if d := findDependency(o.baseObject()); d == nil || !d.Spec.HasVariables() {
			continue
		}

		o.Unbinds = true
		update, err := planRetirement(o, o.baseObject())
		if err != nil {
			return nil, err
		}
		updates = append(updates, update)
	}
	return updates, nil
}

func isAmong(objects []ObjectPlan) func(object.Key) bool {
	return func(k object.Key) bool {
		return slices.ContainsFunc(objects, func(o ObjectPlan) bool { return o.Key == k })
	}
}

// listServingCanaryPods returns the ready new pods of the Deployments that restores change.
func (r *Run) listServingCanaryPods(ctx context.Context, restores []ObjectPlan) (serving []object.Key) {
	for _, o := range restores {
		pods, _ := ListCanaryPods(ctx, r.client, o.Key) // unreadable pods must not prevent their removal
		for _, pod := range pods {
			if podstate.IsReady(pod) {
				serving = append(serving, api.Pod.Key(pod.Namespace, pod.Name))
			}
		}
	}
	return serving
}

// maxCanaryDrain is how long the objects of a failed canary wait for its pods to end.
const maxCanaryDrain = 30 * time.Second

func (r *Run) awaitCanaryPods(ctx context.Context, pods []object.Key) {
	ctx, cancel := context.WithTimeout(ctx, maxCanaryDrain)
	defer cancel()

	isGone := func(k object.Key) bool {
		pod, err := request.Get(ctx, r.client, k)
		return err == nil && pod.IsZero()
	}
	for pods = slices.DeleteFunc(pods, isGone); len(pods) > 0 && sleep.For(ctx, oldPodsInterval); {
		pods = slices.DeleteFunc(pods, isGone)
	}
}

// deleteCanaryObjects deletes what was created for a canary whose end is recorded already.
func (r *Run) deleteCanaryObjects(ctx context.Context, created []object.Key) (kept []object.Key, _ error) {
	current, err := r.journal.read(ctx)
	if err != nil {
		return nil, err
	}
	deletions, kept, err := r.planCleanup(ctx, current, created)
	if err != nil {
		return nil, err
	}

	spec := current.CopySpec()
	record.ForgetObjects(&spec, isAmong(deletions))
	_, err = r.journal.amend(ctx, current, spec, deletions)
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
		hasInstance := hasKind(k, api.ServiceInstanceKind) || (d != nil && d.Spec.Target.Class != "")
		keeps = keeps || protect.DescribeDataLoss(k) != "" || protect.FindKeepMarker(live) != "" || hasInstance
		deletions, kept = append(deletions, ObjectPlan{Key: k, Action: Delete, Base: newBase(live)}), append(kept, k)
	}
	if keeps {
		return nil, kept, nil
	}
	return deletions, nil, nil
}
