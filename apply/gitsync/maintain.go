package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// maintain is the job of keeping the live revision true while the newest commit is not
// applied. It needs neither the repository nor that commit.
func (p *pass) maintain(ctx context.Context) {
	s := &p.source.Status
	var problem *failure
	hasTried := p.recorder != nil && p.candidate.hasBegun(s)
	if isRollingOut(s) && !hasTried {
		problem = p.continueRollout(ctx)
		p.refreshProgress(problem)
	}
	isStopped := problem != nil && problem.reason == reasonNoCommit

	if p.continued != nil && p.continued.applied {
		p.drift = p.continued.drift
	} else if err := p.repairDrift(ctx); err != nil {
		err = fmt.Errorf("drift of release %s is not corrected: %s", s.Release, describe(err))
		if problem != nil {
			err = fmt.Errorf("%w\n%w", problem.err, err)
		}
		problem = &failure{reason: reasonRepairFailed, err: err}
	}

	if unknown := p.listUnknownDrift(ctx, isStopped); len(unknown) > 0 {
		problem = cmp.Or(problem, &failure{reason: reasonDriftUnknown})
		problem.err = errors.Join(problem.err, fmt.Errorf("drift is unknown for %s", strings.Join(unknown, ", ")))
	}

	s.Drift = p.drift
	p.reportMaintenance(ctx, problem)
}

// refreshProgress replaces what an earlier pass has said about the rollout's progress by the
// result of continueRollout. A pass that has no commit would leave it there.
func (p *pass) refreshProgress(problem *failure) {
	s := &p.source.Status
	status := metav1.ConditionTrue
	reason := reasonSucceeded
	message := s.AppliedRevision + " is applied"
	if problem != nil {
		status = metav1.ConditionFalse
		reason = problem.reason
		message = problem.err.Error()
	}

	if hasReason(s, api.SourceApplied, Progressing, Suspended, reasonNoCommit) {
		p.set(s, api.SourceApplied, status, reason, message)
	}
	if hasReason(s, api.SourceReady, Progressing, Suspended) {
		const loading = "fetching and rendering the newest commit"
		p.set(s, api.SourceReady, metav1.ConditionFalse, Progressing, loading+"; "+message)
		p.set(s, api.SourceReconciling, metav1.ConditionTrue, Progressing, loading)
	}
}

// maintainDuringLoad is the whole pass while a load runs. It leaves alone what the status
// says about the newest commit, and returns when to look again.
func (p *pass) maintainDuringLoad(ctx context.Context) (time.Duration, error) {
	interval := min(p.source.Spec.Every(), maxLoadPatience)
	if isRollingOut(p.before) {
		interval = canaryInterval
	}
	if left := interval - time.Since(p.memory.load.began); left > 0 {
		return left, nil
	}

	p.maintain(ctx)
	p.trackFormerReleases(ctx)
	return interval, p.writeStatus(ctx, p.source.Status)
}

// continueRollout takes a begun rollout further with its own commit. It returns what
// keeps that from being applied, if anything.
func (p *pass) continueRollout(ctx context.Context) *failure {
	s := &p.source.Status
	revision := s.Rollout.Revision
	c, err := p.findBegunCandidate(ctx)
	if err != nil {
		err = fmt.Errorf("the rollout of %s waits for Git to provide a commit that can be applied: %s%s", revision, describe(err), p.inspectCanaries(ctx))
		return &failure{reason: reasonNoCommit, err: err}
	}

	// These belong to the newest commit.
	approval := s.ApprovalHandled
	awaiting := s.Awaiting

	rollout := p.fork()
	rollout.offline = true
	rollout.setCandidate(c)
	rollout.applyCandidate(ctx)
	if rollout.applied {
		rollout.recordRevision(s)
	}
	rollout.recordApply(ctx)

	s.ApprovalHandled = approval
	s.Awaiting = awaiting
	p.object = rollout.object
	p.continued = rollout

	if f := rollout.failure; f != nil {
		return &failure{reason: f.reason, err: fmt.Errorf("the rollout of %s: %s", revision, describe(f.err))}
	}
	if rollout.pending != nil {
		return &failure{reason: ApprovalNeeded, err: fmt.Errorf("the rollout of %s is held: it %s", revision, strings.Join(rollout.pending.Reasons, "; "))}
	}
	return nil
}

func (p *pass) findBegunCandidate(ctx context.Context) (*candidate, error) {
	s := &p.source.Status
	c, err := p.restoreCandidate(ctx, s.Rollout.Revision, &p.memory.begun)
	if errors.Is(err, errNoCopy) {
		return p.findRecordedCandidate(ctx)
	}
	if err == nil && !c.hasBegun(s) {
		return nil, errors.New("the commit now renders other documents")
	}
	return c, err
}

// reportMaintenance sets the condition api.SourceMaintained, with an Event for a new problem.
func (p *pass) reportMaintenance(ctx context.Context, problem *failure) {
	s := &p.source.Status
	if problem == nil {
		meta.RemoveStatusCondition(&s.Conditions, api.SourceMaintained)
		return
	}

	before := meta.FindStatusCondition(p.before.Conditions, api.SourceMaintained)
	if problem.reason != Progressing && (before == nil || before.Reason != problem.reason) {
		p.recordEvent(ctx, corev1.EventTypeWarning, problem.reason, problem.err.Error())
	}
	p.set(s, api.SourceMaintained, metav1.ConditionFalse, problem.reason, problem.err.Error())
}
