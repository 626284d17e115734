package gitsync

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// pass is one look at a Source: what it finds out and does is written into the
// fields, of which tell makes the status.
type pass struct {
	loop   *Loop
	env    controller.Env
	object object.Object
	source *api.Source
	before *api.SourceStatus
	memory *memory
	outbox *outbox
	began  time.Time
	// client has the rights of the Source, and env.Client those of the controller.
	client api.Client
	// release is the record that the plan starts from.
	release *api.Release

	// commit is what was fetched; signer whose signature it has.
	commit git.Commit
	signer string
	// reported is what notifications are about: commit, or one whose signature is refused.
	reported git.Commit
	// siblings are the Sources to wake: those of a new commit, and of a moved object.
	siblings []object.Key
	// rendering is what the commit is in the Source's environment, and made what is
	// told of it.
	rendering *Rendering
	made      *made
	// applied says that the cluster is as the rendering; result is set when it
	// was brought there now, by plan.
	applied bool
	plan    *apply.Plan
	result  *apply.Result
	// changes is plan without what earlier passes have accepted.
	changes *apply.Plan
	// unready are the applied objects that are not yet as they are to be, or never
	// will.
	unready []apply.Progress
	// pending is a plan that waits for approval, and drift what is only reported.
	pending *api.SourcePending
	drift   []string
	// approved is for api.SourceRollout.
	approved []string
	failure  *failure
}

// made is a rendering in short.
type made struct {
	release, digest string
	documents       int
	// secrets is a digest of the Secrets, which digest does not cover. It stays in
	// memory.
	secrets [sha256.Size]byte
}

// failure is what kept a pass from applying. stage is the condition that is not
// true for it.
type failure struct {
	stage, reason string
	err           error
	// passing says that it may go away by itself.
	passing bool
	// places are the files and objects that it is about, if err has only their text.
	places diag.List
}

// Reasons of Ready that others look at: what was applied is on its way, or a plan
// waits for somebody.
const (
	Progressing    = "Progressing"
	ApprovalNeeded = "ApprovalNeeded"
	// DependencyNotReady means that a Source in spec.dependsOn is awaited.
	DependencyNotReady = "DependencyNotReady"
)

// The reasons of failures, besides those of package git.
const (
	reasonSpec      = "InvalidSpec"
	reasonIdentity  = "IdentityUnavailable"
	reasonCycle     = "DependencyCycle"
	reasonPartial   = "PartiallyApplied"
	reasonHook      = "HookFailed"
	reasonSecret    = "SecretInvalid"
	reasonRender    = "RenderFailed"
	reasonDecrypt   = "DecryptionFailed"
	reasonTaken     = "ReleaseTaken"
	reasonRefused   = "PlanRefused"
	reasonCluster   = "ClusterFailed"
	reasonDrifted   = "Drifted"
	reasonStuck     = "Unhealthy"
	reasonSucceeded = "Succeeded"

	reasonCanaryFailed   = "CanaryFailed"
	reasonRolledBack     = "RolledBack"
	reasonRollbackFailed = "RollbackFailed"
)

func (p *pass) fail(stage, reason string, passing bool, err error) {
	p.failure = &failure{stage: stage, reason: reason, err: err, passing: passing}
}

