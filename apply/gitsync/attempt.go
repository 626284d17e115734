package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
)

// attempt applies one candidate: it plans, asks the gate, and runs the plan.
type attempt struct {
	*session
	*outcome
	// offline is set for an attempt that works without the repository.
	offline bool
}

// outcome is the result of an attempt. For a commit that has no candidate, it has no proposal.
type outcome struct {
	proposal
	// recorder has the reads of the last plan; it is nil if none was attempted.
	recorder *recorder
	// applied says that the cluster matches the candidate; result is set if this attempt
	// has committed the plan.
	applied bool
	result  *apply.Result
	// maySettle says that the plan has left nothing for later.
	maySettle bool
	// unready are the applied objects that are not ready yet, or have failed.
	unready []apply.Progress
	// pending is a plan that waits for approval, and drift what is only reported.
	pending *api.SourcePending
	drift   []string
	// siblings are the Sources to wake because an object moves to or from them.
	siblings []object.Key
	failure  *failure
}

func newAttempt(s *session, c *candidate) *attempt {
	p := proposal{candidate: c, target: s.loop.o.Target, base: s.before}
	return &attempt{session: s, outcome: &outcome{proposal: p}}
}

// advance is the job of moving the release to a candidate, as far as dependencies,
// gates and the cluster allow.
func advance(ctx context.Context, s *session, c *candidate) *outcome {
	a := newAttempt(s, c)
	if s.memory.settled.isCurrent(ctx, s, c.summary.whole) {
		a.applied = true
		return a.outcome
	}

	s.memory.settled = nil
	if a.failure = checkDependencies(ctx, s, c); a.failure == nil {
		a.applyCandidate(ctx)
	}
	return a.outcome
}

// applyCandidate plans the candidate, and runs the plan unless it needs approval.
func (a *attempt) applyCandidate(ctx context.Context) {
	err := a.planCandidate(ctx)
	if err == nil && a.recreatesForCanary() {
		m := maintainer{session: a.session}
		_ = m.repairDrift(ctx) // maintain tries again, and reports a failure
		a.drift = m.drift
		err = a.planCandidate(ctx)
	}
	if err != nil {
		a.failPlan(err)
		return
	}
	a.source.Status.Warnings = phrase.KeepFirst(slices.Concat(a.loop.describeUndrivenSchedules(a.candidate.rendering), a.plan.Warnings), maxLines)
	defer a.warnOfNodesBehind(ctx)

	// Claiming after the dry run keeps a Source without rights from blocking the owner.
	if err := a.loop.claim(ctx, a.env.Client, a.source, a.candidate.summary.release, a.release); err != nil {
		a.fail(reasonTaken, transient(err), err)
		return
	}

	a.changes = a.omitAccepted()
	isDrift := !a.changes.Empty() && !a.plan.IsStaged() && a.repeatsApplied(&a.source.Status, a.source.Generation)
	if isDrift && a.source.Spec.Drift == "report" {
		a.drift = phrase.KeepFirst(a.changes.Differences(), maxLines)
		if a.before.Rollout == nil || !a.omitCorrections() {
			a.applied = true
			return
		}
	}

	status := &a.source.Status
	v := evaluateGate(gate{
		proposal: a.proposal, gates: a.source.Spec.Gates,
		given: a.source.Annotations[api.AnnotationApprove], handled: status.ApprovalHandled,
	})
	status.ApprovalHandled = v.handled
	if a.pending = v.pending; a.pending == nil {
		a.runStages(ctx, v.approved)
	}
}

// planCandidate sets the plan and the release. It reads the release last, so that a
// rollback is either seen or makes the plan stale.
func (a *attempt) planCandidate(ctx context.Context) (err error) {
	if a.plan, err = a.compute(ctx); err != nil {
		return err
	}
	a.release, err = getRelease(ctx, a.client, a.candidate.summary.release)
	return err
}

// compute plans the commit.
func (a *attempt) compute(ctx context.Context) (*apply.Plan, error) {
	if a.candidate.isRecorded {
		return a.computeFromRecord(ctx)
	}

	m := &mover{session: a.session, candidate: a.candidate, offline: a.offline}
	o := a.buildPlanOptions(a.candidate.commit, a.candidate.rendering)
	o.Mover = m
	o.Origin = git.FindOrigin(ctx, a.source.Spec.Repo)
	a.recorder = newRecorder(a.client, o)
	plan, err := apply.Compute(ctx, a.recorder.expose(), a.candidate.rendering.Bundle, o)
	a.siblings = append(a.siblings, m.siblings...)
	if a.source.Status.Awaiting = m.awaited[:min(len(m.awaited), maxAwaited)]; m.failure != nil {
		return nil, fmt.Errorf("%w: %w", errMovesUnknown, m.failure)
	}
	if err != nil {
		return nil, err
	}

	if err := a.confine(ctx, plan); err != nil {
		return nil, err
	}
	return plan, nil
}

