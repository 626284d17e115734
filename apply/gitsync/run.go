package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// hookTimeout is how long a pass waits for a hook Job. The next pass resumes it.
const hookTimeout = 5 * time.Second

// maxRollbackWait bounds how long a pass waits for a rollback to become ready.
const maxRollbackWait = 3 * time.Minute

// runStages runs the plan as far as it gets without waiting long. Kubernetes has no
// transactions, so the status says beforehand that the commit may be partly applied,
// in case this process dies. approved is from the gate's verdict.
func (a *attempt) runStages(ctx context.Context, approved []string) {
	earlier := a.source.Status.Rollout
	begun := a.memory.begun
	a.beginRollout(approved)
	staged := !a.loop.o.Target.IsTransactional()
	if staged && !a.changes.Empty() {
		status := *a.before
		status.Conditions, status.Rollout = slices.Clone(status.Conditions), a.source.Status.Rollout
		status.PartialRevision = a.candidate.commit.String()
		if !a.offline {
			status.FetchedRevision = a.candidate.commit.String()
			a.setCondition(&status, api.SourceReady, metav1.ConditionFalse, Progressing, fmt.Sprintf("applying %s: %s", a.candidate.commit, a.plan.Counts()))
		}
		if err := a.writeStatus(ctx, status); err != nil {
			a.fail(reasonCluster, true, fmt.Errorf("write status: %w", err))
			return
		}
	}
	options := a.buildRunOptions()
	options.Canary = a.buildCanaryOptions(ctx)
	options.Progress = a.captureCanaryLogs(ctx, options.Canary.Metrics)
	run := apply.NewRun(a.client, a.plan, options)
	err := a.executeRun(ctx, run)
	if run.Lag != nil {
		a.memory.lags = append(a.memory.lags, run.Lag)
	}

	if err != nil { // endRollout reports them after a success
		a.source.Status.Warnings = phrase.KeepFirst(append(a.source.Status.Warnings, run.Warnings...), maxLines)
	}

	// A pass that only resumes later stages has applied nothing new.
	if resumes := a.plan.Record != nil && a.plan.Record.Amends && !slices.ContainsFunc(a.changes.Objects, isWrite); !resumes {
		a.result = run.Result
	}
	var hook *apply.HookError
	var wave *apply.WaveError
	var waiting *apply.WaitError
	var login *apply.LoginError
	var rollback *apply.RollbackError
	var canary *apply.CanaryError
	var superseded *apply.SupersededError
	switch {
	case err == nil:
		a.applied = true
		a.endRollout(run)
		a.maySettle = len(a.drift)+len(a.plan.ListDeferred()) == 0 && !slices.ContainsFunc(a.plan.Objects, isKept)
	case errors.As(err, &rollback):
		a.reportRollback(rollback)
	case errors.As(err, &superseded):
		a.reportSuperseded(run, superseded)
	case errors.As(err, &canary):
		a.reportCanary(canary)
	case errors.As(err, &hook):
		a.reportHook(hook)
	case errors.As(err, &wave):
		a.reportWave(wave)
	case errors.As(err, &login):
		a.reportLogin(login)
	case errors.As(err, &waiting):
		a.applied, a.unready = true, waiting.Pending
	case slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "PARTIAL" }):
		a.source.Status.PartialRevision = a.candidate.commit.String()
		a.fail(reasonPartial, true, fmt.Errorf("%s\n%s", describe(a.candidate.rendering.Locate(err)), a.describeProgress(ctx)))
		a.failure.places = a.locateFailure(err)
	case run.Result != nil || a.plan.Empty():
		a.recordRevision(a.outcome)
		a.fail(reasonCluster, true, a.candidate.rendering.Locate(err))
	case a.isInterruptedByRollback(ctx): // the next pass needs the rollout to hold it
		a.fail(reasonCluster, true, a.candidate.rendering.Locate(err))
	default:
		a.source.Status.Rollout = earlier
		a.memory.begun = begun
		a.failPlan(err)
		// The lock that a killed apply left on the release expires within seconds.
		a.failure.transient = a.failure.transient || staged
	}
}

