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

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
)

// maintainer continues a begun rollout and repairs drift.
type maintainer struct {
	*session
	maintenance
}

// maintenance is the result of maintain.
type maintenance struct {
	// drift is what differs from the live revision and is not corrected.
	drift []string
	// continued is the outcome of continuing a rollout, if that was attempted at continuedAt.
	continued   *outcome
	continuedAt time.Time
	// watchesCanary says that the status describes canary pods that sync does not evaluate.
	watchesCanary bool
}

// maintain is the job of keeping the live revision true while the newest commit is not
// applied. It needs neither the repository nor that commit, whose outcome is newest.
func maintain(ctx context.Context, shared *session, newest *outcome) maintenance {
	m := maintainer{session: shared, drift: newest.drift}
	s := &m.source.Status
	var problem *failure
	hasTried := newest.recorder != nil && newest.candidate.hasBegun(s)
	if isRollingOut(s) && !hasTried {
		problem = m.continueRollout(ctx)
		m.refreshProgress(problem)
	}
	isStopped := problem != nil && problem.reason == reasonNoCommit

	if m.continued != nil && m.continued.applied {
		m.drift = m.continued.drift
	} else if err := m.repairDrift(ctx); err != nil {
		err = fmt.Errorf("drift of release %s is not corrected: %s", s.Release, describe(err))
		if problem != nil {
			err = fmt.Errorf("%w\n%w", problem.err, err)
		}
		problem = &failure{reason: reasonRepairFailed, err: err}
	}

	if unknown := m.listUnknownDrift(ctx, isStopped); len(unknown) > 0 {
		problem = cmp.Or(problem, &failure{reason: reasonDriftUnknown})
		problem.err = errors.Join(problem.err, fmt.Errorf("drift is unknown for %s", strings.Join(unknown, ", ")))
	}

	s.Drift = m.drift
	reportMaintenance(ctx, shared, problem)
	return m.maintenance
}

// refreshProgress replaces what an earlier pass has said about the rollout's progress by the
// result of continueRollout. A pass that has no commit would leave it there.
func (m *maintainer) refreshProgress(problem *failure) {
	s := &m.source.Status
	status := metav1.ConditionTrue
	reason := reasonSucceeded
	message := s.AppliedRevision + " is applied"
	if problem != nil {
		status = metav1.ConditionFalse
		reason = problem.reason
		message = problem.err.Error()
	}

	if hasReason(s, api.SourceApplied, Progressing, Suspended, reasonNoCommit) {
		m.setCondition(s, api.SourceApplied, status, reason, message)
	}
	if hasReason(s, api.SourceReady, Progressing, Suspended) {
		const loading = "fetching and rendering the newest commit"
		m.setCondition(s, api.SourceReady, metav1.ConditionFalse, Progressing, loading+"; "+message)
		m.setCondition(s, api.SourceReconciling, metav1.ConditionTrue, Progressing, loading)
	}
}

// continueRollout takes a begun rollout further with its own commit. It returns what
// keeps that from being applied, if anything.
func (m *maintainer) continueRollout(ctx context.Context) *failure {
	s := &m.source.Status
	revision := s.Rollout.Revision
	c, err := m.findBegunCandidate(ctx)
	if err != nil {
		var canaries string
		canaries, m.watchesCanary = inspectCanaries(ctx, m.session)
		err = fmt.Errorf("the rollout of %s waits for Git to provide a commit that can be applied: %s%s", revision, describe(err), canaries)
		return &failure{reason: reasonNoCommit, err: err}
	}

	// These belong to the newest commit.
	approval := s.ApprovalHandled
	awaiting := s.Awaiting

	m.continuedAt = time.Now()
	rollout := newAttempt(m.session, c)
	rollout.offline = true
	rollout.applyCandidate(ctx)
	if rollout.applied {
		m.recordRevision(rollout.outcome)
	}
	recordApplyEvents(ctx, m.session, rollout.outcome)

	s.ApprovalHandled = approval
	s.Awaiting = awaiting
	m.continued = rollout.outcome

	if f := rollout.failure; f != nil {
		return &failure{reason: f.reason, err: fmt.Errorf("the rollout of %s: %s", revision, describe(f.err))}
	}
	if rollout.pending != nil {
		return &failure{reason: ApprovalNeeded, err: fmt.Errorf("the rollout of %s is held: it %s", revision, strings.Join(rollout.pending.Reasons, "; "))}
	}
	return nil
}

func (m *maintainer) findBegunCandidate(ctx context.Context) (*candidate, error) {
	s := &m.source.Status
	c, err := restoreCandidate(ctx, m.session, s.Rollout.Revision, &m.memory.begun)
	if errors.Is(err, errNoCopy) {
		return m.findRecordedCandidate(ctx)
	}
	if err == nil && !c.hasBegun(s) {
		return nil, errors.New("the commit now renders other documents")
	}
	return c, err
}

// reportMaintenance sets the condition api.SourceMaintained, with an Event for a new problem.
func reportMaintenance(ctx context.Context, s *session, problem *failure) {
	status := &s.source.Status
	if problem == nil {
		meta.RemoveStatusCondition(&status.Conditions, api.SourceMaintained)
		return
	}

	before := meta.FindStatusCondition(s.before.Conditions, api.SourceMaintained)
	if problem.reason != Progressing && (before == nil || before.Reason != problem.reason) {
		s.recordEvent(ctx, corev1.EventTypeWarning, problem.reason, problem.err.Error())
	}
	s.setCondition(status, api.SourceMaintained, metav1.ConditionFalse, problem.reason, problem.err.Error())
}

