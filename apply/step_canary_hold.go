package apply

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// No Deployment stays held unless an apply checks its new pods. A Run ends the holds that it
// will not check, and the sweeper ends those of a Run that has died.

// abandonTimeout bounds the removal of canaries by a Run that is stopping.
const abandonTimeout = 20 * time.Second

// NewCanarySweeper returns a controller that removes the new pods of each canary that no
// apply has evaluated for 40 seconds. It writes only Deployments and Events.
func NewCanarySweeper(env controller.Env) (*controller.Controller, error) {
	return canary.NewSweeper(env)
}

// holds is what a Run knows of its held Deployments.
type holds struct {
	// trials are those of all stages so far.
	trials []*trial
	// After the Run has stopped, areEnded says that it has removed the new pods, and areGone
	// that it has found none to remove.
	areEnded, areGone bool
}

// readHold returns the state of a Deployment whose base is held, or nil.
func (o ObjectPlan) readHold() *canary.State {
	if o.Base == nil {
		return nil
	}
	return canary.ReadState(o.Base.Object)
}

// endInheritedHolds ends the holds of an earlier apply that would go unchecked during its first stages.
func (r *Run) endInheritedHolds(ctx context.Context, current *record.Release) error {
	stages := r.Plan.Stages
	if len(stages) == 0 || stages[0].Phase == PhaseApply {
		return nil
	}

	// The stages before a canary of the same documents have passed already.
	isRepeated := r.options.Poll || current.Spec.Canary != nil && current.Spec.Canary.Digest == r.Plan.Digest
	first := slices.IndexFunc(stages, func(s Stage) bool { return s.Phase == PhaseCanary })
	for _, o := range r.Plan.Objects {
		held := o.readHold()
		if held == nil || r.Plan.isPrepared(o.Key) {
			continue
		}
		isTested := first >= 0 && slices.ContainsFunc(stages[first].Canaries, func(c Canary) bool { return c.Key == o.Key })
		if isTested && (first == 0 || isRepeated && held.ID == canary.Identify(o.Object)) {
			continue
		}

		restored, err := r.endHold(ctx, o)
		if err != nil {
			return err
		}
		if !restored.IsZero() {
			r.rebaseObject(restored)
		}
	}
	return nil
}

// endUnwrittenHolds ends the holds of Deployments that outlast their place in the release.
func (r *Run) endUnwrittenHolds(ctx context.Context) error {
	for _, o := range r.Plan.Objects {
		if o.readHold() == nil || o.Action.isWrite() && !o.Deferred {
			continue
		}
		if _, err := r.endHold(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// abandonCanaries ends the holds of a Run that stops at a step, unless it will be back.
func (r *Run) abandonCanaries(ctx context.Context, s step, last status) {
	isVerified := r.journal.known != nil
	if !isVerified || r.options.Poll && last.verdict != api.VerdictFailed {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()

	running, isCanary := s.action.(*canaryStep)
	if isCanary && running.isHeld {
		running.serving = r.listServingCanaryPods(ctx)
	}

	var hasEnded, hasFailed bool
	for _, o := range r.Plan.Objects {
		restored, err := r.endHold(ctx, o)
		hasEnded = hasEnded || !restored.IsZero()
		hasFailed = hasFailed || err != nil // the Run's error then says that it is held
	}
	r.holds.areEnded = hasEnded && !hasFailed
	r.holds.areGone = !hasEnded && !hasFailed

	if isCanary && r.holds.areEnded {
		running.cleanUp(ctx)
	}
}

// endHold restores a Deployment that is held as the plan has found it or the Run has left
// it. Otherwise it returns the zero Object.
func (r *Run) endHold(ctx context.Context, o ObjectPlan) (_ object.Object, err error) {
	inherited := o.readHold()
	i := slices.IndexFunc(r.holds.trials, func(t *trial) bool { return t.Key == o.Key })
	if inherited == nil && i < 0 {
		return object.Object{}, nil
	}

	for range attempts {
		var live object.Object
		if live, err = request.Get(ctx, r.client, o.Key); err != nil {
			break
		}
		held := canary.ReadState(live)
		isOwn := held != nil && reflect.DeepEqual(held, inherited) || i >= 0 && r.holds.trials[i].owns(held)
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

// writeHeartbeats writes those that are due. They make no other plan stale.
func (r *Run) writeHeartbeats(ctx context.Context, trials []*trial) error {
	for _, t := range trials {
		if !canary.IsHeartbeatDue(t.live) {
			continue
		}
		live, err := request.Get(ctx, r.client, t.Key)
		if err != nil {
			return err
		}
		if !t.owns(canary.ReadState(live)) {
			continue // its evaluation says why
		}

		if t.live, err = canary.WriteHeartbeat(ctx, r.client, live); err != nil && !request.IsWriteConflict(err) {
			return err
		}
	}
	return nil
}
