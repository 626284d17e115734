package gitsync

import (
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

// The reasons of the condition api.SourceMaintained, besides those of a rollout.
const (
	reasonRepairFailed = "RepairFailed"
	reasonNoCommit     = "CommitUnavailable"
)

// maintain is the job of keeping the live revision true while the newest commit is not
// applied. It needs neither the repository nor that commit.
func (p *pass) maintain(ctx context.Context) {
	s := &p.source.Status
	var problem *failure
	hasTried := p.recorder != nil && p.candidate.hasBegun(s)
	if isRollingOut(s) && !hasTried {
		problem = p.continueRollout(ctx)
	}

	if p.continued != nil && p.continued.applied {
		p.drift = p.continued.drift
	} else if err := p.repairDrift(ctx); err != nil {
		err = fmt.Errorf("drift of release %s is not corrected: %s", s.Release, describe(err))
		if problem != nil {
			err = fmt.Errorf("%w\n%w", problem.err, err)
		}
		problem = &failure{reason: reasonRepairFailed, err: err}
	}

	s.Drift = p.drift
	p.reportMaintenance(ctx, problem)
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
		return &failure{reason: reasonNoCommit, err: fmt.Errorf("the rollout of %s cannot continue until a commit can be applied: %s", revision, describe(err))}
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