// buildRunOptions returns how this pass runs the stages.
func (a *attempt) buildRunOptions() apply.RunOptions {
	rollout := a.source.Status.Rollout
	o := apply.RunOptions{
		Poll: true, Timeout: hookTimeout,
		Bundle: a.candidate.rendering.Bundle, Accept: consentTo(a.plan), Hooks: &apply.HookOptions{Timeout: hookTimeout, NoRetry: true},
	}
	limit, _ := time.ParseDuration(a.source.Spec.RollbackAfter) // admission has validated it
	hasReadyCommit := rollout.ReadyRevision > 0 && rollout.ReadyCommit != ""
	if limit > 0 && a.candidate.matchesRollout(rollout) && hasReadyCommit {
		o.Rollback = &apply.RollbackOptions{
			Options: a.buildPlanOptions(a.candidate.commit, a.candidate.rendering), Revision: rollout.ReadyRevision, KeepData: true,
			NotBefore: rollout.StartedAt.Add(limit), Timeout: min(limit, maxRollbackWait),
		}
		o.Rollback.Undoes = a.findUndonePlan()
	}
	return o
}

// executeRun runs the stages. It stops after the commit if a Job has failed and expired
// under a version of Writ that kept this in the status instead of the journal.
func (a *attempt) executeRun(ctx context.Context, run *apply.Run) error {
	rollout := a.source.Status.Rollout
	rollout.FailedJobs = slices.DeleteFunc(slices.Clone(rollout.FailedJobs), func(k object.Key) bool { return !slices.Contains(a.plan.Finished, k) })

	waiting := &apply.WaitError{Cause: apply.ErrFailed}
	for _, k := range rollout.FailedJobs {
		status := converge.Status{State: converge.Failed, Message: "the job failed and is gone; change its document to run it again"}
		waiting.Pending = append(waiting.Pending, apply.Progress{Key: k, Status: status})
	}
	if len(waiting.Pending) == 0 {
		return run.Execute(ctx)
	}
	return cmp.Or(run.ExecuteThrough(ctx, apply.PhaseApply), error(waiting))
}

// endRollout records a Run that has completed all its stages.
func (a *attempt) endRollout(run *apply.Run) {
	a.source.Status.Rollout, a.memory.undone = nil, nil
	for _, x := range run.Unverified {
		a.source.Status.Warnings = append(a.source.Status.Warnings, fmt.Sprintf("%s is %s", x.Key, x.Status.Message))
	}
	a.source.Status.Warnings = phrase.KeepFirst(append(a.source.Status.Warnings, run.Warnings...), maxLines)
	for _, x := range run.Unconfirmed {
		a.source.Status.Warnings = phrase.KeepFirst(append(a.source.Status.Warnings, fmt.Sprintf("%s is not confirmed: %s", x.Key, x.Status.Message)), maxLines)
	}
	if len(run.Unpruned) == 0 {
		return
	}
	// The commit is ready, so what is left has no deadline.
	rollout := &api.SourceRollout{ReadyRevision: a.release.Spec.Revision, ReadyCommit: a.candidate.commit.String(), Revision: a.candidate.commit.String(), Release: a.candidate.summary.release}
	if run.Result != nil {
		rollout.ReadyRevision = max(rollout.ReadyRevision, run.Result.Release)
	}
	for _, kept := range run.Unpruned {
		rollout.Pruning = append(rollout.Pruning, kept.Key)
		a.source.Status.Warnings = append(a.source.Status.Warnings, fmt.Sprintf("%s is not deleted yet: %s", kept.Key, kept.Status.Message))
	}
	a.source.Status.Rollout, a.source.Status.Warnings = rollout, phrase.KeepFirst(a.source.Status.Warnings, maxLines)
}

