package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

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
	result := a.executePlan(ctx)
	if result.Lag != nil {
		a.memory.lags = append(a.memory.lags, result.Lag)
	}
	if result.Err != nil { // endRollout reports them after a success
		a.addWarnings(result.Warnings...)
	}

	// A pass that only resumes later stages has applied nothing new.
	resumes := a.plan.Record != nil && a.plan.Record.Amends && !slices.ContainsFunc(a.changes.Objects, isWrite)
	if result.IsCommitted && !resumes {
		a.result = result
	}

	if !a.recordResult(ctx, result) {
		a.source.Status.Rollout = earlier
		a.memory.begun = begun
		a.failPlan(result.Err)
		// The lock that a killed apply left on the release expires within seconds.
		a.failure.transient = a.failure.transient || staged || result.Status == apply.Stale
	}
}

// recordResult describes a result in the status. It returns false for a plan that was refused
// before it changed anything.
func (a *attempt) recordResult(ctx context.Context, r *apply.Result) bool {
	s := &a.source.Status
	hasRevision := r.IsCommitted || a.plan.Empty()
	isWaiting := r.Status == apply.Pending || r.Status == apply.Failed

	switch step := r.Step; {
	case r.Status == apply.Succeeded:
		a.applied = true
		a.endRollout(r)
		a.maySettle = len(a.drift)+len(a.plan.ListDeferred()) == 0 && !slices.ContainsFunc(a.plan.Objects, isKept)
		return true
	case r.Rollback != nil:
		a.reportRollback(r)
		return true
	case r.Status == apply.Superseded: // the rollout tells the next pass whether to hold a rollback
		a.fail(reasonCluster, true, r.Err)
	case step.Phase == apply.PhaseCanary && (isWaiting || r.IsPartial):
		a.reportCanary(r)
	case r.Hook.Name != "":
		a.reportHook(r)
	case isWaiting && hasRevision:
		a.applied, a.unready = true, r.Pending
		return true
	case isWaiting:
		a.reportWait(r)
	case r.IsPartial, r.Waves != "":
		a.fail(reasonPartial, true, a.candidate.rendering.Locate(r.Err))
	case hasRevision, a.isInterruptedByRollback(ctx): // the next pass needs the rollout to hold it
		a.fail(reasonCluster, true, a.candidate.rendering.Locate(r.Err))
	default:
		return false
	}

	if r.IsPartial && r.Hook.Name == "" {
		s.PartialRevision = a.candidate.commit.String()
	}
	if hasRevision {
		a.recordRevision(a.outcome)
	} else if a.release.Spec.Rollback > 0 && (r.IsPartial || r.Step.Phase != apply.PhaseCanary && r.Status != apply.Refused && r.Status != apply.Stale) {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	return true
}

func (a *attempt) addWarnings(warnings ...string) {
	a.source.Status.Warnings = phrase.KeepFirst(append(a.source.Status.Warnings, warnings...), maxLines)
}

// buildRunOptions returns how this pass runs the stages.
func (a *attempt) buildRunOptions(ctx context.Context) apply.CommitOptions {
	rollout := a.source.Status.Rollout
	o := apply.CommitOptions{
		Bundle: a.candidate.rendering.Bundle, Accept: consentTo(a.plan), Timeout: hookTimeout, Deadline: time.Now(),
		FormatRetryHint: formatRetryHint, Metrics: a.findMetrics(ctx), CanaryObservedAt: a.memory.observed,
	}
	o.Progress = a.captureCanaryLogs(ctx, o.Metrics)
	if len(a.plan.ListHooks(apply.PhasePost)) > 0 { // they follow readiness, and should not need another pass
		o.Deadline = o.Deadline.Add(hookTimeout)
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

// executePlan runs the stages. It stops after the commit if a Job has failed and expired
// under a version of Writ that kept this in the status instead of the journal.
func (a *attempt) executePlan(ctx context.Context) *apply.Result {
	rollout := a.source.Status.Rollout
	rollout.FailedJobs = slices.DeleteFunc(slices.Clone(rollout.FailedJobs), func(k object.Key) bool { return !slices.Contains(a.plan.Finished, k) })

	run := apply.NewRun(a.client, a.plan, a.buildRunOptions(ctx))
	if len(rollout.FailedJobs) == 0 {
		return run.Finish(ctx)
	}

	result := run.Commit(ctx)
	if result.Status != apply.Running {
		return result
	}

	result.Status = apply.Failed
	for _, k := range rollout.FailedJobs {
		status := converge.Status{State: converge.Failed, Message: "the job failed and is gone; change its document to run it again"}
		result.Pending = append(result.Pending, apply.Progress{Key: k, Status: status})
	}
	return result
}

// endRollout records a Run that has completed all its stages.
func (a *attempt) endRollout(r *apply.Result) {
	a.source.Status.Rollout, a.memory.undone = nil, nil
	for _, x := range r.Unverified {
		a.addWarnings(fmt.Sprintf("%s is %s", x.Key, x.Status.Message))
	}
	a.addWarnings(r.Warnings...)
	for _, x := range r.Unconfirmed {
		a.addWarnings(fmt.Sprintf("%s is not confirmed: %s", x.Key, x.Status.Message))
	}
	if len(r.Unpruned) == 0 {
		return
	}
	// The commit is ready, so what is left has no deadline.
	commit := a.candidate.commit.String()
	rollout := &api.SourceRollout{
		ReadyRevision: max(a.release.Spec.Revision, r.Release), ReadyCommit: commit, Revision: commit, Release: a.candidate.summary.release,
	}
	for _, kept := range r.Unpruned {

		a.addWarnings(fmt.Sprintf("%s is not deleted yet: %s", kept.Key, kept.Status.Message))
	}
	a.source.Status.Rollout = rollout
}

// reportRollback records a rollout that has failed. Once it is rolled back, its
// documents are applied again only with an approval.
func (a *attempt) reportRollback(r *apply.Result) {
	s, back := &a.source.Status, r.Rollback
	cause := describeFailure(r, back.Cause)
	message := fmt.Sprintf("%s\n%s", back.Describe(), cause)
	if back.Result != nil && back.Result.Err != nil {
		message += "\nthe rollback: " + describeFailure(back.Result, back.Result.Err)
	}

	a.result = nil
	if back.Result == nil || !back.Result.IsCommitted {
		a.fail(reasonRollbackFailed, true, errors.New(message))
		a.failure.places = a.locateFailure(r, back.Cause)
		return
	}
	rollout := *s.Rollout
	rollout.Failure = strings.Join(phrase.KeepFirst(strings.Split(cause, "\n"), maxLines), "; ")
	if len(back.Kept) > 0 {
		rollout.Failure += "; " + back.Describe()
	}
	s.Rollout = &rollout
	s.AppliedRevision = rollout.ReadyCommit
	s.Digest = ""
	s.PartialRevision = ""
	a.memory.undone = nil
	s.AppliedAt = a.now()
	a.fail(reasonRolledBack, true, errors.New(message))
	a.failure.places = a.locateFailure(r, back.Cause)
}

// reportCanary records a canary that is running, or has failed. After a failure its
// documents are applied again only with an approval: see describeRetry.
func (a *attempt) reportCanary(r *apply.Result) {
	s := &a.source.Status
	s.PartialRevision = ""
	s.Rollout.StartedAt = a.now() // rollbackAfter counts from the promotion

	switch {
	case r.Status == apply.Failed:
		if !r.IsPartial {
			s.Rollout, a.memory.undone = nil, nil
		}
		a.fail(reasonCanaryFailed, true, fmt.Errorf("the canary of %s was stopped: %s", r.Pending[0].Key, r.CanaryFailure))
		a.failure.places = a.locateObjects(r.Pending)
	case r.Status == apply.Pending && len(r.Pending) > 0:
		a.memory.observed = time.Now()
		a.fail(Progressing, true, fmt.Errorf("%s: %s", r.Pending[0].Key, r.Pending[0].Status.Message))
	default:
		a.fail(reasonPartial, true, errors.New(describe(a.candidate.rendering.Locate(r.Err))))
	}
}

// reportHook records a hook that is still running or has failed.
func (a *attempt) reportHook(r *apply.Result) {
	if r.Status == apply.Pending {
		a.fail(Progressing, true, fmt.Errorf("waiting for hook %s", r.Hook))
	} else {
		a.fail(reasonHook, false, a.candidate.rendering.Locate(r.Err))
	}
}

// reportWait records a wait that precedes the revision. The next pass resumes it.
func (a *attempt) reportWait(r *apply.Result) {
	reason := Progressing
	if r.Status == apply.Failed || slices.ContainsFunc(r.Pending, func(x apply.Progress) bool { return x.Status.State.Trouble() }) {
		reason = reasonStuck
	}

	if r.Step.Phase != apply.PhaseWave {
		a.fail(reason, true, a.candidate.rendering.Locate(r.Err))
		a.failure.places = diag.From(a.failure.err)
		return
	}

	pending := strings.Join(phrase.KeepFirst(strings.Split(describeFailure(r, r.Err), "\n"), maxLines), "\n")
	if r.Status == apply.Failed {
		pending += "\nfix: " + formatRetryHint(r.Pending[0].Key)
	}
	a.fail(reason, true, fmt.Errorf("the rollout runs in waves, and wave %d is not ready; %s\n%s", *r.Step.Wave, r.Waves, pending))
	a.failure.places = a.locateObjects(r.Pending)
}

// isAboutObjects reports whether the pending objects of a result explain it.
func isAboutObjects(r *apply.Result) bool {
	return len(r.Pending) > 0 && r.Hook.Name == "" && r.Step.Phase != apply.PhaseCanary && r.Step.Phase != apply.PhasePrepare
}

// describeFailure returns a line for each pending object, or else describes the result's own error.
func describeFailure(r *apply.Result, cause error) string {
	if !isAboutObjects(r) {
		return describe(cause)
	}

	var lines []string
	for _, p := range r.Pending {
		lines = append(lines, p.Describe())
	}
	return strings.Join(lines, "\n")
}

// locateFailure returns the places that describeFailure is about.
func (a *attempt) locateFailure(r *apply.Result, cause error) diag.List {
	if isAboutObjects(r) {
		return a.locateObjects(r.Pending)
	}
	return diag.From(a.candidate.rendering.Locate(cause))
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
