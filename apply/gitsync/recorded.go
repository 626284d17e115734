package gitsync

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/internal/phrase"
)

// A release stores the documents of its revision, without Secret values. They can complete a
// rollout that has committed that revision, but not one that is still before it.

// findRecordedCandidate returns the release's revision as the candidate of the rollout.
func (p *pass) findRecordedCandidate(ctx context.Context) (*candidate, error) {
	s := &p.source.Status
	namespace, name, _ := strings.Cut(s.Rollout.Release, "/")
	c := &candidate{
		commit: git.ParseCommit(s.AppliedRevision), signer: s.Signer, spec: getSpecVersion(p.source), isRecorded: true,
		rendering: &Rendering{Release: name, Namespace: namespace, Locate: func(err error) error { return err }},
		made:      &made{release: s.Release, digest: s.Digest, settings: s.SettingsDigest, request: s.SpecDigest},
	}
	if s.PartialRevision != "" || !c.hasBegun(s) {
		return nil, fmt.Errorf("%w, and the release stores documents only after their pre-apply hooks, waves and canaries", errNoCopy)
	}

	trial := p.fork()
	trial.setCandidate(c)
	if _, err := trial.computeFromRecord(ctx); err != nil {
		return nil, fmt.Errorf("%w, and the release's documents do not suffice: %s", errNoCopy, describe(err))
	}
	return c, nil
}

// computeFromRecord plans the rest of the rollout. It removes only what the commit's own plan
// has accepted, because only the repository tells what moves to another Source.
func (p *pass) computeFromRecord(ctx context.Context) (*apply.Plan, error) {
	o := p.buildReleaseOptions(p.rendering.Namespace, p.rendering.Release)
	p.recorder = newRecorder(p.client, o)
	plan, err := apply.ComputeRemainder(ctx, p.recorder.expose(), p.made.digest, o)
	if err != nil {
		return nil, err
	}

	rollout := p.source.Status.Rollout
	for _, o := range plan.Objects {
		isRemoved := o.Action == apply.Delete || o.Action == apply.Orphan
		isAccepted := rollout != nil && slices.Contains(rollout.Pruning, o.Key)
		if isRemoved && !isAccepted {
			return nil, fmt.Errorf("%s may be moving to another Source", o.Key)
		}
	}
	return plan, nil
}

// listUnknownDrift names what maintain cannot compare with its documents. isStopped says that
// a rollout cannot continue.
func (p *pass) listUnknownDrift(ctx context.Context, isStopped bool) (unknown []string) {
	namespace, name, ok := strings.Cut(p.source.Status.Release, "/")
	if !ok {
		return nil
	}
	release, err := getRelease(ctx, p.client, namespace, name)
	if err != nil {
		return []string{"the release, which cannot be read"}
	}

	if bundle, _ := p.findLiveBundle(ctx, release); bundle == nil {
		for _, item := range release.Spec.Inventory {
			if k := buildItemKey(item); secret.Is(k) && item.RetainedFor == 0 {
				unknown = append(unknown, "the values of "+k.String())
			}
		}
	}
	if isStopped {
		for _, k := range release.Spec.Journal.Written {
			unknown = append(unknown, k.String()+" (written by the rollout)")
		}
	}
	return phrase.KeepFirst(unknown, maxLines)
}
