package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Like a wave, each write of a canary adds no revision and marks the release as
// incomplete, so the next plan resumes it. Package canary has the mechanism.

const (
	// ReasonCanary is the status reason in a Deployment's [Progress] during its canary.
	ReasonCanary = "Canary"
	// A longer time between two observations counts as waiting. A controller plans in between.
	maxObservationGap, maxPollGap = 15 * time.Second, 30 * time.Second
)

// trial is one Deployment of a running PhaseCanary.
type trial struct {
	plan.Canary
	doc, live object.Object
	state     canary.State
	result    canary.Result
	// observedAt is the time of the last evaluation, and interrupted is set by an error since.
	observedAt  time.Time
	interrupted bool
}

// canaryStep takes a stage's Deployments through their steps. All pass, or all are restored.
type canaryStep struct {
	*session
	step   plan.Step
	trials []*trial
	// subject is the trial that has failed, or else one that has not passed.
	subject *trial
	isHeld  bool
	// isTakenOver says that the record may belong to another apply by now.
	isTakenOver bool
	// serving are the new pods that were ready just before the holds were ended.
	serving []object.Key
	// kept were created for a failed canary and are not deleted. If stopping is not zero, they are kept for that pod.
	kept     []object.Key
	stopping object.Key
	// evaluatedAt is when all trials were last evaluated.
	evaluatedAt time.Time
}

func (s *canaryStep) advance(ctx context.Context) (_ status, err error) {
	if !s.isHeld {
		s.subject = nil
		if s.trials, err = s.startTrials(ctx); err != nil {
			return status{}, err
		}
		s.isHeld = true
		s.evaluatedAt = time.Now()
	}

	pause, patience := s.chooseIntervals()
	s.subject, err = s.advanceTrials(ctx, s.trials)
	s.isTakenOver = errors.Is(err, errTakenOver)
	isPatient := ctx.Err() == nil && time.Since(s.evaluatedAt) < patience

	switch {
	case err == nil && s.subject == nil:
		s.journal.IgnoreScaling()
		return passed, nil
	case err == nil && s.subject.result.Failure != "":
		return s.abort(ctx)
	case err == nil:
		s.evaluatedAt = time.Now()
		return waitFor(pause, s.subject.describe()), nil
	case isPatient && errors.As(err, new(*journal.StaleError)): // the next evaluation sees the other write
		return retryAfter(pause, err), nil
	case isPatient && (request.IsUnanswered(err) || apierrors.IsInternalError(err)): // a leader may be on its way
		s.reportOutage(err)
		return retryAfter(pause, err), nil
	}
	return status{}, cmp.Or(ctx.Err(), err)
}

// chooseIntervals returns the pause between evaluations, and how long these may fail.
func (s *canaryStep) chooseIntervals() (pause, patience time.Duration) {
	pause = 5 * time.Second
	for _, t := range s.trials {
		duration, timeout := t.ParseDurations()
		pause = min(pause, max(duration/30, hookPollInterval))
		patience = max(patience, timeout)
	}
	return pause, patience
}

func (s *canaryStep) reportOutage(err error) {
	for _, t := range s.trials {
		t.interrupted = true
	}
	message := "canary: the cluster cannot be read: " + err.Error()
	s.options.Progress(Progress{Key: s.subject.Key, Status: converge.Status{State: converge.Moving, Reason: ReasonCanary, Message: message}})
}

func (s *canaryStep) abort(ctx context.Context) (status, error) {
	lasting := context.WithoutCancel(ctx) // an interruption ends only the wait
	s.serving = s.holds.listServingPods(lasting)

	err := s.removeCanary(lasting, ctx, maxCanaryDrain)
	if err != nil {
		return status{}, fmt.Errorf("%s, but the new pods could not be removed: %w", s.subject.result.Failure, err)
	}

	s.isHeld = false
	return fail(nil, s.subject.describe()), nil
}

// cleanUp deletes what was created for a canary that was ended without a verdict. If that
// fails, the release stays incomplete, and the next apply finds the objects.
func (s *canaryStep) cleanUp(ctx context.Context) {
	s.isHeld = false
	if s.isTakenOver || len(s.trials) == 0 {
		return
	}

	s.subject = cmp.Or(s.subject, s.trials[0])
	_ = s.removeCanary(ctx, ctx, abandonTimeout/2)
}