// run goes from the repository to the cluster as far as it gets.
func (p *pass) run(ctx context.Context) {
	if !p.admit(ctx) || !p.read(ctx) {
		return
	}
	if s := p.memory.settled; s.same(p) && s.holds(ctx, p.client) {
		s.commit, p.applied = p.commit.ID, true
		return
	}
	p.memory.settled = nil
	if !p.checkDependencies(ctx) {
		return
	}
	var err error
	// The release is read last, so that a rollback is either seen or makes the plan stale.
	if p.plan, err = p.compute(ctx); err == nil {
		p.release, err = getRelease(ctx, p.client, p.rendering.Namespace, p.rendering.Release)
	}
	if err != nil {
		p.refused(err)
		return
	}
	p.source.Status.Warnings = bounded(p.plan.Warnings)
	// Claiming after the dry run keeps a Source without rights from blocking the owner.
	if err := p.loop.claim(ctx, p.env.Client, p.source, p.made.release, p.release); err != nil {
		p.fail(api.SourceApplied, reasonTaken, transient(err), err)
		return
	}
	p.changes = p.omitAccepted()
	if !p.changes.Empty() && len(p.plan.Stages) == 0 && p.same(&p.source.Status) && p.source.Spec.Drift == "report" {
		if p.drift = bounded(p.changes.Differences()); p.before.Rollout == nil || !p.omitCorrections() {
			p.applied = true
			return
		}
	}
	if p.pending = p.hold(); p.pending == nil {
		p.runStages(ctx)
	}
}

// admit validates the Source and connects with its identity.
func (p *pass) admit(ctx context.Context) bool {
	if !p.loop.o.Target.ServesWritKinds() { // the CRD checks little more than types
		for _, problem := range admission.ValidateForWrit(api.SourceKind, p.object, p.object.Tree(), object.Object{}).Problems {
			if strings.HasPrefix(problem.Path, ".spec") {
				p.fail(api.SourceFetched, reasonSpec, false, errors.New(problem.String()))
				return false
			}
		}
	}
	var err error
	if p.client, err = p.loop.connectAs(ctx, p.env.Client, p.source); err != nil {
		p.fail(api.SourceApplied, reasonIdentity, true, err)
	}
	return err == nil
}

// stuck says that something was applied that will not be ready without help.
func (p *pass) stuck() bool {
	return slices.ContainsFunc(p.unready, func(x apply.Progress) bool { return x.Status.State.Trouble() })
}

// read fetches the commit and makes its documents. It is false when there is
// nothing more to do: for a failure, or since all is as it was.
func (p *pass) read(ctx context.Context) bool {
	spec := &p.source.Spec
	remote, err := p.remote(ctx)
	if err != nil {
		p.fail(api.SourceFetched, reasonSecret, true, err)
		return false
	}
	r := p.loop.join(p.source, p.memory)
	signers := git.Signers{}
	if spec.Verify != nil {
		signers = git.Signers{AllowedSigners: spec.Verify.AllowedSigners, OpenPGP: spec.Verify.OpenPGPKeys}
	}
	tree, moved, err := r.open(ctx, p.loop.o, remote, signers, p.loop.wanted(p.memory))
	defer func() { tree.close() }()
	if moved {
		p.siblings = p.loop.members(r.id, tree.changed)
	}
	p.memory.fetched = tree.fetched
	if err == nil || git.ReasonOf(err) == git.Unverified {
		p.reported = tree.Commit
	}
	if err != nil {
		reason := git.ReasonOf(err)
		p.fail(api.SourceFetched, string(reason), reason == git.Unreachable || reason == git.Failed, err)
		return false
	}
	p.commit, p.signer = tree.Commit, tree.signer
	p.source.Status.SkippedSubmodules = bounded(tree.skipped)
	if s := p.memory.settled; s.of(p) && s.holds(ctx, p.client) {
		p.made, p.applied = &s.made, true
		return false
	}
	p.rendering, err = r.render(ctx, p.loop, p.source, tree.tree)
	if err != nil {
		p.fail(api.SourceRendered, reasonRender, ctx.Err() != nil, err)
		return false
	}
	if err := p.decryptRendering(ctx); err != nil {
		p.fail(api.SourceRendered, reasonDecrypt, true, err)
		return false
	}
	p.made = &made{p.rendering.Namespace + "/" + p.rendering.Release, p.rendering.Digest, len(p.rendering.Documents), sha256.Sum256(p.rendering.Secrets())}
	return true
}

// wake looks at the other Sources of a repository than the one being synced, since
// it has another commit.
func (l *Loop) wake(members []object.Key, synced object.Key) {
	l.mu.Lock()
	c := l.controller
	l.mu.Unlock()
	if c == nil {
		return
	}
	for _, k := range members {
		if k != synced {
			c.Enqueue(k)
		}
	}
}

