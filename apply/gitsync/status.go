package gitsync

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// maxMessage bounds a condition's message, in bytes.
const maxMessage = 4096

// logSource is the attribute key of log lines.
const logSource = "source"

// tell writes the status, and Events and metrics of what is new in it.
func (p *pass) tell(ctx context.Context) error {
	p.judge(&p.source.Status)
	if m, ok := p.buildMessage(); ok {
		p.outbox.post(ctx, p.client, m, p.source.Status.SyncHandled != p.before.SyncHandled || p.source.Generation != p.before.ObservedGeneration)
	}
	if err := p.writeStatus(ctx, p.source.Status); err != nil {
		return err
	}
	p.loop.counts.observe(p)
	p.record(ctx)
	return nil
}

// writeStatus stores a status with the current deliveries.
func (p *pass) writeStatus(ctx context.Context, status api.SourceStatus) (err error) {
	p.outbox.writing.Lock()
	defer p.outbox.writing.Unlock()
	status.Notifications = p.outbox.listDeliveries()
	p.object, err = p.loop.storeStatus(ctx, p.env.Client, p.object, status)
	return err
}

// storeStatus stores a status if it differs from that of o, whatever has happened to
// the spec. It returns the object for the next call.
func (l *Loop) storeStatus(ctx context.Context, c api.Client, o object.Object, status api.SourceStatus) (object.Object, error) {
	op, changed, err := controller.StatusOperation(o, status)
	if err != nil || !changed {
		return o, err
	}
	if l.o.Target.IsTransactional() {
		_, err = c.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
		return o, err
	}
	// Custom resources cannot be updated without a resourceVersion.
	for live, tree := o, op.Object.Tree(); ; {
		tree["metadata"] = live.Tree()["metadata"]
		next, err := object.FromTree(tree)
		if err != nil {
			return o, err
		}
		if next, err = c.UpdateStatus(ctx, next); err == nil {
			return next, nil
		}
		if !apierrors.IsConflict(err) {
			return o, err
		}
		conflict := err
		if live, err = c.Get(ctx, o.Key()); err != nil || live.Meta().UID != op.UID {
			return o, cmp.Or(err, conflict)
		}
	}
}

// describeUnrecorded returns the result of a pass whose status could not be written.
func (p *pass) describeUnrecorded() string {
	if c := meta.FindStatusCondition(p.source.Status.Conditions, api.SourceReady); c != nil {
		return "; the result was " + c.Reason + ": " + c.Message
	}
	return ""
}

// judge brings a status up to what the pass has found.
func (p *pass) judge(s *api.SourceStatus) {
	s.ObservedGeneration = p.source.Generation
	s.SyncHandled = p.mark
	meta.RemoveStatusCondition(&s.Conditions, api.SourceReconciling)
	meta.RemoveStatusCondition(&s.Conditions, api.SourceStalled)
	if isUnrestricted(p.source) && p.loop.o.Target.ServesWritKinds() {
		p.set(s, api.SourceUnrestricted, metav1.ConditionTrue, reasonAuthorUnknown, "this Source applies with the controller's rights; set .spec.serviceAccountName")
	} else {
		meta.RemoveStatusCondition(&s.Conditions, api.SourceUnrestricted)
	}
	if p.source.Spec.Suspend {
		p.set(s, api.SourceSuspended, metav1.ConditionTrue, Suspended, "nothing is synced until .spec.suspend is false")
		return
	}
	meta.RemoveStatusCondition(&s.Conditions, api.SourceSuspended)
	if p.failure == nil || p.failure.stage != api.SourceFetched {
		s.Pending, s.Drift = p.pending, p.drift
	}
	if p.commit.ID != "" {
		s.FetchedRevision = p.commit.String()
		p.set(s, api.SourceFetched, metav1.ConditionTrue, reasonSucceeded, s.FetchedRevision)
	}
	if p.made != nil {
		p.set(s, api.SourceRendered, metav1.ConditionTrue, reasonSucceeded, fmt.Sprintf("%d documents", p.made.documents))
	}
	if p.applied {
		p.praise(s)
		return
	}
	reason, message := ApprovalNeeded, ""
	if f := p.failure; f != nil {
		reason, message = f.reason, describe(f.err)
		s.Failures++
	} else {
		s.Failures = 0
		message = fmt.Sprintf("%s waits for approval %s: it %s", s.FetchedRevision, p.pending.Approval, strings.Join(p.pending.Reasons, "; "))
	}
	stage := api.SourceApplied
	if p.failure != nil {
		stage = p.failure.stage
	}
	p.set(s, stage, metav1.ConditionFalse, reason, message)
	if s.PartialRevision != "" {
		message += "\n" + s.PartialRevision + " is partly applied"
	} else if s.AppliedRevision != "" && (p.release == nil || p.describeManualChange() == "") {
		message += "\n" + s.AppliedRevision + " stays applied"
	}
	p.set(s, api.SourceReady, metav1.ConditionFalse, reason, message)
	switch {
	case p.failure == nil:
	case reason == Progressing:
		s.Failures = 0
		p.set(s, api.SourceReconciling, metav1.ConditionTrue, reason, "waiting for a hook, a wave or a canary")
	case p.failure.passing:
		p.set(s, api.SourceReconciling, metav1.ConditionTrue, reasonRetrying, fmt.Sprintf("failed %d times; retrying", s.Failures))
	default:
		p.set(s, api.SourceStalled, metav1.ConditionTrue, reason, "waiting for a new commit or a spec change")
	}
}

