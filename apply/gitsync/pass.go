package gitsync

import (
	"context"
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
	// mark is the value of api.AnnotationSync that the pass answers.
	mark string
	// offline is set for a pass that works without the repository, and continued is the
	// one that has continued a rollout.
	offline   bool
	continued *pass
	// watchesCanary says that the status describes canary pods that sync does not evaluate.
	watchesCanary bool
	// candidate is nil if the commit could not be fetched or rendered.
	candidate *candidate
	// recorder has the reads of the last plan; it is nil if none was attempted.
	recorder *recorder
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
	// maySettle says that the plan has left nothing for later.
	maySettle bool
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

func (p *pass) fail(stage, reason string, passing bool, err error) {
	p.failure = &failure{stage: stage, reason: reason, err: err, passing: passing}
}

// run does both jobs of a Source, writes its status, and returns when to look again.
func (p *pass) run(ctx context.Context) (time.Duration, error) {
	if p.source.Spec.Suspend {
		return p.reportSuspension(ctx)
	}

	work, cancel := context.WithTimeout(ctx, passTime)
	defer cancel()
	isOutdated := false
	if p.admit(work) {
		if !p.pollLoad(ctx) {
			return p.maintainDuringLoad(work)
		}
		isOutdated = p.isOutdated() // a later request has a pass of its own
		p.runJobs(work)
	} else if !p.memory.load.isRunning() {
		p.memory.load = nil // its commit would be outdated by the time that it can be used
	}
	if ctx.Err() != nil {
		return 0, ctx.Err() // what was interrupted tells nothing
	}
	if err := p.tell(ctx); err != nil {
		return 0, err
	}
	if p.maySettle { // it may plan again, which the status does not wait for
		p.memory.settled = p.settle(work)
	}

	delay := p.again()
	p.memory.due = time.Now().Add(delay)
	if p.continued != nil {
		delay = min(delay, p.continued.again())
	}
	if p.watchesCanary {
		delay = min(delay, canaryInterval)
	}
	if isOutdated {
		delay = time.Millisecond
	}
	return delay, nil
}

// runJobs moves to the newest commit. Unless that succeeds, which also corrects drift,
// it maintains the live revision.
func (p *pass) runJobs(ctx context.Context) {
	if p.candidate != nil {
		p.advance(ctx)
	}

	if p.applied {
		p.recordRevision(&p.source.Status)
		p.reportMaintenance(ctx, nil)
	} else {
		p.maintain(ctx)
	}
	p.trackFormerReleases(ctx)
}

// fork returns a pass of the same Source and status, for another commit.
func (p *pass) fork() *pass {
	return &pass{
		loop: p.loop, env: p.env, object: p.object, source: p.source, before: p.before,
		memory: p.memory, outbox: p.outbox, client: p.client, mark: p.mark, began: time.Now(),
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

// wake looks at the other Sources of a repository than the one being synced, since
// it has another commit.
func (l *Loop) wake(members []object.Key, synced object.Key) {
	for _, k := range members {
		if k == synced {
			continue
		}

		l.mu.Lock()
		if m := l.memories[k]; m != nil {
			m.woken = time.Now()
		}
		l.mu.Unlock()
		l.enqueue(k)
	}
}

// enqueue asks the controller, if there is one, for a pass.
func (l *Loop) enqueue(k object.Key) {
	l.mu.Lock()
	c := l.controller
	l.mu.Unlock()
	if c != nil {
		c.Enqueue(k)
	}
}

// compute plans the commit.
func (p *pass) compute(ctx context.Context) (*apply.Plan, error) {
	if p.candidate.isRecorded {
		return p.computeFromRecord(ctx)
	}

	o, m := p.buildPlanOptions(), &mover{pass: p}
	o.Mover = m
	o.Origin = git.FindOrigin(ctx, p.source.Spec.Repo)
	p.recorder = newRecorder(p.client, o)
	plan, err := apply.Compute(ctx, p.recorder.expose(), p.rendering.Bundle, o)
	if p.source.Status.Awaiting = m.awaited[:min(len(m.awaited), maxAwaited)]; m.failure != nil {
		return nil, fmt.Errorf("%w: %w", errMovesUnknown, m.failure)
	}
	if err != nil {
		return nil, err
	}

	if err := p.confine(ctx, plan); err != nil {
		return nil, err
	}
	return plan, nil
}

var errMovesUnknown = errors.New("find the objects that move between Sources")

// buildPlanOptions returns the options for a plan of the commit.
func (p *pass) buildPlanOptions() apply.Options {
	o := p.buildReleaseOptions(p.rendering.Namespace, p.rendering.Release)
	o.Source = "git " + p.commit.ID[:min(len(p.commit.ID), 12)]
	o.Adopt = p.source.Spec.Adopt
	o.FormerReleases = listReleases(p.before)
	o.SkipCanaries = p.source.SkipsCanaries(p.commit.ID)
	return o
}

// buildReleaseOptions treats what others have set as drift, which is taken over.
func (p *pass) buildReleaseOptions(namespace, release string) apply.Options {
	spec := &p.source.Spec
	var ignored []apply.IgnoreRule
	for _, rule := range spec.IgnoreFields {
		ignored = append(ignored, apply.IgnoreRule(rule))
	}
	return apply.Options{
		Release: release, Namespace: namespace, Target: p.loop.o.Target,
		By:          appliedByPrefix + p.source.Namespace + "/" + p.source.Name,
		ForceFields: []string{"all"}, Orphan: !spec.PrunesRemoved(),
		RevertAdditions: true, IgnoreFields: ignored, Poll: true,
		CheckPrometheusURL: p.loop.checkPrometheusURL,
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
	return s.PartialRevision == "" && p.candidate.matchesApplied(s) &&
		(s.AppliedRevision == p.commit.String() && s.ObservedGeneration == p.source.Generation || !slices.ContainsFunc(p.plan.Objects, changesSecret))
}

func changesSecret(o apply.ObjectPlan) bool {
	return secret.Is(o.Key) && (o.Action == apply.Update || o.Action == apply.Replace)
}

// again is when to look next. What may go away by itself is tried sooner.
func (p *pass) again() time.Duration {
	every := max(p.source.Spec.Every(), firstRetry)
	if len(p.unready) > 0 {
		// Often at first, then ever less: it may take long, or for ever.
		return min(every, max(time.Second, time.Since(p.source.Status.AppliedAt.Time)/4))
	}
	if p.failure != nil && p.failure.reason == reasonCanaryFailed {
		return time.Millisecond // the next pass offers the approval of a retry
	}
	if p.isCanaryRunning() {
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