// compute plans the commit.
func (p *pass) compute(ctx context.Context) (*apply.Plan, error) {
	o, m := p.buildPlanOptions(), &mover{pass: p, documents: map[object.Key]map[object.Key]bool{}}
	o.Mover = m
	plan, err := apply.Compute(ctx, p.client, p.rendering.Bundle, o)
	if p.source.Status.Awaiting = m.awaited[:min(len(m.awaited), maxAwaited)]; m.failure != nil {
		return nil, fmt.Errorf("%w: %w", errMovesUnknown, m.failure)
	}
	return plan, err
}

var errMovesUnknown = errors.New("find the objects that move between Sources")

// buildPlanOptions treats what others have set as drift, which is taken over.
func (p *pass) buildPlanOptions() apply.Options {
	spec := &p.source.Spec
	var ignored []apply.IgnoreRule
	for _, rule := range spec.IgnoreFields {
		ignored = append(ignored, apply.IgnoreRule(rule))
	}
	return apply.Options{
		Release: p.rendering.Release, Namespace: p.rendering.Namespace, Target: p.loop.o.Target,
		By: appliedByPrefix + p.source.Namespace + "/" + p.source.Name, Source: "git " + p.commit.ID[:min(len(p.commit.ID), 12)],
		Adopt: spec.Adopt, ForceFields: []string{"all"}, Orphan: !spec.PrunesRemoved(),
		RevertAdditions: true, IgnoreFields: ignored, Poll: true,
	}
}

// refused sorts what a plan or its commit failed on.
func (p *pass) refused(err error) {
	var stale *apply.StaleError
	switch {
	case errors.As(err, &stale), apierrors.IsConflict(err), transient(err), errors.Is(err, errMovesUnknown):
		p.fail(api.SourceApplied, reasonCluster, true, err)
	default:
		p.fail(api.SourceApplied, reasonRefused, false, suggestNamespace(p.source, p.rendering, err))
	}
}

// transient says that it is the cluster, or the way to it, that failed.
func transient(err error) bool {
	return apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsInternalError(err) || apierrors.IsUnauthorized(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// same says that the documents are those that were applied last, by the status of
// then. It does not tell values of Secrets, which another commit or spec may have
// changed.
func (p *pass) same(s *api.SourceStatus) bool {
	return s.PartialRevision == "" && s.Digest == p.made.digest && s.Release == p.made.release &&
		(s.AppliedRevision == p.commit.String() && s.ObservedGeneration == p.source.Generation || !slices.ContainsFunc(p.plan.Objects, changesSecret))
}

func changesSecret(o apply.ObjectPlan) bool {
	return secret.Is(o.Key) && (o.Action == apply.Update || o.Action == apply.Replace)
}

// again is when to look next. What may go away by itself is tried sooner.
func (p *pass) again() time.Duration {
	every := max(p.source.Spec.Every(), firstRetry)
	if len(p.unready) > 0 {
		if p.awaitsExpiringJob() {
			every = min(every, expiringJobInterval)
		}
		// Often at first, then ever less: it may take long, or for ever.
		return min(every, max(time.Second, time.Since(p.source.Status.AppliedAt.Time)/4))
	}
	if p.failure != nil && p.failure.reason == reasonCanaryFailed {
		return time.Millisecond // the next pass offers the approval of a retry
	}
	if p.memory.observed.After(p.began) {
		return min(every, canaryInterval)
	}
	if r := p.source.Status.Rollout; p.failure != nil && p.failure.reason == Progressing && r != nil && p.plan.HasWaves() {
		return min(every, max(time.Second, time.Since(r.StartedAt.Time)/4))
	}
	if p.failure == nil || !p.failure.passing {
		return every
	}
	return min(every, firstRetry<<min(p.source.Status.Failures, 16))
}
