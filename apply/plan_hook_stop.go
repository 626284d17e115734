package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/podstate"
)

// RunningHook is a hook's Job or Pod that an earlier apply has left running.
type RunningHook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// UID distinguishes it from later runs.
	UID string `json:"uid"`
	// MustStop makes the apply fail, instead of warning, if the hook's pods do not end in time.
	MustStop bool `json:"mustStop,omitempty"`
	// KeptUID identifies a live Job of that name which is not deleted, because it has ended
	// or is a later run.
	KeptUID string `json:"keptUID,omitempty"`
}

// planHookStops sets plan.StoppedHooks to the running hooks that the plan does not resume.
func (p *planner) planHookStops(ctx context.Context, plan *Plan) error {
	o := p.options
	isRollback := o.Rollback > 0 && !o.completes && o.repairs == 0
	isDeletion := o.Forget && !o.Orphan
	isApply := o.Rollback == 0 && o.repairs == 0 && !o.Forget
	followsUnfinishedApply := isApply && (p.release.Spec.PendingHooks != "" || p.release.IsIncomplete())
	mayHaveAbandonedHooks := isRollback || isDeletion || followsUnfinishedApply

	due := plan.listHooksWithPods()
	known := slices.Clone(due)
	if mayHaveAbandonedHooks {
		known = append(known, p.listRecordedHooks()...)
	}

	known, err := p.addRunningDeleteHooks(ctx, known)
	if err != nil {
		return err
	}

	slices.SortFunc(known, compareKeys)
	known = slices.Compact(known)
	if err := p.planLiveHookStops(ctx, plan, known); err != nil {
		return err
	}

	// A deletion that stops at a pre-delete hook leaves no trace in the record.
	mayFollowDeletion := !o.Forget && !p.repeatsRevision() && p.hasRecordedDeleteHooks()
	if mayHaveAbandonedHooks || mayFollowDeletion || len(known) > 0 {
		if err := p.planHookPodWaits(ctx, plan, known); err != nil {
			return err
		}
	}

	for i := range plan.StoppedHooks {
		plan.StoppedHooks[i].MustStop = isApply || len(due) > 0
	}
	return nil
}

// addRunningDeleteHooks adds the hooks of an unfinished deletion to known. A plan that
// repeats the current revision only warns of them.
func (p *planner) addRunningDeleteHooks(ctx context.Context, known []object.Key) ([]object.Key, error) {
	deleteHooks, err := p.listRunningDeleteHooks(ctx)
	if err != nil {
		return nil, err
	}

	for _, k := range deleteHooks {
		if !p.repeatsRevision() {
			known = append(known, k)
		} else if !slices.Contains(known, k) {
			p.warnOnce("hook " + k.String() + " of an unfinished deletion is still running; delete it with kubectl to stop it")
		}
	}
	return known, nil
}

// listHooksWithPods returns the Jobs and Pods that the plan runs as hooks.
func (p *Plan) listHooksWithPods() (keys []object.Key) {
	for _, s := range p.Stages {
		for _, h := range s.Hooks {
			if isJobOrPod(h.Key) {
				keys = append(keys, h.Key)
			}
		}
	}
	return keys
}

// planLiveHookStops stops those of the hooks whose objects exist and have not ended.
func (p *planner) planLiveHookStops(ctx context.Context, plan *Plan, hooks []object.Key) error {
	for _, k := range hooks {
		live, err := p.live.get(ctx, k)
		isOrphaned := slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == k && it.Action == Orphan })
		continuesAsOrdinary := slices.ContainsFunc(p.items, func(it *item) bool {
			return it.Key == k && !it.doc.IsZero() && it.Action != Replace
		})

		switch {
		case apierrors.IsForbidden(err):
			p.warnOfUnreadableHook(k)
		case err != nil:
			return err
		case continuesAsOrdinary, !plan.mayStop(live), hook.HasEnded(live), p.resumesHook(plan, live):
		case isOrphaned:
			p.warnOnce("hook " + k.String() + " is orphaned and keeps running; delete it with kubectl to stop it")
		default:
			plan.StoppedHooks = append(plan.StoppedHooks, RunningHook{Key: k, UID: live.Meta().UID})
		}
	}
	return nil
}

// listRunningDeleteHooks returns the hooks that an unfinished deletion has left running.
func (p *planner) listRunningDeleteHooks(ctx context.Context) (keys []object.Key, _ error) {
	if p.options.Forget {
		return nil, nil // its hooks are among the recorded ones
	}

	documents := maps.Values(p.release.Previous)
	if p.release.Spec.PendingHooks == string(PhasePostDelete) {
		_, deleted, err := p.readHookRevision(ctx, p.release.Spec.Digest)
		if err != nil {
			p.warnOnce("it is unknown whether a post-delete hook is still running: " + err.Error())
			return nil, nil
		}
		documents = documentsOf(deleted)
	}

	for doc := range documents {
		if !isJobOrPod(doc.Key()) || !isDeleteHook(doc) {
			continue
		}

		live, err := p.live.get(ctx, doc.Key())
		switch {
		case apierrors.IsForbidden(err):
			p.warnOfUnreadableHook(doc.Key())
		case err != nil:
			return nil, err
		case hook.BelongsTo(live, p.options.Namespace, p.options.Release) && !hook.HasEnded(live):
			keys = append(keys, doc.Key())
		}
	}

	slices.SortFunc(keys, compareKeys)
	return keys, nil
}

