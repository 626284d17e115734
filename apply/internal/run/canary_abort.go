package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// planRestores plans the end of the hold for the release's Deployments.
func (r *canaryStep) planRestores(ctx context.Context) (changes []plan.Write, err error) {
	for _, k := range r.holds.list() {
		live, err := request.Get(ctx, r.client, k)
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

// removeCanary ends the trials, and deletes what was created for them. Pods that serve still
// finish their requests, so what they call goes after them. If they outlast the limit or the
// context waiting, the objects are left to the next apply.
func (s *canaryStep) removeCanary(ctx, waiting context.Context, limit time.Duration) error {
	var deferred []object.Key
	err := journal.RetryStale(func() (err error) {
		deferred, err = s.abortTrials(ctx)
		return err
	})
	if err != nil || len(deferred) == 0 {
		return err
	}

	drain := &canaryDrainStep{session: s.session, pods: s.serving}
	_, _ = drive(waiting, drain, limit) // the remaining pods are its result
	if len(drain.pods) > 0 {
		s.kept = deferred
		s.stopping = drain.pods[0]
		return nil
	}

	return journal.RetryStale(func() (err error) {
		s.kept, err = s.deleteCanaryObjects(ctx, deferred)
		return err
	})
}

// abortTrials restores the held Deployments, and records the failure, if any. It deletes what was
// created for them unless new pods serve, in which case it returns those objects in the order of their creation.
func (s *canaryStep) abortTrials(ctx context.Context) (deferred []object.Key, err error) {
	current, err := s.journal.Read(ctx)
	if err != nil {
		return nil, err
	}
	changes, err := s.planRestores(ctx)
	if err != nil {
		return nil, err
	}
	running := cmp.Or(current.Spec.Canary, &api.ReleaseCanary{PendingHooks: string(plan.PhasePre)})
	deletions, kept, err := s.planCleanup(ctx, current, running.Created)
	if err != nil {
		return nil, err
	}
	s.kept = kept

	if len(s.serving) > 0 && len(deletions) > 0 {
		unbindings, err := planUnbindings(deletions)
		if err != nil {
			return nil, err
		}
		changes = append(changes, unbindings...)

		for _, o := range slices.Backward(deletions) {
			deferred = append(deferred, o.Key)
		}
		deletions = nil
	}

	spec := current.CopySpec()
	record.UndoCanary(&spec, running.PendingHooks, isAmong(deletions))
	if err := current.LoadPrevious(ctx, s.client); err != nil {
		return nil, err
	}
	for i, entry := range spec.Inventory { // the revision keeps its objects, so deleting one needs consent again
		spec.Inventory[i].Pruning = entry.Pruning && current.Previous[record.ItemKey(entry)].IsZero()
	}

	if failed := s.subject; failed.result.Failure != "" {
		failure := fmt.Sprintf("%s: %s", failed.Key, failed.result.Failure)
		spec.Canary = &api.ReleaseCanary{Digest: s.plan.Digest, Deployment: &failed.Key, Failure: failure, FailedAt: transact.Now()}
	}

	_, err = s.journal.Amend(ctx, current, spec, append(changes, deletions...))
	return deferred, err
}

// planUnbindings takes the variables from the Dependencies whose deletion waits. The server would
// otherwise replace the old pods to give them these variables.
func planUnbindings(deletions []plan.Write) (updates []plan.Write, _ error) {
	for _, o := range deletions {
		if d := manifest.FindDependency(o.GetBase()); d == nil || !d.Spec.HasVariables() {
			continue
		}

		doc, err := order.BuildUnbound(o.GetBase())
		if err != nil {
			return nil, err
		}
		updates = append(updates, plan.Write{Key: o.Key, Action: plan.Update, Base: o.Base, Object: doc})
	}
	return updates, nil
}

func isAmong(objects []plan.Write) func(object.Key) bool {
	return func(k object.Key) bool {
		return slices.ContainsFunc(objects, func(o plan.Write) bool { return o.Key == k })
	}
}

// listServingPods returns the ready new pods of the release's held Deployments.
func (r *holds) listServingPods(ctx context.Context) (serving []object.Key) {
	for _, k := range r.list() {
		pods, _ := canary.ReadPods(ctx, r.client, k) // unreadable pods must not prevent their removal
		for _, pod := range pods {
			if podstate.IsReady(pod) {
				serving = append(serving, api.Pod.Key(pod.Namespace, pod.Name))
			}
		}
	}
	return serving
}

// maxCanaryDrain is how long the objects of a failed canary wait for its pods to end.
const maxCanaryDrain = 2 * time.Minute

// canaryDrainStep passes when the pods of a removed canary have ended.
type canaryDrainStep struct {
	*session
	// pods are not known to have ended.
	pods     []object.Key
	reported object.Key
}

func (s *canaryDrainStep) advance(ctx context.Context) (status, error) {
	s.pods = slices.DeleteFunc(s.pods, func(k object.Key) bool { return s.hasPodEnded(ctx, k) })
	if len(s.pods) == 0 {
		return passed, nil
	}

	reported := s.reported
	s.reported = s.pods[0]
	return s.awaitOldPod(s.reported, reported), nil
}

// hasPodEnded returns false for a pod that cannot be read.
func (r *canaryDrainStep) hasPodEnded(ctx context.Context, k object.Key) bool {
	live, err := request.Get(ctx, r.client, k)
	if err != nil || live.IsZero() {
		return err == nil
	}

	pod, err := api.Decode[corev1.Pod](live)
	return err == nil && (podstate.Ended(pod) || !r.awaitsDeletedPod(pod))
}

// deleteCanaryObjects deletes what was created for a canary whose end is recorded already.
func (r *canaryStep) deleteCanaryObjects(ctx context.Context, created []object.Key) (kept []object.Key, _ error) {
	current, err := r.journal.Read(ctx)
	if err != nil {
		return nil, err
	}
	deletions, kept, err := r.planCleanup(ctx, current, created)
	if err != nil {
		return nil, err
	}

	spec := current.CopySpec()
	record.ForgetObjects(&spec, isAmong(deletions))
	_, err = r.journal.Amend(ctx, current, spec, deletions)
	return kept, err
}

// planCleanup plans the deletion of a failed canary's objects. If one may hold data all
// are kept, since it may need the others.
func (r *canaryStep) planCleanup(ctx context.Context, current *record.Release, created []object.Key) (deletions []plan.Write, kept []object.Key, err error) {
	keeps := false
	for _, k := range slices.Backward(created) {
		live, err := request.Get(ctx, r.client, k)
		if err != nil {
			return nil, nil, err
		}
		if live.IsZero() || slices.Contains(kept, k) || !current.Holds(live) || !r.plan.Target.TrustsRecord(k, r.plan.Namespace) && !record.IsMarkedBy(live, current.Name()) {
			continue
		}
		d := manifest.FindDependency(live)
		hasInstance := manifest.HasKind(k, api.ServiceInstanceKind) || (d != nil && d.Spec.Target.Class != "")
		keeps = keeps || protect.DescribeDataLoss(k) != "" || protect.FindKeepMarker(live) != "" || hasInstance
		deletions, kept = append(deletions, plan.Write{Key: k, Action: plan.Delete, Base: plan.NewBase(live)}), append(kept, k)
	}
	if keeps {
		return nil, kept, nil
	}
	return deletions, nil, nil
}