// repairDrift makes the live objects match the current revision of the Source's release,
// or sets m.drift if it may not.
func (m *maintainer) repairDrift(ctx context.Context) error {
	namespace, name, ok := strings.Cut(m.source.Status.Release, "/")
	if !ok {
		return nil
	}
	release, err := getRelease(ctx, m.client, m.source.Status.Release)
	if err != nil || release.Spec.Revision == 0 || m.isSyncedByOther(release) {
		return err
	}

	bundle, digest := m.findLiveBundle(ctx, release)
	if m.memory.repaired.isCurrent(ctx, m.session, digest) {
		return nil
	}

	options := m.buildReleaseOptions(namespace, name)
	reader := newRecorder(m.client, options)
	plan, err := apply.ComputeRepair(ctx, reader.expose(), bundle, options)
	if err == nil && bundle != nil && len(listUnexplainedRestarts(plan)) > 0 {
		// This version of Writ compiles the bundle differently, which needs approval.
		plan, err = apply.ComputeRepair(ctx, reader.expose(), nil, options)
	}
	if err != nil {
		return err
	}
	if plan.Empty() {
		m.memory.repaired = &settled{getSpecVersion(m.source), digest, reader.reads}
		return nil
	}

	m.drift = phrase.KeepFirst(plan.Differences(), maxLines)
	if m.source.Spec.Drift == "report" {
		return nil
	}
	if held := reasons(plan, m.source.Spec.Gates); len(held) > 0 {
		return fmt.Errorf("the correction needs approval as part of a commit's plan: it %s", strings.Join(phrase.KeepFirst(held, maxLines), "; "))
	}
	if _, err := apply.Apply(ctx, m.client, plan, apply.CommitOptions{Accept: consentTo(plan)}); err != nil {
		return err
	}

	m.env.Logger.Info("repaired", logSource, m.object.Key().String(), "revision", release.Spec.Revision, "did", plan.Counts().String())
	m.recordEvent(ctx, corev1.EventTypeNormal, "Repaired", fmt.Sprintf("restored revision %d: %s", release.Spec.Revision, strings.Join(m.drift, "; ")))
	m.drift = nil
	return nil
}

// findLiveBundle returns the rendering of the release's current revision with its
// summary.whole, or nil if only the recorded documents are available.
func (m *maintainer) findLiveBundle(ctx context.Context, release *api.Release) (*render.Bundle, string) {
	s := &m.source.Status
	if release.Spec.Rollback > 0 || release.Spec.Digest != s.Digest {
		return nil, ""
	}
	// After a restart all loads may be slow, and rendering twice would make that worse.
	if m.memory.load != nil && m.memory.live.revision != s.AppliedRevision {
		return nil, ""
	}

	c, err := restoreCandidate(ctx, m.session, s.AppliedRevision, &m.memory.live)
	if err != nil || !c.matchesApplied(s) || !c.hasAppliedOrigin(s) {
		return nil, ""
	}
	return c.rendering.Bundle, c.summary.whole
}

// isSyncedByOther reports whether another Source has claimed a release or, if none has
// claimed it yet, has applied it last.
func (s *session) isSyncedByOther(release *api.Release) bool {
	s.loop.mu.Lock()
	defer s.loop.mu.Unlock()
	if holder, ok := s.loop.holders[release.Namespace+"/"+release.Name]; ok {
		return holder != keyOf(s.source)
	}

	by, isSource := strings.CutPrefix(release.Spec.AppliedBy, appliedByPrefix)
	return isSource && by != s.source.Namespace+"/"+s.source.Name
}

// A release stores the documents of its revision, without Secret values. They can complete a
// rollout that has committed that revision, but not one that is still before it.

// findRecordedCandidate returns the release's revision as the candidate of the rollout.
func (m *maintainer) findRecordedCandidate(ctx context.Context) (*candidate, error) {
	s := &m.source.Status
	namespace, name, _ := strings.Cut(s.Rollout.Release, "/")
	c := &candidate{
		commit: git.ParseCommit(s.AppliedRevision), signer: s.Signer, spec: getSpecVersion(m.source), isRecorded: true,
		rendering: &Rendering{Release: name, Namespace: namespace, Locate: func(err error) error { return err }},
		summary:   summary{release: s.Release, digest: s.Digest, settings: s.SettingsDigest, request: s.SpecDigest},
	}
	if s.PartialRevision != "" || !c.hasBegun(s) {
		return nil, fmt.Errorf("%w, and the release stores documents only after their pre-apply hooks, waves and canaries", errNoCopy)
	}

	if _, err := newAttempt(m.session, c).computeFromRecord(ctx); err != nil {
		return nil, fmt.Errorf("%w, and the release's documents do not suffice: %s", errNoCopy, describe(err))
	}
	return c, nil
}

// listUnknownDrift names what maintain cannot compare with its documents. isStopped says that
// a rollout cannot continue.
func (m *maintainer) listUnknownDrift(ctx context.Context, isStopped bool) (unknown []string) {
	if !strings.Contains(m.source.Status.Release, "/") {
		return nil
	}
	release, err := getRelease(ctx, m.client, m.source.Status.Release)
	if err != nil {
		return []string{"the release, which cannot be read"}
	}

	if bundle, _ := m.findLiveBundle(ctx, release); bundle == nil {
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
