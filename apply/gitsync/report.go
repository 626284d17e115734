package gitsync

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/notify"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// report turns the results of a pass into the status, Events, metrics and notifications.
type report struct {
	*session
	*outcome
	// began is when the work on the commit began, and mark the value of api.AnnotationSync
	// that it answers.
	began  time.Time
	mark   string
	loaded loadResult
}

// newReport returns the report of a pass that has not loaded a commit.
func newReport(s *session) *report {
	return &report{session: s, outcome: &outcome{}, began: time.Now(), mark: s.source.Annotations[api.AnnotationSync]}
}

// publish writes the status, and Events and metrics of what is new in it.
func (r *report) publish(ctx context.Context) error {
	s := &r.source.Status
	r.updateStatus(s)
	if m, ok := r.buildMessage(); ok {
		r.outbox.post(ctx, r.client, m, s.SyncHandled != r.before.SyncHandled || r.source.Generation != r.before.ObservedGeneration)
	}
	if err := r.writeStatus(ctx, *s); err != nil {
		return err
	}

	r.loop.counts.observe(r)
	r.recordEvents(ctx)
	return nil
}

// updateStatus sets the fields and conditions that describe the newest commit.
func (r *report) updateStatus(s *api.SourceStatus) {
	s.ObservedGeneration = r.source.Generation
	s.SyncHandled = r.mark
	meta.RemoveStatusCondition(&s.Conditions, api.SourceReconciling)
	meta.RemoveStatusCondition(&s.Conditions, api.SourceStalled)
	if isUnrestricted(r.source) && r.loop.o.Target.ServesWritKinds() {
		r.setCondition(s, api.SourceUnrestricted, metav1.ConditionTrue, reasonAuthorUnknown, "this Source applies with the controller's rights; set .spec.serviceAccountName")
	} else {
		meta.RemoveStatusCondition(&s.Conditions, api.SourceUnrestricted)
	}
	if r.source.Spec.Suspend {
		r.setCondition(s, api.SourceSuspended, metav1.ConditionTrue, Suspended, "nothing is synced until .spec.suspend is false")
		return
	}
	meta.RemoveStatusCondition(&s.Conditions, api.SourceSuspended)
	if r.failure == nil || r.failure.stage != api.SourceFetched {
		s.Pending, s.Drift = r.pending, r.drift
	}
	if r.loaded.commit.ID != "" {
		s.FetchedRevision = r.loaded.commit.String()
		r.setCondition(s, api.SourceFetched, metav1.ConditionTrue, reasonSucceeded, s.FetchedRevision)
	}
	if r.candidate != nil {
		r.setCondition(s, api.SourceRendered, metav1.ConditionTrue, reasonSucceeded, fmt.Sprintf("%d documents", r.candidate.summary.documents))
	}
	if r.applied {
		r.setAppliedConditions(s)
		return
	}

	stage := api.SourceApplied
	reason, message := ApprovalNeeded, ""
	if f := r.failure; f != nil {
		stage = f.stage
		reason, message = f.reason, describe(f.err)
		s.Failures++
	} else {
		s.Failures = 0
		message = fmt.Sprintf("%s waits for approval %s: it %s", s.FetchedRevision, r.pending.Approval, strings.Join(r.pending.Reasons, "; "))
	}
	r.setCondition(s, stage, metav1.ConditionFalse, reason, message)
	if s.PartialRevision != "" {
		message += "\n" + s.PartialRevision + " is partly applied"
	} else if s.AppliedRevision != "" && (r.release == nil || r.plan == nil || r.describeManualChange() == "") {
		message += "\n" + s.AppliedRevision + " stays applied"
	}
	r.setCondition(s, api.SourceReady, metav1.ConditionFalse, reason, message)
	switch {
	case r.failure == nil:
	case reason == Progressing:
		s.Failures = 0
		r.setCondition(s, api.SourceReconciling, metav1.ConditionTrue, reason, "waiting for a hook, a wave or a canary")
	case r.failure.transient:
		r.setCondition(s, api.SourceReconciling, metav1.ConditionTrue, reasonRetrying, fmt.Sprintf("failed %d times; retrying", s.Failures))
	default:
		r.setCondition(s, api.SourceStalled, metav1.ConditionTrue, reason, "waiting for a new commit or a spec change")
	}
}

// setAppliedConditions reports that the commit is applied, and whether its objects are ready.
func (r *report) setAppliedConditions(s *api.SourceStatus) {
	s.Failures = 0
	message := s.AppliedRevision + " is applied"
	r.setCondition(s, api.SourceApplied, metav1.ConditionTrue, reasonSucceeded, message)
	if len(s.FormerReleases) > 0 {
		message += " (left behind: release " + strings.Join(s.FormerReleases, ", ") + ")"
	}
	if len(r.drift) > 0 && len(r.unready) == 0 {
		r.setCondition(s, api.SourceReady, metav1.ConditionTrue, reasonDrifted, message+", and has drifted: "+strings.Join(r.drift, "; "))
		return
	}
	if len(r.unready) == 0 {
		r.setCondition(s, api.SourceReady, metav1.ConditionTrue, reasonSucceeded, message)
		return
	}
	var objects []string
	for _, o := range r.unready {
		objects = append(objects, fmt.Sprintf("%s: %s", o.Key, o.Status.Message))
	}
	reason, condition := Progressing, api.SourceReconciling
	if slices.ContainsFunc(r.unready, func(x apply.Progress) bool { return x.Status.State.Trouble() }) {
		reason, condition = reasonStuck, api.SourceStalled
	}
	message = strings.Join(phrase.KeepFirst(objects, maxLines), "\n")
	r.setCondition(s, api.SourceReady, metav1.ConditionFalse, reason, message)
	r.setCondition(s, condition, metav1.ConditionTrue, reason, fmt.Sprintf("%d objects are not ready", len(objects)))
}

