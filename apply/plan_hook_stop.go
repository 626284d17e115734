package apply

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// RunningHook is a hook's Job or Pod that an earlier apply has left running.
type RunningHook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// UID distinguishes it from later runs.
	UID string `json:"uid"`
	// MustStop makes the apply fail, instead of warning, if the hook's pods do not end in time.
	MustStop bool `json:"mustStop,omitempty"`
}

// planHookStops sets plan.StoppedHooks to the running hooks that the plan does not resume.
func (p *planner) planHookStops(ctx context.Context, plan *Plan) error {
	o := p.options
	isRollback := o.Rollback > 0 && !o.completes && o.repairs == 0
	isDeletion := o.Forget && !o.Orphan
	isApply := o.Rollback == 0 && o.repairs == 0 && !o.Forget
	followsUnfinishedApply := isApply && (p.release.Spec.PendingHooks != "" || p.release.IsIncomplete())
	if !isRollback && !isDeletion && !followsUnfinishedApply {
		return nil
	}

	for _, k := range p.listRecordedHooks() {
		live, err := p.live.get(ctx, k)
		isOrphaned := slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == k && it.Action == Orphan })
		isOrdinary := slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == k && !it.doc.IsZero() })

		switch {
		case apierrors.IsForbidden(err):
			p.warnOnce("you may not read hook " + k.String() + ", so it is unknown whether it is still running")
		case err != nil:
			return err
		case live.IsZero() && isApply:
			if err := p.planDeletedHookStop(ctx, plan, k); err != nil {
				return err
			}
		case isOrdinary, !isHookOf(live, o.Namespace, o.Release), hasHookEnded(live), p.resumesHook(plan, live):
		case isOrphaned:
			p.warnOnce("hook " + k.String() + " is orphaned and keeps running; delete it with kubectl to stop it")
		default:
			plan.StoppedHooks = append(plan.StoppedHooks, RunningHook{Key: k, UID: live.Meta().UID, MustStop: isApply})
		}
	}
	return nil
}

// planDeletedHookStop makes the plan wait for the pods that outlive a hook's Job.
func (p *planner) planDeletedHookStop(ctx context.Context, plan *Plan, job object.Key) error {
	pods, err := request.ListVisible(ctx, p.client, api.Pod, job.Namespace)
	if err != nil {
		return err
	}

	for _, pod := range pods {
		owner := pod.Controller()
		isOfJob := owner != nil && owner.Kind == job.Kind && owner.Name == job.Name
		if !isOfJob || pod.Meta().DeletionTimestamp == "" {
			continue
		}

		if h := (RunningHook{Key: job, UID: owner.UID, MustStop: true}); !slices.Contains(plan.StoppedHooks, h) {
			plan.StoppedHooks = append(plan.StoppedHooks, h)
		}
	}
	return nil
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

	keys = slices.DeleteFunc(keys, func(k object.Key) bool { return !hasKind(k, api.Job) && !hasKind(k, api.Pod) })
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}

func hasHookEnded(live object.Object) bool {
	state := evaluateHook(live).State
	return state == converge.Done || state == converge.Failed
}

// resumesHook reports whether the plan waits for a live hook instead of starting it again.
func (p *planner) resumesHook(plan *Plan, live object.Object) bool {
	revision := p.release.Spec.Revision
	if !p.repeatsRevision() {
		revision++
	}

	return slices.ContainsFunc(plan.Stages, func(s Stage) bool {
		isSameRun := live.Meta().Annotations[api.AnnotationHookRun] == plan.formatHookRun(revision, s.Phase)
		return isSameRun && slices.ContainsFunc(s.Hooks, func(h Hook) bool { return h.Key == live.Key() })
	})
}
