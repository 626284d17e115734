package gitsync

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
)

// A rollout takes several passes. Each runs the stages of a new plan, and the status
// has what that plan cannot know: see api.SourceRollout.

// maxRollbackWait bounds how long a pass waits for a rollback to become ready.
const maxRollbackWait = 3 * time.Minute

// omitAccepted returns the plan without the deletions that an earlier pass accepted
// and deferred. Those need no second approval, and are not drift.
func (p *pass) omitAccepted() *apply.Plan {
	rollout := p.before.Rollout
	if rollout == nil || len(rollout.Pruning) == 0 {
		return p.plan
	}
	rest := *p.plan
	rest.Objects = slices.DeleteFunc(slices.Clone(rest.Objects), func(o apply.ObjectPlan) bool {
		return o.Action == apply.Delete && slices.Contains(rollout.Pruning, o.Key)
	})
	return &rest
}

// omitCorrections turns the updates of the plan into no change, so that a rollout can
// complete while drift is only reported. It reports whether that leaves no correction.
func (p *pass) omitCorrections() bool {
	if slices.ContainsFunc(p.changes.Objects, func(o apply.ObjectPlan) bool { return isWrite(o) && o.Action != apply.Update }) {
		return false
	}
	rest := *p.plan
	rest.Objects = slices.Clone(rest.Objects)
	for i, o := range rest.Objects {
		if o.Action == apply.Update {
			rest.Objects[i] = apply.ObjectPlan{Key: o.Key, Action: apply.Unchanged, Base: o.Base, NoWait: o.NoWait}
		}
	}
	p.plan = &rest
	p.changes = p.omitAccepted()
	return true
}

// beginRollout records a plan that is about to be applied.
func (p *pass) beginRollout() {
	s := &p.source.Status
	next := api.SourceRollout{}
	if s.Rollout != nil && s.Rollout.Failure == "" && !isUndoneByHand(s.Rollout, p.release) {
		next = *s.Rollout
	} else if p.before.Release == p.made.release {
		next.ReadyRevision, next.ReadyCommit = p.release.Spec.Revision, s.AppliedRevision
	} else if isManualRollback(p.release) {
		next.ReadyRevision = p.release.Spec.Revision // so that it does not count as undoing this rollout
	}
	if isNew := p.plan.Record != nil && !p.plan.Record.Amends && !p.changes.Empty(); isNew && !p.candidate.matchesRollout(&next) {
		next.SettingsDigest = p.made.settings
		next.Digest, next.StartedAt = p.made.digest, metav1.NewTime(p.env.Now().UTC()).Rfc3339Copy()
		next.Created = p.listCreated()
		p.memory.undone = p.plan
	}
	next.Pruning, next.Approved = p.plan.ListDeferred(), p.approved
	for _, policy := range p.plan.RolloutPolicies {
		next.Pruning = append(next.Pruning, policy.Key())
	}
	next.Revision = p.commit.String()
	next.Release = p.made.release
	s.Rollout = &next
	s.CanaryLogs = nil
	p.memory.begun = restoration{revision: next.Revision, candidate: p.candidate}
}

// maxCreated bounds api.SourceRollout.Created. After a restart, a rollback keeps the other objects.
const maxCreated = 1000

// listCreated returns the objects that the plan creates, if a rollback may have to delete them.
func (p *pass) listCreated() (created []object.Key) {
	if p.source.Spec.RollbackAfter == "" {
		return nil
	}

	for _, o := range p.plan.Objects {
		if o.Action == apply.Create && len(created) < maxCreated {
			created = append(created, o.Key)
		}
	}
	return created
}

// findUndonePlan returns the plan that began the rollout. After a restart, it returns the
// current plan instead, in which the objects that the rollout has created count as new.
func (p *pass) findUndonePlan() *apply.Plan {
	if p.memory.undone != nil {
		return p.memory.undone
	}

	undone := *p.plan
	undone.Objects = slices.Clone(undone.Objects)
	for i, o := range undone.Objects {
		if slices.Contains(p.source.Status.Rollout.Created, o.Key) {
			undone.Objects[i] = apply.ObjectPlan{Key: o.Key, Action: apply.Create}
		}
	}
	return &undone
}