// computeFromRecord plans the rest of the rollout. It removes only what the commit's own plan
// has accepted, because only the repository tells what moves to another Source.
func (a *attempt) computeFromRecord(ctx context.Context) (*apply.Plan, error) {
	o := a.buildReleaseOptions(a.candidate.rendering.Namespace, a.candidate.rendering.Release)
	a.recorder = newRecorder(a.client, o)
	plan, err := apply.ComputeRemainder(ctx, a.recorder.expose(), a.candidate.summary.digest, o)
	if err != nil {
		return nil, err
	}

	release, err := getRelease(ctx, a.client, a.candidate.summary.release)
	if err != nil {
		return nil, err
	}

	pruning := listPruning(release)
	for _, o := range plan.Objects {
		isRemoved := o.Action == apply.Delete || o.Action == apply.Orphan
		if isRemoved && !slices.Contains(pruning, o.Key) {
			return nil, fmt.Errorf("%s may be moving to another Source", o.Key)
		}
	}
	return plan, nil
}

var errMovesUnknown = errors.New("find the objects that move between Sources")

func (a *attempt) fail(reason string, isTransient bool, err error) {
	a.failure = newFailure(api.SourceApplied, reason, isTransient, err)
}

// failPlan classifies the error of a plan or of its commit.
func (a *attempt) failPlan(err error) {
	if apierrors.IsConflict(err) || transient(err) || errors.Is(err, errMovesUnknown) {
		a.fail(reasonCluster, true, err)
		return
	}
	a.fail(reasonRefused, false, suggestNamespace(a.source, a.candidate.rendering, err))
}

// warnOfNodesBehind repeats its warning in each pass, until the nodes have caught up.
func (a *attempt) warnOfNodesBehind(ctx context.Context) {
	var lags []*apply.NodeLag
	for _, lag := range a.memory.lags {
		if rest := lag.Refresh(ctx, a.client); rest != nil {
			lags = slices.DeleteFunc(lags, func(older *apply.NodeLag) bool { return slices.Equal(older.Nodes, rest.Nodes) })
			lags = append(lags, rest)
		}
	}
	a.memory.lags = lags

	for _, lag := range lags {
		a.source.Status.Warnings = append([]string{lag.Describe()}, a.source.Status.Warnings...)
		a.maySettle = false
	}
}

// A rollout takes several passes. Each runs the stages of a new plan, which finds
// the progress in the release. The status has only what concerns commits and approvals.

// beginRollout records a plan that is about to be applied.
func (a *attempt) beginRollout(approved []string) {
	s := &a.source.Status
	next := api.SourceRollout{}
	if s.Rollout != nil && s.Rollout.Failure == "" && !isUndoneByHand(s.Rollout, a.release) {
		next = *s.Rollout
	} else if a.before.Release == a.candidate.summary.release {
		next.ReadyRevision, next.ReadyCommit = a.release.Spec.Revision, s.AppliedRevision
	} else if isManualRollback(a.release) {
		next.ReadyRevision = a.release.Spec.Revision // so that it does not count as undoing this rollout
	}
	if isNew := addsRevision(a.plan) && !a.changes.Empty(); isNew && !a.candidate.matchesRollout(&next) {
		next.SettingsDigest = a.candidate.summary.settings
		next.Digest, next.StartedAt = a.candidate.summary.digest, a.now()

		a.memory.undone = a.plan
	}
	next.Approved = approved
	next.Revision = a.candidate.commit.String()
	next.Release = a.candidate.summary.release
	s.Rollout = &next
	s.CanaryLogs = nil
	a.memory.begun = restoration{revision: next.Revision, candidate: a.candidate}
}

// findUndonePlan returns the plan that began the rollout. After a restart, it returns the
// current plan instead, in which the objects that the rollout has created count as new.
func (a *attempt) findUndonePlan() *apply.Plan {
	if a.memory.undone != nil {
		return a.memory.undone
	}

	isCreated := map[object.Key]bool{}
	for _, entry := range a.release.Spec.Inventory {
		isCreated[buildItemKey(entry)] = entry.CreatedIn > a.source.Status.Rollout.ReadyRevision
	}

	undone := *a.plan
	undone.Objects = slices.Clone(undone.Objects)
	for i, o := range undone.Objects {
		if isCreated[o.Key] {
			undone.Objects[i] = apply.ObjectPlan{Key: o.Key, Action: apply.Create}
		}
	}
	return &undone
}
