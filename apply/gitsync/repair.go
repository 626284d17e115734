package gitsync

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
)

// repairDrift makes the live objects match the current revision of the Source's release,
// or sets p.drift if it may not.
func (p *pass) repairDrift(ctx context.Context) error {
	namespace, name, ok := strings.Cut(p.source.Status.Release, "/")
	if !ok {
		return nil
	}
	release, err := getRelease(ctx, p.client, namespace, name)
	if err != nil || release.Spec.Revision == 0 || p.isSyncedByOther(release) {
		return err
	}

	bundle, digest := p.findLiveBundle(ctx, release)
	if p.memory.repaired.isCurrent(ctx, p, digest) {
		return nil
	}

	options := p.buildReleaseOptions(namespace, name)
	reader := newRecorder(p.client, options)
	plan, err := apply.ComputeRepair(ctx, reader.expose(), bundle, options)
	if err == nil && bundle != nil && len(listUnexplainedRestarts(plan)) > 0 {
		// This version of Writ compiles the bundle differently, which needs approval.
		plan, err = apply.ComputeRepair(ctx, reader.expose(), nil, options)
	}
	if err != nil {
		return err
	}
	if plan.Empty() {
		p.memory.repaired = &settled{getSpecVersion(p.source), digest, reader.reads}
		return nil
	}

	p.drift = phrase.KeepFirst(plan.Differences(), maxLines)
	if p.source.Spec.Drift == "report" {
		return nil
	}
	if held := reasons(plan, p.source.Spec.Gates); len(held) > 0 {
		return fmt.Errorf("the correction needs approval as part of a commit's plan: it %s", strings.Join(phrase.KeepFirst(held, maxLines), "; "))
	}
	if _, err := apply.Apply(ctx, p.client, plan, apply.CommitOptions{Accept: consentTo(plan)}); err != nil {
		return err
	}

	p.env.Logger.Info("repaired", logSource, p.object.Key().String(), "revision", release.Spec.Revision, "did", plan.Counts().String())
	p.recordEvent(ctx, corev1.EventTypeNormal, "Repaired", fmt.Sprintf("restored revision %d: %s", release.Spec.Revision, strings.Join(p.drift, "; ")))
	p.drift = nil
	return nil
}

// findLiveBundle returns the rendering of the release's current revision with its
// made.whole, or nil if only the recorded documents are available.
func (p *pass) findLiveBundle(ctx context.Context, release *api.Release) (*render.Bundle, string) {
	s := &p.source.Status
	if release.Spec.Rollback > 0 || release.Spec.Digest != s.Digest {
		return nil, ""
	}
	// After a restart all loads may be slow, and rendering twice would make that worse.
	if p.memory.load != nil && p.memory.live.revision != s.AppliedRevision {
		return nil, ""
	}

	c, err := p.restoreCandidate(ctx, s.AppliedRevision, &p.memory.live)
	if err != nil || !c.matchesApplied(s) || !c.hasAppliedOrigin(s) {
		return nil, ""
	}
	return c.rendering.Bundle, c.made.whole
}

// isSyncedByOther reports whether another Source has claimed a release or, if none has
// claimed it yet, has applied it last.
func (p *pass) isSyncedByOther(release *api.Release) bool {
	p.loop.mu.Lock()
	defer p.loop.mu.Unlock()
	if holder, ok := p.loop.holders[release.Namespace+"/"+release.Name]; ok {
		return holder != keyOf(p.source)
	}

	by, isSource := strings.CutPrefix(release.Spec.AppliedBy, appliedByPrefix)
	return isSource && by != p.source.Namespace+"/"+p.source.Name
}
