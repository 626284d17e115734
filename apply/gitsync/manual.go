package gitsync

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// appliedByPrefix starts the AppliedBy of the revisions that a Source applies.
const appliedByPrefix = "source "

// WarnIfSynced adds a warning to a manual plan for a release that a Source syncs.
// sources and releases read those kinds; they differ only on Kubernetes.
func WarnIfSynced(ctx context.Context, sources, releases api.Client, plan *apply.Plan) {
	if plan.Empty() {
		return
	}
	s := findOwner(ctx, sources, releases, plan)
	if s == nil || s.Spec.Suspend {
		return
	}
	effect := "its next sync reverts this change"
	if plan.Rollback > 0 || s.Spec.Drift == "report" {
		effect = "reverts this change when a new commit changes the documents"
	}
	plan.Warnings = append(plan.Warnings, fmt.Sprintf("Source %s/%s syncs this release, and %s; to prevent that, run 'writ sync suspend %[2]s -n %[1]s'", s.Namespace, s.Name, effect))
}

// ReportRollback asks the Source of a release to sync after a manual rollback, so that its status
// shows the rollback before the next poll. The arguments are as for WarnIfSynced.
func ReportRollback(ctx context.Context, sources, releases api.Client, plan *apply.Plan) {
	s := findOwner(ctx, sources, releases, plan)
	if s == nil || s.Spec.Suspend {
		return
	}

	// Without the right to update the Source, the next poll updates its status.
	_ = requestSync(ctx, sources, api.SourceKind.Key(s.Namespace, s.Name))
}

// findOwner returns nil if no Source is known to sync the plan's release.
func findOwner(ctx context.Context, sources, releases api.Client, plan *apply.Plan) *api.Source {
	all, err := listVisibleSources(ctx, sources, plan.Namespace)
	if apierrors.IsNotFound(err) { // the CRD is not installed
		return nil
	}
	for _, s := range all {
		if s.Status.Release == plan.Namespace+"/"+plan.Release {
			return s
		}
	}
	// The release also names a Source that the user may not read.
	r, err := getRelease(ctx, releases, plan.Namespace+"/"+plan.Release)
	if err != nil || !strings.HasPrefix(r.Spec.AppliedBy, appliedByPrefix) {
		return nil
	}
	s := &api.Source{}
	s.Namespace, s.Name, _ = strings.Cut(strings.TrimPrefix(r.Spec.AppliedBy, appliedByPrefix), "/")
	if _, err := sources.Get(ctx, api.SourceKind.Key(s.Namespace, s.Name)); !apierrors.IsForbidden(err) {
		return nil
	}
	return s
}

// describeManualChange names the rollback, apply or deletion of the release that
// the plan would revert, or returns "".
func (p *proposal) describeManualChange() string {
	switch r := p.release.Spec; {
	case p.isRollingBackByHand():
		return fmt.Sprintf("the unfinished rollback to revision %d by %s", r.Journal.Rollback, r.Journal.By)
	case p.plan.Empty(), !p.hasSyncedRelease(), p.repeatsRelease(), strings.HasPrefix(r.AppliedBy, appliedByPrefix):
		return ""
	case p.release.ResourceVersion == "":
		return "the deletion of release " + p.candidate.summary.release
	case r.Rollback > 0:
		return fmt.Sprintf("the rollback to revision %d by %s (revision %d)", r.Rollback, r.AppliedBy, r.Revision)
	default:
		return fmt.Sprintf("the manual apply by %s (revision %d)", r.AppliedBy, r.Revision)
	}
}

// isRollingBackByHand reports whether a user's rollback is at a hook or a wave, and so has no revision yet.
func (p *proposal) isRollingBackByHand() bool {
	j := p.release.Spec.Journal
	return j.Rollback > 0 && !strings.HasPrefix(j.By, appliedByPrefix) && p.hasSyncedRelease()
}

// hasSyncedRelease reports whether the Source has applied the release, or has begun to.
func (p *proposal) hasSyncedRelease() bool {
	return slices.Contains(listReleases(p.base), p.candidate.summary.release)
}

// isManualRollback reports whether the release's revision is a user's rollback.
func isManualRollback(r *api.Release) bool {
	return r.Spec.Rollback > 0 && !strings.HasPrefix(r.Spec.AppliedBy, appliedByPrefix)
}

// isUndoneByHand reports whether a user has rolled the release back since a rollout began.
func isUndoneByHand(rollout *api.SourceRollout, r *api.Release) bool {
	return isManualRollback(r) && r.Spec.Revision > rollout.ReadyRevision
}

// isInterruptedByRollback reports whether a user's rollback has come during this pass.
func (a *attempt) isInterruptedByRollback(ctx context.Context) bool {
	r, err := getRelease(ctx, a.client, a.candidate.summary.release)
	if err != nil {
		return false
	}

	hasBegun := r.Spec.Journal.Rollback > 0 && a.release.Spec.Journal.Rollback == 0
	return hasBegun || isUndoneByHand(a.source.Status.Rollout, r)
}

// continuesRollout reports whether the plan has the commit or the documents of an unfinished rollout.
func (g *gate) continuesRollout() bool {
	r := g.base.Rollout
	if !isRollingOut(g.base) || r.Release != g.candidate.summary.release {
		return false
	}
	return r.Revision == g.candidate.commit.String() || g.candidate.matchesRollout(r)
}

// repeatsRelease reports whether the plan has the documents of the release's revision. A
// rollback can restore other settings under the same digest.
func (p *proposal) repeatsRelease() bool {
	revertsSettings := p.release.Spec.Rollback > 0 && addsRevision(p.plan) && !p.target.ServesWritKinds()
	return p.release.Spec.Digest == p.plan.Digest && !revertsSettings
}

// revertsRollback reports whether the plan would restore the documents that were
// rolled back. Resuming a Source asks for exactly that, so it does not count.
func (g *gate) revertsRollback() bool {
	// An upgrade of Writ may render the same commit differently.
	sameCommit := g.base.Digest != "" && g.candidate.hasAppliedOrigin(g.base)
	isSame := sameCommit || g.candidate.matchesApplied(g.base)
	isPartial := g.base.PartialRevision == g.candidate.commit.String()

	switch {
	case meta.IsStatusConditionTrue(g.base.Conditions, api.SourceSuspended):
		return false
	case g.isRollingBackByHand():
		return isSame || isPartial || g.continuesRollout()
	case g.continuesRollout() && isUndoneByHand(g.base.Rollout, g.release):
		return g.describeManualChange() != ""
	}

	// A rollback also ends a partial apply, and then leaves the release complete.
	isComplete := g.release.Annotations[api.AnnotationIncomplete] == "" && g.release.Spec.PendingHooks != string(apply.PhasePre)
	return g.release.Spec.Rollback > 0 && g.describeManualChange() != "" && (isSame || isPartial && isComplete)
}