// startTrials commits the step's new objects, and holds its Deployments at their first step.
// One that is held for the same template continues at its step.
func (r *canaryStep) startTrials(ctx context.Context) (trials []*trial, err error) {
	changes := slices.Clone(r.step.Writes)
	for _, c := range r.step.Canaries {
		planned := r.findWrite(c.Key)
		t := &trial{Canary: c, doc: planned.Object, observedAt: r.options.CanaryObservedAt}
		if t.live, err = r.client.Get(ctx, c.Key); err != nil {
			return nil, err
		}
		if t.state, err = r.findFirstState(ctx, t); err != nil {
			return nil, err
		}
		if held := canary.ReadState(t.live); held == nil || !reflect.DeepEqual(*held, t.state) {
			hold, err := t.planHold()
			if err != nil {
				return nil, err
			}
			hold.Base = planned.Base // so that a change since the plan is found
			changes = append(changes, hold)
		}
		trials = append(trials, t)
	}

	r.holds.trials = append(r.holds.trials, trials...)
	return trials, r.commitTrials(ctx, trials, changes)
}

func (r *canaryStep) findFirstState(ctx context.Context, t *trial) (canary.State, error) {
	if held := canary.ReadState(t.live); held != nil {
		return r.resumeState(ctx, t, held)
	}

	if err := r.newObserver(t.Canary).CheckMetrics(ctx); err != nil {
		return canary.State{}, diag.List{{
			Code: canaryplan.Code, Pos: t.Pos, Object: t.Key.String(), Message: "its canary did not start, because the metrics cannot be read: " + alerting.CleanText(err.Error()),
			Hint: "apply again when they can; --skip-canaries replaces the pods without a check",
		}}
	}
	sets, err := canary.ListSets(ctx, r.client, t.live)
	stable := canary.FindSet(sets, t.live)
	if err != nil || stable == nil {
		return canary.State{}, cmp.Or(err, fmt.Errorf("%s has no ReplicaSet to return to yet; apply again when it has", t.Key))
	}

	now := time.Now().UTC()
	return canary.State{ID: canary.Identify(t.doc), Stable: stable.Name, Since: now, Due: now}, nil
}

// resumeState returns the state with which a trial takes over a held Deployment.
func (r *canaryStep) resumeState(ctx context.Context, t *trial, held *canary.State) (canary.State, error) {
	now := time.Now().UTC()
	if held.Lost {
		current, err := r.journal.Read(ctx)
		if err != nil {
			return canary.State{}, err
		}
		if last := current.Spec.Canary; r.isResumable() && last != nil && last.Digest == r.plan.Digest {
			return *held, nil // its evaluation fails, since only a person may overrule an undo
		}

		sets, err := canary.ListSets(ctx, r.client, t.live)
		if err != nil {
			return canary.State{}, err
		}
		held = held.Recover(sets)
		held.ID = ""
	}

	switch id := canary.Identify(t.doc); {
	case held.ID != id || held.Step >= len(t.ListSteps()):
		held.ID = id
		held.Tested = ""
		return held.Restart(0, now), nil
	case time.Since(r.options.CanaryObservedAt) < canary.MaxAbsence:
		return *held, nil
	}
	return held.Restart(held.Step, now), nil
}

func (t *trial) planHold() (plan.Write, error) {
	t.state.Message = cmp.Or(t.state.Message, fmt.Sprintf("canary step %d of %d: starting", t.state.Step+1, len(t.ListSteps())))
	doc, err := canary.Hold(t.live, t.doc, &t.state, t.ListSteps()[t.state.Step])
	return planUpdate(t.live, doc), err
}

func planUpdate(live, doc object.Object) plan.Write {
	return plan.Write{Key: live.Key(), Action: plan.Update, Base: plan.NewBase(live), Object: doc, Ignored: []string{journal.PathReplicas}}
}

// commitTrials commits changes of a running canary, and records what they create.
func (r *canaryStep) commitTrials(ctx context.Context, trials []*trial, changes []plan.Write) error {
	if len(changes) == 0 {
		return nil
	}
	current, err := r.journal.Read(ctx)
	if err != nil {
		return err
	}
	created := slices.DeleteFunc(slices.Clone(changes), func(o plan.Write) bool { return o.Action != plan.Create })
	running := api.ReleaseCanary{Digest: r.plan.Digest, PendingHooks: current.Spec.PendingHooks}
	if last := current.Spec.Canary; last != nil && last.Failure == "" {
		running.Created, running.PendingHooks = slices.Clone(last.Created), last.PendingHooks
	} else if current.IsIncomplete() {
		running.PendingHooks = string(plan.PhasePre)
	}
	for _, o := range created {
		if _, isRestored := current.UIDs[o.Key]; !isRestored { // else the old pods need it too
			running.Created = append(running.Created, o.Key)
		}
	}
	spec := r.journal.BuildAhead(current, string(plan.PhaseCanary), created)
	spec.Canary = &running
	result, err := r.journal.Amend(ctx, current, spec, changes)
	if err != nil {
		return err
	}
	for _, o := range result.Objects {
		if slices.ContainsFunc(created, func(w plan.Write) bool { return w.Key == o.Key() }) {
			r.result.Objects = append(r.result.Objects, o)
		}
		for _, t := range trials {
			if t.Key == o.Key() {
				t.live = o
			}
		}
	}
	return nil
}

