package run

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// No Deployment stays held unless an apply checks its new pods. A Run ends the holds that it
// will not check, and the sweeper ends those of a Run that has died.

// abandonTimeout bounds the removal of canaries by a Run that is stopping.
const abandonTimeout = 20 * time.Second

// holds is what a Run knows of its held Deployments.
type holds struct {
	*session
	// trials are those of all stages so far.
	trials []*trial
	// After the Run has stopped, areEnded says that it has removed the new pods, and areGone
	// that it has found none to remove.
	areEnded, areGone bool
}

// list returns the Deployments that are held, as the plan has found them or the Run has left them.
func (r *holds) list() (held []object.Key) {
	for _, o := range r.plan.Objects {
		if manifest.HasKind(o.Key, api.Deployment) && canary.ReadState(r.findWrite(o.Key).GetBase()) != nil {
			held = append(held, o.Key)
		}
	}
	return held
}

// endInherited ends the holds of an earlier apply that would go unchecked during the first steps.
func (r *holds) endInherited(ctx context.Context) error {
	first := slices.IndexFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.Phase != plan.PhasePrepare && s.Kind != plan.StepWiden && s.Kind != plan.StepPause || s.Kind == plan.StepWrite
	})
	if len(r.list()) == 0 || r.plan.Steps[first].Kind == plan.StepCommit {
		return nil
	}

	current, err := r.journal.Read(ctx)
	if err != nil {
		return err
	}
	// The steps before a canary of the same documents have passed already.
	isRepeated := r.isResumable() || current.Spec.Canary != nil && current.Spec.Canary.Digest == r.plan.Digest
	canaries := r.plan.FindStep(plan.StepCanary, plan.PhaseCanary).Canaries
	prepared := r.plan.FindStep(plan.StepWrite, plan.PhasePrepare).Writes

	for _, o := range r.plan.Objects {
		held := canary.ReadState(o.GetBase())
		if held == nil || slices.ContainsFunc(prepared, func(w plan.Write) bool { return w.Key == o.Key }) {
			continue
		}

		isTested := slices.ContainsFunc(canaries, func(c plan.Canary) bool { return c.Key == o.Key })
		if isTested && (r.plan.Steps[first].Kind == plan.StepCanary || isRepeated && held.ID == canary.Identify(o.Object)) {
			continue
		}

		restored, err := r.end(ctx, o)
		if err != nil {
			return err
		}
		if !restored.IsZero() {
			r.journal.NoteWrite(restored)
		}
	}
	return nil
}

// endUnwritten ends the holds of Deployments that outlast their place in the release.
func (r *holds) endUnwritten(ctx context.Context) error {
	for _, o := range r.plan.Objects {
		if canary.ReadState(o.GetBase()) == nil || o.Action.IsWrite() && !slices.Contains(r.plan.ListDeferred(), o.Key) {
			continue
		}
		if _, err := r.end(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// abandon ends the holds of a Run that stops at a step, unless it will be back.
func (r *holds) abandon(ctx context.Context, h halt) {
	if r.isResumable() && h.verdict != api.VerdictFailed {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()

	running, isCanary := h.action.(*canaryStep)
	if isCanary && running.isHeld {
		running.serving = r.listServingPods(ctx)
	}

	var hasEnded, hasFailed bool
	for _, o := range r.plan.Objects {
		restored, err := r.end(ctx, o)
		hasEnded = hasEnded || !restored.IsZero()
		hasFailed = hasFailed || err != nil // the Run's error then says that it is held
	}
	r.areEnded = hasEnded && !hasFailed
	r.areGone = !hasEnded && !hasFailed

	if isCanary && r.areEnded {
		running.cleanUp(ctx)
	}
}

// end restores a Deployment that is held as the plan has found it or the Run has left
// it. Otherwise it returns the zero Object.
func (r *holds) end(ctx context.Context, o plan.ObjectPlan) (_ object.Object, err error) {
	inherited := canary.ReadState(o.GetBase())
	i := slices.IndexFunc(r.trials, func(t *trial) bool { return t.Key == o.Key })
	if inherited == nil && i < 0 {
		return object.Object{}, nil
	}

	for range plan.Attempts {
		var live object.Object
		if live, err = request.Get(ctx, r.client, o.Key); err != nil {
			break
		}
		held := canary.ReadState(live)
		isOwn := held != nil && reflect.DeepEqual(held, inherited) || i >= 0 && r.trials[i].owns(held)
		if !isOwn {
			return object.Object{}, nil
		}

		if live, err = canary.End(ctx, r.client, live); err == nil {
			return live, nil
		}
		if errors.Is(err, canary.ErrNoOldPods) && i < 0 { // only the plan's own write can end it
			return object.Object{}, nil
		}
		if !request.IsWriteConflict(err) {
			break
		}
	}
	return object.Object{}, fmt.Errorf("remove the canary of %s: %w", o.Key, err)
}

// owns reports whether a stored state is the trial's. A write whose response was lost has left t.state.
// A state that is marked as lost belongs to any trial that reads it.
func (t *trial) owns(held *canary.State) bool {
	return held != nil && (held.Lost || reflect.DeepEqual(held, canary.ReadState(t.live)) || reflect.DeepEqual(*held, t.state))
}
