package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// session is what the stages of one pass share: the Source and the means to act for it.
type session struct {
	loop *Loop
	env  controller.Env
	// object is the stored Source, as of the last write of its status.
	object object.Object
	// source has the status that the pass is building, and before the one that it found.
	source *api.Source
	before *api.SourceStatus
	memory *memory
	outbox *outbox
	// client has the rights of the Source, and env.Client those of the controller.
	client api.Client
}

// connect validates the Source and sets the client with its identity.
func (s *session) connect(ctx context.Context) *failure {
	if !s.loop.o.Target.ServesWritKinds() { // the CRD checks little more than types
		for _, problem := range admission.ValidateForWrit(api.SourceKind, s.object, s.object.Tree(), object.Object{}).Problems {
			if strings.HasPrefix(problem.Path, ".spec") {
				return newFailure(api.SourceFetched, reasonSpec, false, errors.New(problem.String()))
			}
		}
	}

	var err error
	if s.client, err = s.loop.connectAs(ctx, s.env.Client, s.source); err != nil {
		return newFailure(api.SourceApplied, reasonIdentity, true, err)
	}
	return nil
}

// buildPlanOptions returns the options for a plan of a commit.
func (s *session) buildPlanOptions(commit git.Commit, r *Rendering) apply.Options {
	o := s.buildReleaseOptions(r.Namespace, r.Release)
	o.Source = "git " + commit.ID[:min(len(commit.ID), 12)]
	o.Adopt = s.source.Spec.Adopt
	o.FormerReleases = listReleases(s.before)
	o.SkipCanaries = s.source.SkipsCanaries(commit.ID)
	return o
}

// buildReleaseOptions treats what others have set as drift, which is taken over.
func (s *session) buildReleaseOptions(namespace, release string) apply.Options {
	spec := &s.source.Spec
	var ignored []apply.IgnoreRule
	for _, rule := range spec.IgnoreFields {
		ignored = append(ignored, apply.IgnoreRule(rule))
	}
	return apply.Options{
		Release: release, Namespace: namespace, Target: s.loop.o.Target,
		By:          appliedByPrefix + s.source.Namespace + "/" + s.source.Name,
		ForceFields: []string{"all"}, Orphan: !spec.PrunesRemoved(),
		RevertAdditions: true, IgnoreFields: ignored, IsSynced: true,
		CheckPrometheusURL: s.loop.checkPrometheusURL,
	}
}

// now returns the time with the precision of a stored status.
func (s *session) now() metav1.Time { return metav1.NewTime(s.env.Now().UTC()).Rfc3339Copy() }

func (s *session) recordEvent(ctx context.Context, kind, reason, message string) {
	s.env.Record(ctx, component, s.object, kind, reason, strings.ReplaceAll(message, "\n", "; "))
}

// knownHosts and certificate are keys of a Secret, besides those that its types
// have.
const (
	knownHosts  = "known_hosts"
	certificate = "ca.crt"
)

// remote is the Source's repository, with the credentials from its Secret.
func (s *session) remote(ctx context.Context) (git.Remote, error) {
	spec := &s.source.Spec
	r := git.Remote{URL: spec.Repo, Ref: spec.Ref}
	if spec.SecretRef == nil {
		return r, nil
	}
	secret, err := secretOf(ctx, s.client, s.source.Namespace, spec.SecretRef.Name)
	if err != nil {
		return r, err
	}
	r.Credentials = git.Credentials{
		Username: string(secret.Data[corev1.BasicAuthUsernameKey]), Password: string(secret.Data[corev1.BasicAuthPasswordKey]), CA: secret.Data[certificate],
		SSHKey: secret.Data[corev1.SSHAuthPrivateKey], KnownHosts: secret.Data[knownHosts],
	}
	return r, nil
}

func secretOf(ctx context.Context, c api.Client, namespace, name string) (*corev1.Secret, error) {
	o, err := c.Get(ctx, api.Secret.Key(namespace, name))
	if err != nil {
		return nil, fmt.Errorf("read the Secret %s/%s: %w", namespace, name, err)
	}
	return api.Decode[corev1.Secret](o)
}

// maxMessage bounds a condition's message, in bytes.
const maxMessage = 4096

// logSource is the attribute key of log lines.
const logSource = "source"

// writeStatus stores a status with the current deliveries.
func (s *session) writeStatus(ctx context.Context, status api.SourceStatus) (err error) {
	s.outbox.writing.Lock()
	defer s.outbox.writing.Unlock()
	status.Notifications = s.outbox.listDeliveries()
	s.object, err = s.loop.storeStatus(ctx, s.env.Client, s.object, status)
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

// recordRevision notes that the objects of an outcome's candidate are applied.
func (s *session) recordRevision(o *outcome) {
	status, c := &s.source.Status, o.candidate
	status.PartialRevision = ""
	if o.result != nil || status.AppliedAt.IsZero() {
		status.AppliedAt = s.now()
	}
	status.AppliedRevision, status.Signer = c.commit.String(), c.signer
	status.Digest, status.Release = c.summary.digest, c.summary.release
	status.SettingsDigest = c.summary.settings
	status.SpecDigest = c.summary.request

	s.memory.live = restoration{revision: status.AppliedRevision, candidate: c}
	if status.Rollout == nil {
		s.memory.begun = restoration{}
	}
}

func (s *session) setCondition(in *api.SourceStatus, condition string, status metav1.ConditionStatus, reason, message string) {
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	meta.SetStatusCondition(&in.Conditions, metav1.Condition{
		Type: condition, Status: status, Reason: reason, Message: message,
		ObservedGeneration: s.source.Generation, LastTransitionTime: s.now(),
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

		if d.Code == "PARTIAL" { // its notes say what is applied
			for _, note := range d.Notes {
				lines = append(lines, "  "+note.Text)
			}
		}
	}
	return strings.Join(lines, "\n")
}