// reportRollback records a rollout that has failed. Once it is rolled back, its
// documents are applied again only with an approval.
func (a *attempt) reportRollback(e *apply.RollbackError) {
	s, cause := &a.source.Status, describeFailure(e.Cause)
	message := fmt.Sprintf("%s\n%s", e.Describe(), cause)
	if e.Err != nil {
		message += "\nthe rollback: " + describeFailure(e.Err)
	}
	a.result = nil
	if !e.Committed {
		a.fail(reasonRollbackFailed, true, errors.New(message))
		a.failure.places = a.locateFailure(e.Cause)
		return
	}
	rollout := *s.Rollout
	rollout.Failure, rollout.Pruning = strings.Join(phrase.KeepFirst(strings.Split(cause, "\n"), maxLines), "; "), nil
	rollout.Created = nil
	if len(e.Kept) > 0 {
		rollout.Failure += "; " + e.Describe()
	}
	s.Rollout, s.AppliedRevision, s.Digest, s.PartialRevision, a.memory.undone = &rollout, rollout.ReadyCommit, "", "", nil
	s.AppliedAt = a.now()
	a.fail(reasonRolledBack, true, errors.New(message))
	a.failure.places = a.locateFailure(e.Cause)
}

// reportSuperseded records a Run whose release another apply has taken over. It keeps the
// rollout, from which the next pass decides whether to apply again or to hold a rollback.
func (a *attempt) reportSuperseded(run *apply.Run, e *apply.SupersededError) {
	s := &a.source.Status
	if run.Result != nil || a.plan.Empty() {
		a.recordRevision(a.outcome)
	} else if a.release.Spec.Rollback > 0 {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	if e.Partial {
		s.PartialRevision = a.candidate.commit.String()
	}

	a.fail(reasonCluster, true, e)
}

// reportCanary records a canary that is running, or has failed. After a failure its
// documents are applied again only with an approval: see describeRetry.
func (a *attempt) reportCanary(e *apply.CanaryError) {
	s := &a.source.Status
	if s.PartialRevision = ""; e.Partial {
		s.PartialRevision = a.candidate.commit.String()
	}
	if a.release.Spec.Rollback > 0 && e.Partial {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	s.Rollout.StartedAt = a.now() // rollbackAfter counts from the promotion
	switch {
	case e.Failure != "":
		if !e.Partial {
			s.Rollout, a.memory.undone = nil, nil
		}
		a.fail(reasonCanaryFailed, true, fmt.Errorf("the canary of %s was stopped: %s", e.Key, e.Failure))
		a.failure.places = a.locateObjects([]apply.Progress{{Key: e.Key, Status: converge.Status{State: converge.Failed, Message: e.Failure}}})
	case e.Err == context.DeadlineExceeded:
		a.memory.observed = time.Now()
		a.fail(Progressing, true, fmt.Errorf("%s: %s", e.Key, e.State))
	default:
		a.fail(reasonPartial, true, errors.New(describe(a.candidate.rendering.Locate(e))))
	}
}

// reportHook records a hook that is still running or has failed.
func (a *attempt) reportHook(err *apply.HookError) {
	switch s := &a.source.Status; {
	case err.Phase == apply.PhasePost:
		a.recordRevision(a.outcome)
	case a.release.Spec.Rollback > 0:
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	if errors.Is(err, context.DeadlineExceeded) {
		a.fail(Progressing, true, fmt.Errorf("waiting for hook %s", err.Key))
		return
	}
	list := slices.Clone(diag.From(err))
	list[0].Hint = formatRetryHint(err.Key)
	a.fail(reasonHook, false, a.candidate.rendering.Locate(list))
}

// reportWave records an apply that has stopped between waves. The next pass resumes it.
func (a *attempt) reportWave(e *apply.WaveError) {
	s := &a.source.Status
	if e.Partial {
		s.PartialRevision = a.candidate.commit.String()
	}
	if a.release.Spec.Rollback > 0 {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	waiting, ok := errors.AsType[*apply.WaitError](e.Err)
	if !ok {
		a.fail(reasonPartial, true, a.candidate.rendering.Locate(e))
		return
	}
	reason := Progressing
	if !errors.Is(e, context.DeadlineExceeded) || slices.ContainsFunc(waiting.Pending, func(x apply.Progress) bool { return x.Status.State.Trouble() }) {
		reason = reasonStuck
	}
	pending := strings.Join(phrase.KeepFirst(strings.Split(describeFailure(waiting), "\n"), maxLines), "\n")
	if i := slices.IndexFunc(waiting.Pending, func(x apply.Progress) bool { return x.Status.State == converge.Failed }); i >= 0 {
		pending += "\nfix: " + formatRetryHint(waiting.Pending[i].Key)
	}
	a.fail(reason, true, fmt.Errorf("the rollout runs in waves, and wave %d is not ready; %s\n%s", e.Wave, e.Describe(), pending))
	a.failure.places = a.locateObjects(waiting.Pending)
}

// reportLogin records an apply that waits for the Secret of an existing service.
func (a *attempt) reportLogin(e *apply.LoginError) {
	reason := reasonStuck
	if e.Pending {
		reason = Progressing
	}

	a.fail(reason, true, a.candidate.rendering.Locate(e.Problems))
	a.failure.places = a.locateFailure(e.Problems)
}

// formatRetryHint says how to continue after an object has failed. Sync does not run
// a failed Job or Pod again while it exists.
func formatRetryHint(k object.Key) string {
	if k != api.Job.Key(k.Namespace, k.Name) && k != api.Pod.Key(k.Namespace, k.Name) {
		return "push a fix"
	}

	logs := fmt.Sprintf("writ logs %s/%s -n %s", strings.ToLower(k.Kind), k.Name, k.Namespace)
	return "read its output with '" + logs + "'; then push a fix, or delete " + k.String() + " to run it again"
}

func describeFailure(err error) string {
	if wave, ok := errors.AsType[*apply.WaveError](err); ok {
		err = wave.Err
	}
	var pending *apply.WaitError
	if !errors.As(err, &pending) {
		return describe(err)
	}
	var lines []string
	for _, note := range pending.Diagnostic("").Notes {
		lines = append(lines, note.Text)
	}
	return cmp.Or(strings.Join(lines, "\n"), err.Error())
}

// describeProgress lists which changes of a stopped apply are in the cluster.
func (a *attempt) describeProgress(ctx context.Context) string {
	groups := map[string][]string{}
	for _, o := range a.plan.Objects {
		if !isWrite(o) {
			continue
		}
		state := "not applied"
		if live, err := a.client.Get(ctx, o.Key); err != nil && !apierrors.IsNotFound(err) {
			state = "unknown"
		} else if isApplied(o, live) {
			state = "applied"
		}
		groups[state] = append(groups[state], fmt.Sprintf("%s %s", o.Action, o.Key))
	}
	var lines []string
	for _, state := range slices.Sorted(maps.Keys(groups)) {
		lines = append(lines, state+": "+strings.Join(phrase.KeepFirst(groups[state], maxLines), ", "))
	}
	return strings.Join(lines, "\n")
}

func isApplied(o apply.ObjectPlan, live object.Object) bool {
	if gone := live.IsZero() || live.Meta().DeletionTimestamp != ""; gone || o.Action == apply.Delete {
		return gone && o.Action == apply.Delete
	}
	if o.Base == nil || o.Base.UID != live.Meta().UID {
		return true
	}
	if o.Action == apply.Replace || o.Base.ResourceVersion == live.Meta().ResourceVersion {
		return false
	}
	// A status update changes the resourceVersion too.
	was, is := o.Base.Object.Meta(), live.Meta()
	return live.Tree()["status"] == nil || !reflect.DeepEqual(live.Tree()["spec"], o.Base.Object.Tree()["spec"]) ||
		!maps.Equal(is.Labels, was.Labels) || !maps.Equal(is.Annotations, was.Annotations)
}

// locateFailure returns the places that the error of a Run is about.
func (a *attempt) locateFailure(err error) diag.List {
	if wave, ok := errors.AsType[*apply.WaveError](err); ok {
		err = wave.Err
	}
	if waiting, ok := errors.AsType[*apply.WaitError](err); ok {
		return a.locateObjects(waiting.Pending)
	}
	return diag.From(a.candidate.rendering.Locate(err))
}