// mayStop reports whether a live object is a hook of the release, or is replaced by one.
func (p *Plan) mayStop(live object.Object) bool {
	if hook.BelongsTo(live, p.Namespace, p.Release) {
		return true
	}

	return !live.IsZero() && slices.ContainsFunc(p.Stages, func(s Stage) bool {
		return slices.ContainsFunc(s.Hooks, func(h Hook) bool { return h.Key == live.Key() && h.Replaces == live.Meta().UID })
	})
}

// planHookPodWaits makes the plan wait for the pods of deleted hooks. They can outlive the
// release's record, so it searches the namespaces of the release and of the known hooks.
func (p *planner) planHookPodWaits(ctx context.Context, plan *Plan, known []object.Key) error {
	namespaces := []string{p.options.Namespace}
	for _, k := range known {
		if !slices.Contains(namespaces, k.Namespace) {
			namespaces = append(namespaces, k.Namespace)
		}
	}

	for _, namespace := range namespaces {
		pods, err := p.client.List(ctx, api.Pod, api.ListOptions{Namespace: namespace})
		hasHooks := slices.ContainsFunc(known, func(k object.Key) bool { return k.Namespace == namespace })
		switch {
		case apierrors.IsForbidden(err) && hasHooks:
			p.warnOnce("you may not list the pods of namespace " + namespace + ", so it is unknown whether a deleted hook is still running")
			continue
		case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
			continue
		case err != nil:
			return fmt.Errorf("read the pods of hooks: %w", err)
		}

		for _, pod := range pods.Items {
			if err := p.planHookPodWait(ctx, plan, pod, known); err != nil {
				return err
			}
		}
	}
	return nil
}

// planHookPodWait makes the plan wait for a pod, if a hook has left it running.
func (p *planner) planHookPodWait(ctx context.Context, plan *Plan, pod object.Object, known []object.Key) error {
	h := RunningHook{Key: pod.Key(), UID: pod.Meta().UID}
	if isJobPod(pod) {
		h = RunningHook{Key: api.Job.Key(pod.Namespace(), pod.Controller().Name), UID: pod.Controller().UID}
	}

	// Earlier versions of Writ did not annotate the pods of a Job.
	isOfRelease := hasHookRunOf(pod, p.options.Namespace, p.options.Release) || isJobPod(pod) && slices.Contains(known, h.Key)
	isPlanned := slices.ContainsFunc(plan.StoppedHooks, func(other RunningHook) bool { return other.UID == h.UID })
	if !isOfRelease || isPlanned {
		return nil
	}
	if decoded, err := api.Decode[corev1.Pod](pod); err != nil || podstate.Ended(decoded) {
		return err
	}

	hasLostJob := pod.Controller() == nil && pod.Meta().Labels[batchv1.JobNameLabel] != ""
	isAbandoned := pod.Meta().DeletionTimestamp != "" || hasLostJob
	if isJobPod(pod) {
		job, err := p.live.get(ctx, h.Key)
		if apierrors.IsForbidden(err) {
			p.warnOfUnreadableHook(h.Key)
			return nil
		}
		if err != nil {
			return err
		}

		if !job.IsZero() {
			h.KeptUID = job.Meta().UID
		}
		isAbandoned = h.KeptUID != h.UID || isAbandoned && hook.HasEnded(job)
	}

	if isAbandoned {
		plan.StoppedHooks = append(plan.StoppedHooks, h)
	}
	return nil
}

func (p *planner) warnOfUnreadableHook(k object.Key) {
	p.warnOnce("you may not read hook " + k.String() + ", so it is unknown whether it is still running")
}

func isJobPod(o object.Object) bool {
	owner := o.Controller()
	return api.Pod.Is(o) && owner != nil && owner.Kind == api.Job.Kind
}

// listRecordedHooks returns the Jobs and Pods that are hooks of the current revision or of
// an incomplete apply.
func (p *planner) listRecordedHooks() (keys []object.Key) {
	for _, result := range p.release.Spec.Journal.Results {
		if result.Phase != "" {
			keys = append(keys, result.Key)
		}
	}
	for k, doc := range p.release.Previous {
		if spec, _ := hook.Parse(doc); spec.Runs() {
			keys = append(keys, k)
		}
	}

	return slices.DeleteFunc(keys, func(k object.Key) bool { return !isJobOrPod(k) })
}

// resumesHook reports whether the plan waits for a live hook instead of starting it again.
func (p *planner) resumesHook(plan *Plan, live object.Object) bool {
	revision := p.release.Spec.Revision
	if !p.repeatsRevision() {
		revision++
	}

	return slices.ContainsFunc(plan.Stages, func(s Stage) bool {
		isSameRun := plan.identifyHookRun(revision, s.Phase).HasCreated(live)
		return isSameRun && slices.ContainsFunc(s.Hooks, func(h Hook) bool { return h.Key == live.Key() })
	})
}
