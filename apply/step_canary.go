package apply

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
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// Like a wave, each write of a canary adds no revision and marks the release as
// incomplete, so the next plan resumes it. Package canary has the mechanism.

const (
	// ReasonCanary is the status reason in a Deployment's [Progress] during its canary.
	ReasonCanary = "Canary"
	// A longer time between two observations counts as waiting. A controller plans in between.
	maxObservationGap, maxPollGap = 15 * time.Second, 30 * time.Second
	// maxAbsence is how long a controller may be away before the step starts over.
	maxAbsence = time.Minute
)

// MetricsClient reads the metrics, alerts and logs that a canary is evaluated with.
// [*github.com/writ-dev/writ/cluster/client.Client] implements it.
type MetricsClient = canary.Metrics

// CanaryOptions configure [PhaseCanary].
type CanaryOptions struct {
	// Metrics is the source of metrics. Nil means the Run's client.
	Metrics MetricsClient
	// ObservedAt is when a Run with [RunOptions.Poll] last left the canary running.
	// Unless that was within the last minute, the current step restarts.
	ObservedAt time.Time
}

// trial is one Deployment of a running PhaseCanary.
type trial struct {
	Canary
	doc, live object.Object
	state     canary.State
	result    canary.Result
	// observedAt is the time of the last evaluation, and interrupted is set by an error since.
	observedAt  time.Time
	interrupted bool
}

// canaryStep takes a stage's Deployments through their steps. All pass, or all are restored.
type canaryStep struct {
	*Run
	stage  Stage
	trials []*trial
	// subject is the trial that has failed, or else one that has not passed.
	subject *trial
	isHeld  bool
	// isTakenOver says that the record may belong to another apply by now.
	isTakenOver bool
	// serving are the new pods that were ready just before the holds were ended.
	serving []object.Key
	// kept is CanaryError.Kept. If stopping is not zero, they are kept for that pod.
	kept     []object.Key
	stopping object.Key
	// evaluatedAt is when all trials were last evaluated.
	evaluatedAt time.Time
}