// recordEvents writes Events of what is new.
func (r *report) recordEvents(ctx context.Context) {
	recordApplyEvents(ctx, r.session, r.outcome)

	s := &r.source.Status
	was, is := meta.FindStatusCondition(r.before.Conditions, api.SourceReady), meta.FindStatusCondition(s.Conditions, api.SourceReady)
	// The message about a failing pod keeps changing, and one Event is enough.
	if is == nil || was != nil && was.Status == is.Status && was.Reason == is.Reason && (was.Message == is.Message || is.Reason == reasonStuck) {
		return
	}
	if is.Status == metav1.ConditionFalse && !hasReason(s, api.SourceReady, Progressing, Suspended) || is.Reason == reasonDrifted {
		r.env.Logger.Warn("not in sync", logSource, r.object.Key().String(), "reason", is.Reason, "message", is.Message)
		r.recordEvent(ctx, corev1.EventTypeWarning, is.Reason, is.Message)
	}
}

// recordApplyEvents writes the Events of a plan that was committed.
func recordApplyEvents(ctx context.Context, s *session, o *outcome) {
	if o.result == nil || o.plan.Empty() {
		return
	}

	commit := s.source.Status.AppliedRevision
	s.env.Logger.Info("applied", logSource, s.object.Key().String(), "commit", commit, "revision", o.result.Revision, "did", o.plan.Counts().String())
	if change := o.describeManualChange(); change != "" {
		s.recordEvent(ctx, corev1.EventTypeWarning, "Reverted", commit+" reverted "+change)
	}

	why := ""
	if o.repeatsApplied(s.before, s.source.Generation) {
		why = ", to correct drift: " + strings.Join(phrase.KeepFirst(o.plan.Differences(), maxLines), "; ")
	}
	s.recordEvent(ctx, corev1.EventTypeNormal, "Applied", fmt.Sprintf("%s at revision %d: %s%s", commit, o.result.Revision, o.plan.Counts(), why))
}

// maxPlaces is how many files or objects a message names.
const maxPlaces = 5

// buildMessage describes the result of a pass for readers outside the cluster. The
// text of an error may quote a Secret's value, so it has only reasons and places.
func (r *report) buildMessage() (m notify.Message, ok bool) {
	s := r.source
	ready := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady)
	if ready == nil || s.Spec.Suspend || ready.Reason == reasonSpec {
		return m, false
	}
	m = notify.Message{Namespace: s.Namespace, Source: s.Name, Repo: s.Spec.Repo, Reason: ready.Reason, Time: r.env.Now().UTC()}
	if r.loaded.reported.ID != "" {
		m.Revision, m.Commit = r.loaded.reported.String(), r.loaded.reported.ID
		m.Ref = git.ParseCommit(m.Revision).Ref
	}
	target := s.Name + " -n " + s.Namespace
	switch rolledBack := s.Status.Rollout != nil && s.Status.Rollout.Failure != ""; {
	case ready.Status == metav1.ConditionTrue:
		m.State, m.Text = notify.Success, "applied and ready"
	case ready.Reason == ApprovalNeeded && rolledBack && r.describeRetry() != "":
		m.State, m.Text = notify.Failure, reasonRolledBack+"; see 'writ sync status "+target+"'"
	case ready.Reason == ApprovalNeeded && r.release != nil && r.plan != nil && r.describeRetry() != "":
		m.State, m.Text = notify.Failure, reasonCanaryFailed+"; see 'writ sync status "+target+"'"
	case ready.Reason == ApprovalNeeded:
		m.State, m.Text = notify.Waiting, "waiting for approval: writ sync approve "+target
	case ready.Reason == Progressing:
		m.State, m.Text = notify.Pending, "rolling out"
	case ready.Reason == DependencyNotReady:
		m.State, m.Text = notify.Pending, "waiting for another Source"
	default:
		m.State, m.Text = notify.Failure, ready.Reason+r.formatPlaces()+"; see 'writ sync status "+target+"'"
	}
	return m, true
}

// formatPlaces names the files and objects that a failure is about.
func (r *report) formatPlaces() string {
	about := r.locateObjects(r.unready)
	if r.failure != nil {
		about = slices.Concat(about, r.failure.places, diag.From(r.failure.err))
	}
	var places []string
	for _, d := range about {
		place := d.Object
		if d.Pos.File != "" {
			place = strings.TrimSpace(d.Pos.String() + " " + place)
		}
		if place != "" && d.Code != "" {
			place += " [" + d.Code + "]"
		}
		if place != "" {
			places = append(places, place)
		}
	}
	places = phrase.KeepFirst(places, maxPlaces)
	if len(places) == 0 {
		return ""
	}
	return ": " + strings.Join(places, ", ")
}
