package gitsync

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// advance is the job of moving the release to the candidate, as far as dependencies,
// gates and the cluster allow.
func (p *pass) advance(ctx context.Context) {
	if p.memory.settled.isCurrent(ctx, p, p.made.whole) {
		p.applied = true
		return
	}

	p.memory.settled = nil
	if p.checkDependencies(ctx) {
		p.applyCandidate(ctx)
	}
}

// applyCandidate plans the candidate, and runs the plan unless it needs approval.
func (p *pass) applyCandidate(ctx context.Context) {
	err := p.planCandidate(ctx)
	if err == nil && p.recreatesForCanary() {
		_ = p.repairDrift(ctx) // maintain tries again, and reports a failure
		err = p.planCandidate(ctx)
	}
	if err != nil {
		p.refused(err)
		return
	}
	p.source.Status.Warnings = phrase.KeepFirst(slices.Concat(p.describeUndrivenSchedules(), p.plan.Warnings), maxLines)
	defer p.warnOfNodesBehind(ctx)

	// Claiming after the dry run keeps a Source without rights from blocking the owner.
	if err := p.loop.claim(ctx, p.env.Client, p.source, p.made.release, p.release); err != nil {
		p.fail(api.SourceApplied, reasonTaken, transient(err), err)
		return
	}

	p.changes = p.omitAccepted()
	isDrift := !p.changes.Empty() && len(p.plan.Stages) == 0 && p.same(&p.source.Status)
	if isDrift && p.source.Spec.Drift == "report" {
		p.drift = phrase.KeepFirst(p.changes.Differences(), maxLines)
		if p.before.Rollout == nil || !p.omitCorrections() {
			p.applied = true
			return
		}
	}

	if p.pending = p.hold(); p.pending == nil {
		p.runStages(ctx)
	}
}

// planCandidate sets the plan and the release. It reads the release last, so that a
// rollback is either seen or makes the plan stale.
func (p *pass) planCandidate(ctx context.Context) (err error) {
	if p.plan, err = p.compute(ctx); err != nil {
		return err
	}
	p.release, err = getRelease(ctx, p.client, p.rendering.Namespace, p.rendering.Release)
	return err
}

// recreatesForCanary reports whether a canary would create a missing object of the live
// revision. It would have untested content, and be deleted if the canary fails.
func (p *pass) recreatesForCanary() bool {
	return slices.ContainsFunc(p.plan.Stages, func(s apply.Stage) bool {
		return slices.ContainsFunc(p.release.Spec.Inventory, func(i api.InventoryItem) bool { return slices.Contains(s.Created, buildItemKey(i)) })
	})
}