func (s *canaryStep) advance(ctx context.Context) (_ status, err error) {
	if !s.isHeld {
		s.subject = nil
		if err := s.commitExtensions(ctx, s.stage); err != nil {
			return status{}, err
		}
		if s.trials, err = s.startTrials(ctx, s.stage); err != nil {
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
		s.ignoreScaling()
		return passed, nil
	case err == nil && s.subject.result.Failure != "":
		return s.abort(ctx)
	case err == nil:
		s.evaluatedAt = time.Now()
		return retryAfter(pause, context.DeadlineExceeded), nil
	case isPatient && errors.As(err, new(*StaleError)): // the next evaluation sees the other write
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
	s.serving = s.listServingCanaryPods(lasting)

	err := s.removeCanary(lasting, ctx, maxCanaryDrain)
	if err != nil {
		return status{}, fmt.Errorf("%s, but the new pods could not be removed: %w", s.subject.result.Failure, err)
	}

	s.isHeld = false
	return fail(ErrFailed), nil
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

func (s *canaryStep) buildError(o outcome) error {
	t := s.subject
	switch {
	case t == nil: // it did not start
		return o.cause
	case errors.Is(o.cause, errTakenOver):
		hint := "see " + s.Plan.formatCommand("history")
		return diag.List{{Code: "STALE", Pos: t.Pos, Object: t.Key.String(), Message: o.cause.Error(), Hint: hint}}
	case s.isHeld:
		return &CanaryError{Key: t.Key, Pos: t.Pos, Err: o.cause, State: t.state.Message, Partial: o.partial, rollback: s.Plan.formatCommand("rollback")}
	}
	return &CanaryError{
		Key: t.Key, Pos: t.Pos, Err: o.cause, Failure: t.result.Failure, Removed: true, Kept: s.kept, Partial: o.partial,
		stopping: s.stopping, cause: t.result.Cause, onKubernetes: !s.Plan.Target.ServesWritKinds(), rollback: s.Plan.formatCommand("rollback"),
	}
}

// startTrials commits the stage's new objects, and holds its Deployments at their first step.
// One that is held for the same template continues at its step.
func (r *Run) startTrials(ctx context.Context, s Stage) (trials []*trial, err error) {
	changes := slices.DeleteFunc(slices.Clone(r.canaryObjects), func(o ObjectPlan) bool { return !slices.Contains(s.Created, o.Key) })
	for _, c := range s.Canaries {
		planned := r.findPending(c.Key)
		if planned == nil || planned.Action != Update || annotation.ValidateCanary(c.Canary) != nil {
			return nil, rejectPlan(c.Key.String(), "", "the plan has an invalid canary")
		}
		t := &trial{Canary: c, doc: planned.Object, observedAt: r.options.Canary.ObservedAt}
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
	if len(trials) == 0 {
		return nil, rejectPlan("", "", "the plan has an empty canary")
	}

	r.holds.trials = append(r.holds.trials, trials...)
	return trials, r.commitTrials(ctx, trials, changes)
}

func (r *Run) findFirstState(ctx context.Context, t *trial) (canary.State, error) {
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
func (r *Run) resumeState(ctx context.Context, t *trial, held *canary.State) (canary.State, error) {
	now := time.Now().UTC()
	if held.Lost {
		current, err := r.journal.read(ctx)
		if err != nil {
			return canary.State{}, err
		}
		if last := current.Spec.Canary; r.options.Poll && last != nil && last.Digest == r.Plan.Digest {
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
	case time.Since(r.options.Canary.ObservedAt) < maxAbsence:
		return *held, nil
	}
	return held.Restart(held.Step, now), nil
}

func (t *trial) planHold() (ObjectPlan, error) {
	t.state.Message = cmp.Or(t.state.Message, fmt.Sprintf("canary step %d of %d: starting", t.state.Step+1, len(t.ListSteps())))
	doc, err := canary.Hold(t.live, t.doc, &t.state, t.ListSteps()[t.state.Step])
	return planUpdate(t.live, doc), err
}

const pathReplicas = ".spec.replicas"

func planUpdate(live, doc object.Object) ObjectPlan {
	return ObjectPlan{Key: live.Key(), Action: Update, Base: newBase(live), Object: doc, Ignored: []string{pathReplicas}}
}

// commitTrials commits changes of a running canary, and records what they create.
func (r *Run) commitTrials(ctx context.Context, trials []*trial, changes []ObjectPlan) error {
	if len(changes) == 0 {
		return nil
	}
	current, err := r.journal.read(ctx)
	if err != nil {
		return err
	}
	created := slices.DeleteFunc(slices.Clone(changes), func(o ObjectPlan) bool { return o.Action != Create })
	running := api.ReleaseCanary{Digest: r.Plan.Digest, PendingHooks: current.Spec.PendingHooks}
	if last := current.Spec.Canary; last != nil && last.Failure == "" {
		running.Created, running.PendingHooks = slices.Clone(last.Created), last.PendingHooks
	} else if current.IsIncomplete() {
		running.PendingHooks = string(PhasePre)
	}
	for _, o := range created {
		if _, isRestored := current.UIDs[o.Key]; !isRestored { // else the old pods need it too
			running.Created = append(running.Created, o.Key)
		}
	}
	spec := r.journal.buildAhead(current, string(PhaseCanary), created)
	spec.Canary = &running
	result, err := r.journal.amend(ctx, current, spec, changes)
	if err != nil {
		return err
	}
	for _, o := range result.Objects {
		if planned := r.findPending(o.Key()); planned == nil {
			r.committed = append(r.committed, o)
		} else {
			planned.Base = newBase(o)
		}
		for _, t := range trials {
			if t.Key == o.Key() {
				t.live = o
			}
		}
	}
	return nil
}

func (r *Run) newObserver(c Canary) canary.Observer {
	o := canary.Observer{
		Client: r.client, Metrics: r.options.Canary.Metrics, Kubernetes: !r.Plan.Target.ServesWritKinds(),
		Prometheus: c.Prometheus, Checks: c.Checks, Alerts: c.Alerts, Rules: c.Rules, Scraped: c.Scraped,
	}
	if o.Metrics == nil {
		o.Metrics, _ = r.client.(MetricsClient)
	}
	o.Metrics = canary.WithAccess(o.Metrics, r.Plan.Namespace, c.PrometheusAccess)
	return o
}

var errTakenOver = errors.New("its canary was ended or taken over by another apply, or removed as abandoned or with the Deployment, so the remaining stages did not run")

// advanceTrials evaluates each trial once. It returns one that has failed, or else one
// that has not passed, or else nil.
func (r *Run) advanceTrials(ctx context.Context, trials []*trial) (pending *trial, err error) {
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

func (r *Run) advanceTrial(ctx context.Context, t *trial) error {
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
	if gap := now.Sub(t.observedAt); t.interrupted || gap > maxPollGap || gap > maxObservationGap && !r.options.Poll {
		t.state = t.state.Interrupt(t.observedAt.UTC())
	}
	t.state, t.result = canary.Evaluate(t.Canary.Canary, t.state, seen, now)
	t.observedAt, t.interrupted = now, false
	if t.result.Failure == "" && !reflect.DeepEqual(*held, t.state) {
		if err := r.saveState(ctx, t); err != nil {
			return err
		}
	}
	status := converge.Status{State: converge.Moving, Reason: ReasonCanary, Message: t.state.Message}
	if t.result.Passed {
		status.State, status.Message = converge.Done, "canary passed"
	} else if t.result.Failure != "" {
		status.State, status.Message = converge.Failed, "canary: "+t.result.Failure
	}
	r.options.Progress(Progress{Key: t.Key, Status: status})
	return nil
}

// saveState treats a write whose outcome is unknown as an outage, because the next
// evaluation continues from either outcome.
func (r *Run) saveState(ctx context.Context, t *trial) error {
	hold, err := t.planHold()
	if err != nil {
		return err
	}
	err = r.commitTrials(ctx, []*trial{t}, []ObjectPlan{hold})
	if slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == codeUnknown }) {
		return apierrors.NewServiceUnavailable("the connection was lost during a write of the canary's state")
	}
	return err
}

// ignoreScaling keeps what autoscalers did during a canary from making the plan stale.
func (r *Run) ignoreScaling() {
	for _, o := range r.listPending() {
		if o.Key.Group == api.Deployment.Group && (o.Object.IsZero() || workload.ReadNumber(o.Object, "spec", "replicas", -1) < 0) {
			o.Ignored = append(slices.Clone(o.Ignored), pathReplicas)
		}
	}
}