// buildRunOptions returns how this pass runs the stages.
func (p *pass) buildRunOptions() apply.RunOptions {
	rollout := p.source.Status.Rollout
	o := apply.RunOptions{
		Poll: true, Timeout: hookTimeout,
		Bundle: p.rendering.Bundle, Accept: consentTo(p.plan), Hooks: &apply.HookOptions{Timeout: hookTimeout, NoRetry: true},
	}
	limit, _ := time.ParseDuration(p.source.Spec.RollbackAfter) // admission has validated it
	hasReadyCommit := rollout.ReadyRevision > 0 && rollout.ReadyCommit != ""
	if limit > 0 && p.candidate.matchesRollout(rollout) && hasReadyCommit {
		o.Rollback = &apply.RollbackOptions{
			Options: p.buildPlanOptions(), Revision: rollout.ReadyRevision, KeepData: true,
			NotBefore: rollout.StartedAt.Add(limit), Timeout: min(limit, maxRollbackWait),
		}
		o.Rollback.Undoes = p.findUndonePlan()
	}
	return o
}

// endRollout records a Run that has completed all its stages.
func (p *pass) endRollout(run *apply.Run) {
	p.source.Status.Rollout, p.memory.undone = nil, nil
	for _, x := range run.Unverified {
		p.source.Status.Warnings = append(p.source.Status.Warnings, fmt.Sprintf("%s is %s", x.Key, x.Status.Message))
	}
	p.source.Status.Warnings = phrase.KeepFirst(append(p.source.Status.Warnings, run.Warnings...), maxLines)
	for _, x := range run.Unconfirmed {
		p.source.Status.Warnings = phrase.KeepFirst(append(p.source.Status.Warnings, fmt.Sprintf("%s is not confirmed: %s", x.Key, x.Status.Message)), maxLines)
	}
	if len(run.Unpruned) == 0 {
		return
	}
	// The commit is ready, so what is left has no deadline.
	rollout := &api.SourceRollout{ReadyRevision: p.release.Spec.Revision, ReadyCommit: p.commit.String(), Revision: p.commit.String(), Release: p.made.release}
	if run.Result != nil {
		rollout.ReadyRevision = max(rollout.ReadyRevision, run.Result.Release)
	}
	for _, kept := range run.Unpruned {
		rollout.Pruning = append(rollout.Pruning, kept.Key)
		p.source.Status.Warnings = append(p.source.Status.Warnings, fmt.Sprintf("%s is not deleted yet: %s", kept.Key, kept.Status.Message))
	}
	p.source.Status.Rollout, p.source.Status.Warnings = rollout, phrase.KeepFirst(p.source.Status.Warnings, maxLines)
}

// reportRollback records a rollout that has failed. Once it is rolled back, its
// documents are applied again only with an approval.
func (p *pass) reportRollback(e *apply.RollbackError) {
	s, cause := &p.source.Status, describeFailure(e.Cause)
	message := fmt.Sprintf("%s\n%s", e.Describe(), cause)
	if e.Err != nil {
		message += "\nthe rollback: " + describeFailure(e.Err)
	}
	p.result = nil
	if !e.Committed {
		p.fail(api.SourceApplied, reasonRollbackFailed, true, errors.New(message))
		p.failure.places = p.locateFailure(e.Cause)
		return
	}
	rollout := *s.Rollout
	rollout.Failure, rollout.Pruning = strings.Join(phrase.KeepFirst(strings.Split(cause, "\n"), maxLines), "; "), nil
	rollout.Created = nil
	if len(e.Kept) > 0 {
		rollout.Failure += "; " + e.Describe()
	}
	s.Rollout, s.AppliedRevision, s.Digest, s.PartialRevision, p.memory.undone = &rollout, rollout.ReadyCommit, "", "", nil
	s.AppliedAt = metav1.NewTime(p.env.Now().UTC()).Rfc3339Copy()
	p.fail(api.SourceApplied, reasonRolledBack, true, errors.New(message))
	p.failure.places = p.locateFailure(e.Cause)
}

func describeFailure(err error) string {
	if wave, ok := errors.AsType[*apply.WaveError](err); ok {
		err = wave.Err
	}
	var pending *apply.WaitError
	if !errors.As(err, &pending) {
		return describe(err)
	}
	var lines []string
	for _, note := range pending.Diagnostic("").Notes {
		lines = append(lines, note.Text)
	}
	return cmp.Or(strings.Join(lines, "\n"), err.Error())
}

// describeRetry returns a reason for approval if the plan repeats a failed rollout.
func (p *pass) describeRetry() string {
	if c := p.release.Spec.Canary; c != nil && c.Failure != "" && c.Digest == p.plan.Digest && p.plan.HasCanaries() {
		return "retries the failed canary of " + c.Failure
	}
	rollout := p.before.Rollout
	if rollout == nil || rollout.Failure == "" || !p.candidate.matchesRollout(rollout) {
		return ""
	}
	return fmt.Sprintf("retries what revision %d rolled back: %s", p.release.Spec.Revision, rollout.Failure)
}