// recordRevision notes that the objects of the commit are applied.
func (p *pass) recordRevision(s *api.SourceStatus) {
	s.PartialRevision = ""
	if p.result != nil || s.AppliedAt.IsZero() {
		s.AppliedAt = metav1.NewTime(p.env.Now().UTC()).Rfc3339Copy()
	}
	s.AppliedRevision, s.Digest, s.Release, s.Signer = p.commit.String(), p.made.digest, p.made.release, p.signer
	s.SettingsDigest = p.made.settings
	s.SpecDigest = p.made.request
	p.memory.live = restoration{revision: s.AppliedRevision, candidate: p.candidate}
	if s.Rollout == nil {
		p.memory.begun = restoration{}
	}
}

// praise says that the cluster is as the repository, and how its objects are.
func (p *pass) praise(s *api.SourceStatus) {
	s.Failures = 0
	message := s.AppliedRevision + " is applied"
	p.set(s, api.SourceApplied, metav1.ConditionTrue, reasonSucceeded, message)
	if len(s.FormerReleases) > 0 {
		message += " (left behind: release " + strings.Join(s.FormerReleases, ", ") + ")"
	}
	if len(p.drift) > 0 && len(p.unready) == 0 {
		p.set(s, api.SourceReady, metav1.ConditionTrue, reasonDrifted, message+", and has drifted: "+strings.Join(p.drift, "; "))
		return
	}
	if len(p.unready) == 0 {
		p.set(s, api.SourceReady, metav1.ConditionTrue, reasonSucceeded, message)
		return
	}
	var objects []string
	for _, o := range p.unready {
		objects = append(objects, fmt.Sprintf("%s: %s", o.Key, o.Status.Message))
	}
	reason, condition := Progressing, api.SourceReconciling
	if p.stuck() {
		reason, condition = reasonStuck, api.SourceStalled
	}
	message = strings.Join(phrase.KeepFirst(objects, maxLines), "\n")
	p.set(s, api.SourceReady, metav1.ConditionFalse, reason, message)
	p.set(s, condition, metav1.ConditionTrue, reason, fmt.Sprintf("%d objects are not ready", len(objects)))
}

func (p *pass) set(s *api.SourceStatus, condition string, status metav1.ConditionStatus, reason, message string) {
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	meta.SetStatusCondition(&s.Conditions, metav1.Condition{
		Type: condition, Status: status, Reason: reason, Message: message,
		ObservedGeneration: p.source.Generation, LastTransitionTime: metav1.NewTime(p.env.Now().UTC()).Rfc3339Copy(),
	})
}

// hasReason reports whether a condition is present with one of the reasons.
func hasReason(s *api.SourceStatus, condition string, reasons ...string) bool {
	c := meta.FindStatusCondition(s.Conditions, condition)
	return c != nil && slices.Contains(reasons, c.Reason)
}

// describe is an error with its hints, a line for each thing wrong.
func describe(err error) string {
	var lines []string
	for _, d := range diag.From(err) {
		line := d.Error()
		if d.Hint != "" && d.Hint != record.ResumeHint {
			line += " (fix: " + d.Hint + ")"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func (p *pass) recordEvent(ctx context.Context, kind, reason, message string) {
	p.env.Record(ctx, component, p.object, kind, reason, strings.ReplaceAll(message, "\n", "; "))
}

// recordApply writes the Events of a plan that was committed.
func (p *pass) recordApply(ctx context.Context) {
	s := &p.source.Status
	if p.result != nil && !p.plan.Empty() {
		p.env.Logger.Info("applied", logSource, p.object.Key().String(), "commit", s.AppliedRevision, "revision", p.result.Revision, "did", p.plan.Counts().String())
		if change := p.describeManualChange(); change != "" {
			p.recordEvent(ctx, corev1.EventTypeWarning, "Reverted", s.AppliedRevision+" reverted "+change)
		}
		why := ""
		if p.same(p.before) {
			why = ", to correct drift: " + strings.Join(phrase.KeepFirst(p.plan.Differences(), maxLines), "; ")
		}
		p.recordEvent(ctx, corev1.EventTypeNormal, "Applied", fmt.Sprintf("%s at revision %d: %s%s", s.AppliedRevision, p.result.Revision, p.plan.Counts(), why))
	}
}

// record writes Events of what is new.
func (p *pass) record(ctx context.Context) {
	p.recordApply(ctx)

	s := &p.source.Status
	was, is := meta.FindStatusCondition(p.before.Conditions, api.SourceReady), meta.FindStatusCondition(s.Conditions, api.SourceReady)
	// How a pod fails to start is told ever anew: once is enough.
	if is == nil || was != nil && was.Status == is.Status && was.Reason == is.Reason && (was.Message == is.Message || is.Reason == reasonStuck) {
		return
	}
	if is.Status == metav1.ConditionFalse && !hasReason(s, api.SourceReady, Progressing, Suspended) || is.Reason == reasonDrifted {
		p.env.Logger.Warn("not in sync", logSource, p.object.Key().String(), "reason", is.Reason, "message", is.Message)
		p.recordEvent(ctx, corev1.EventTypeWarning, is.Reason, is.Message)
	}
}