func (r *canaryStep) newObserver(c plan.Canary) canary.Observer {
	o := canary.Observer{
		Client: r.client, Metrics: r.options.Metrics, Kubernetes: !r.plan.Target.ServesWritKinds(),
		Prometheus: c.Prometheus, Checks: c.Checks, Alerts: c.Alerts, Rules: c.Rules, Scraped: c.Scraped,
	}
	if o.Metrics == nil {
		o.Metrics, _ = r.client.(canary.Metrics)
	}
	o.Metrics = canary.WithAccess(o.Metrics, r.plan.Namespace, c.PrometheusAccess)
	return o
}

var errTakenOver = errors.New("its canary was ended or taken over by another apply, or removed as abandoned or with the Deployment, so the remaining stages did not run")

// advanceTrials evaluates each trial once. It returns one that has failed, or else one
// that has not passed, or else nil.
func (r *canaryStep) advanceTrials(ctx context.Context, trials []*trial) (pending *trial, err error) {
	for _, t := range trials {
		if err := r.writeHeartbeats(ctx, trials); err != nil { // each evaluation may be slow
			return t, err
		}
		if err := r.advanceTrial(ctx, t); err != nil || t.result.Failure != "" {
			return t, err
		} else if !t.result.Passed {
			pending = cmp.Or(pending, t)
		}
	}
	return pending, nil
}

func (r *canaryStep) advanceTrial(ctx context.Context, t *trial) error {
	live, err := request.Get(ctx, r.client, t.Key)
	if err != nil {
		return err
	}
	held := canary.ReadState(live)
	if !t.owns(held) {
		return errTakenOver
	}
	t.live, t.state = live, *held
	seen, err := r.newObserver(t.Canary).Observe(ctx, live, t.state)
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	now := time.Now().UTC()
	if gap := now.Sub(t.observedAt); t.interrupted || gap > maxPollGap || gap > maxObservationGap && !r.isResumable() {
		t.state = t.state.Interrupt(t.observedAt.UTC())
	}
	t.state, t.result = canary.Evaluate(t.Canary.Canary, t.state, seen, now)
	t.observedAt, t.interrupted = now, false
	if t.result.Failure == "" && !reflect.DeepEqual(*held, t.state) {
		if err := r.saveState(ctx, t); err != nil {
			return err
		}
	}
	r.options.Progress(t.describe())
	return nil
}

func (t *trial) describe() Progress {
	status := converge.Status{State: converge.Moving, Reason: ReasonCanary, Message: t.state.Message}
	if t.result.Passed {
		status.State, status.Message = converge.Done, "canary passed"
	} else if t.result.Failure != "" {
		status.State, status.Message = converge.Failed, "canary: "+t.result.Failure
	}
	return Progress{Key: t.Key, Status: status}
}

// saveState treats a write whose outcome is unknown as an outage, because the next
// evaluation continues from either outcome.
func (r *canaryStep) saveState(ctx context.Context, t *trial) error {
	hold, err := t.planHold()
	if err != nil {
		return err
	}
	err = r.commitTrials(ctx, []*trial{t}, []plan.Write{hold})
	if errors.As(err, new(*journal.UnknownError)) {
		return apierrors.NewServiceUnavailable("the connection was lost during a write of the canary's state")
	}
	return err
}

// findWrite returns the planned update of a Deployment, with its present precondition.
func (r *session) findWrite(k object.Key) plan.Write {
	i := slices.IndexFunc(r.plan.Objects, func(o plan.ObjectPlan) bool { return o.Key == k })
	return r.journal.Rebase(plan.NewWrite(r.plan.Objects[i]))[0]
}

// writeHeartbeats writes those that are due. They make no other plan stale.
func (r *canaryStep) writeHeartbeats(ctx context.Context, trials []*trial) error {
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
