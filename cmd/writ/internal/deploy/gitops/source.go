package gitops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/lang/diag"
)

// ListSources lists the Sources of a namespace.
func ListSources(ctx context.Context, c *client.Client, namespace string) ([]*api.Source, error) {
	list, err := c.List(ctx, api.SourceKind, api.ListOptions{Namespace: namespace})
	if apierrors.IsNotFound(err) {
		return nil, diag.List{{Code: "SYNC", Message: "the cluster has no Source CRD", Hint: "run 'writ sync install'"}}
	}
	if err != nil {
		return nil, err
	}
	all := []*api.Source{}
	for _, o := range list.Items {
		s, err := api.Decode[api.Source](o)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// GetSource reads a Source. If it is missing, the error lists the others.
func GetSource(ctx context.Context, c *client.Client, namespace, name string) (*api.Source, error) {
	o, err := c.Get(ctx, api.SourceKind.Key(namespace, name))
	if err == nil {
		return api.Decode[api.Source](o)
	}
	if !apierrors.IsNotFound(err) {
		return nil, err
	}
	if _, err := ListSources(ctx, c, namespace); err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}
	hint := "see 'writ get sources -A'"
	if names, _ := inspect.ListNames(ctx, c, api.SourceKind, namespace); len(names) > 0 {
		hint = "available sources: " + strings.Join(names, ", ")
	}
	if others := listNamesakes(ctx, c, name); len(others) > 0 {
		hint = "namespace " + others[0].Namespace + " has one; select it with -n or --env"
	}
	return nil, diag.List{{Code: "SOURCE", Message: fmt.Sprintf("no source %s in namespace %s", name, namespace), Hint: hint}}
}

// requestSync sets the annotation that triggers a sync to a new value.
func requestSync(s *api.Source) {
	metav1.SetMetaDataAnnotation(&s.ObjectMeta, api.AnnotationSync, time.Now().UTC().Format(time.RFC3339Nano))
}

// CreateSource creates a Source and requests its first sync. If update is not nil, it changes
// an existing Source instead, which keeps the settings that s leaves empty.
func CreateSource(ctx context.Context, c *client.Client, s *api.Source, update *Update) (*api.Source, error) {
	target, err := detectTarget(ctx, c)
	isKubernetes := err == nil && !target.ServesWritKinds()
	if isKubernetes {
		if _, err := ListSources(ctx, c, s.Namespace); err != nil && !apierrors.IsForbidden(err) {
			return nil, err
		}
	}
	checkAccount := func(spec api.SourceSpec) error {
		if isKubernetes && spec.ServiceAccountName == "" {
			return diag.List{{Code: "SYNC", Message: "a Source on Kubernetes requires a ServiceAccount", Hint: "pass --service-account with an account that may apply the project"}}
		}
		return nil
	}

	requestSync(s)
	o, err := api.Encode(api.SourceKind, s)
	if err != nil {
		return nil, err
	}

	// A bot may have the right to update its Source, and not to create one.
	exists := false
	if update != nil {
		_, err = c.Get(ctx, o.Key())
		exists = err == nil
	}
	if !exists {
		if err := checkAccount(s.Spec); err != nil {
			return nil, err
		}

		_, err = c.Create(ctx, o)
		if apierrors.IsNotFound(err) {
			return nil, diag.List{{Code: "SOURCE", Message: err.Error(), Hint: "run 'kubectl create namespace " + s.Namespace + "', or omit -n"}}
		}
		if !apierrors.IsAlreadyExists(err) {
			return s, err
		}
	}
	if update == nil {
		return nil, diag.List{{Code: "SOURCE", Message: fmt.Sprintf("source %s/%s already exists", s.Namespace, s.Name), Hint: "pass --update to change it"}}
	}

	return EditSource(ctx, c, s.Namespace, s.Name, func(existing *api.Source) (err error) {
		if existing.Spec, err = update.merge(existing.Spec, s.Spec); err != nil {
			return err
		}
		return checkAccount(existing.Spec)
	})
}

// EditSource updates a Source and requests a sync. It retries on write conflicts.
func EditSource(ctx context.Context, c *client.Client, namespace, name string, edit func(*api.Source) error) (*api.Source, error) {
	for {
		s, err := GetSource(ctx, c, namespace, name)
		if err != nil {
			return nil, err
		}
		requestSync(s)
		if err := edit(s); err != nil {
			return nil, err
		}
		o, err := api.Encode(api.SourceKind, s)
		if err != nil {
			return nil, err
		}
		if o, err = c.Update(ctx, o); apierrors.IsConflict(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		return api.Decode[api.Source](o)
	}
}

// Approve approves the pending plan. If expected is given, it must identify that plan.
func Approve(s *api.Source, expected []string) error {
	p, hint := s.Status.Pending, "see 'writ sync status "+s.Name+FormatNamespaceFlag(s.Namespace)+"'"
	switch {
	case p == nil:
		return diag.List{{Code: "SYNC", Message: fmt.Sprintf("source %s/%s has no plan awaiting approval", s.Namespace, s.Name), Hint: hint}}
	case len(expected) > 0 && expected[0] != p.Approval:
		return diag.List{{Code: "SYNC", Message: fmt.Sprintf("the pending approval is %s, not %s", p.Approval, expected[0]), Hint: hint}}
	}
	s.Annotations[api.AnnotationApprove] = p.Approval
	return nil
}

var commitPrefix = regexp.MustCompile(`^[0-9a-f]{7,64}$`)

// SkipCanaries lets one commit roll out without its canaries.
func SkipCanaries(s *api.Source, commit string) error {
	if !commitPrefix.MatchString(commit) {
		return terminal.UsageError("--skip-canaries-for: want at least 7 digits of a commit ID, as 'git rev-parse HEAD' prints it")
	}

	metav1.SetMetaDataAnnotation(&s.ObjectMeta, api.AnnotationSkipCanaries, commit)
	return nil
}

// RequireActive fails if a Source is suspended, so that a sync would apply nothing.
func RequireActive(s *api.Source, _ []string) error {
	if !s.Spec.Suspend {
		return nil
	}
	return diag.List{{Code: "SYNC", Message: fmt.Sprintf("source %s/%s is suspended", s.Namespace, s.Name), Hint: "run 'writ sync resume " + s.Name + FormatNamespaceFlag(s.Namespace) + "'"}}
}

// IsFailed reports whether a Source is neither ready nor suspended.
func IsFailed(s *api.Source) bool {
	return !s.Spec.Suspend && !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReady)
}

// DescribeFailures returns an error for each of the Sources that has failed, or nil.
func DescribeFailures(sources ...*api.Source) error {
	var failures diag.List
	for _, s := range sources {
		if !IsFailed(s) {
			continue
		}

		state := "no controller has synced it"
		if c := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady); c != nil {
			state = c.Reason + ": " + c.Message
		}
		failures = append(failures, diag.Diagnostic{Code: "SYNC", Message: fmt.Sprintf("source %s/%s is not ready: %s", s.Namespace, s.Name, state)})
	}
	return failures.Err()
}

// isSyncPending reports whether the status is from before the last request or change of the spec.
func isSyncPending(s *api.Source) bool {
	return s.Status.SyncHandled != s.Annotations[api.AnnotationSync] || s.Status.ObservedGeneration != s.Generation
}

// suspendTimeout bounds the wait for a running sync to end after a suspension.
const suspendTimeout = 5 * time.Second

// WaitForSync prints progress until the requested sync has succeeded or failed.
func WaitForSync(ctx context.Context, ui *terminal.Printer, c *client.Client, requested *api.Source, timeout time.Duration) (*api.Source, error) {
	namespace, name := requested.Namespace, requested.Name
	if requested.Spec.Suspend {
		timeout = min(timeout, suspendTimeout)
	}
	waitCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last *api.Source
	var failure error
	printed := map[string]bool{}
	for s, err := range followSource(waitCtx, c, namespace, name) {
		switch {
		case apierrors.IsNotFound(err):
			return nil, errors.New("the source was deleted during the sync")
		case apierrors.IsUnauthorized(err):
			return nil, err
		case err != nil:
			failure = err
			continue
		// A later request, such as a webhook, includes this one.
		case isSyncPending(s):
			continue
		}
		if last = s; !isProgressing(s) {
			return s, nil
		}
		if message := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady).Message; !printed[message] {
			printed[message] = true
			fmt.Fprintf(ui.Err, "waiting   %s\n", indentLines(message))
		}
	}
	switch {
	case ctx.Err() != nil:
		ui.Step("note", "the sync continues in the cluster; see 'writ sync status %s%s'", name, FormatNamespaceFlag(namespace))
		return nil, ctx.Err()
	case last != nil:
		return last, nil
	case requested.Spec.Suspend:
		ui.Step("note", "no controller has confirmed the suspension; a sync that is already running will finish")
		return requested, nil
	}
	d := diag.Diagnostic{
		Code: "SYNC", Message: fmt.Sprintf("nothing has synced source %s/%s within %s", namespace, name, timeout),
		Hint: "start 'writ server' without --sync=false, run 'writ sync install' on Kubernetes, or run 'writ sync run'",
	}
	if failure != nil {
		d.Notes = []diag.Note{{Text: failure.Error()}}
	}
	return nil, diag.List{d}
}

// relistInterval is how often a Source is read while it cannot be watched.
const relistInterval = 500 * time.Millisecond

// followSource yields a Source and its changes until ctx ends. After a failed read
// or watch, it yields the error and reads the Source again.
func followSource(ctx context.Context, c *client.Client, namespace, name string) iter.Seq2[*api.Source, error] {
	return func(yield func(*api.Source, error) bool) {
		key := api.SourceKind.Key(namespace, name)
		follow := func(ctx context.Context) (more bool) {
			o, err := c.Get(ctx, key)
			if err != nil {
				return ctx.Err() == nil && yield(nil, fmt.Errorf("read the source: %w", err))
			}
			if !yield(api.Decode[api.Source](o)) {
				return false
			}
			events, err := c.Watch(ctx, api.SourceKind, 0, api.ListOptions{Namespace: namespace, FieldSelector: "metadata.name=" + name, ReportFailure: true})
			if err == nil {
				for e := range events {
					if err = e.Err; e.Type == api.Deleted {
						return true // the next read reports it
					}
					if !e.Object.IsZero() && !yield(api.Decode[api.Source](e.Object)) {
						return false
					}
				}
			}
			return err == nil || ctx.Err() == nil && yield(nil, fmt.Errorf("the watch failed, so the source was polled: %w", err))
		}
		_ = wait.PollUntilContextCancel(ctx, relistInterval, true, func(ctx context.Context) (bool, error) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			return !follow(ctx), nil
		})
	}
}

// listUnpruned returns what a release, given as "namespace/name", has yet to delete.
func listUnpruned(ctx context.Context, c *client.Client, release string) ([]object.Key, error) {
	namespace, name, _ := strings.Cut(release, "/")
	target, err := detectTarget(ctx, c)
	if err != nil || name == "" {
		return nil, err
	}

	if target == apply.Kube {
		return apply.ListUnpruned(ctx, &kube.Cluster{Client: c}, namespace, name)
	}
	return apply.ListUnpruned(ctx, c, namespace, name)
}

// PrintStatus prints the status of a Source as text.
func PrintStatus(ctx context.Context, ui *terminal.Printer, c *client.Client, s *api.Source) {
	line := func(name, format string, args ...any) {
		fmt.Fprintf(ui.Out, "%s %s\n", terminal.Paint(ui.Color, terminal.Bold, fmt.Sprintf("%-9s", name)), indentLines(fmt.Sprintf(format, args...)))
	}
	var from strings.Builder
	from.WriteString(s.Spec.Repo)
	for _, part := range []string{s.Spec.Ref, s.Spec.Path, s.Spec.Environment} {
		if part != "" && part != "." {
			from.WriteString("  " + part)
		}
	}
	line("source", "%s/%s  %s", s.Namespace, s.Name, from.String())
	if s.Status.AppliedRevision != "" {
		line("applied", "%s  as release %s, %s", abbreviateCommit(s.Status.AppliedRevision), s.Status.Release, s.Status.AppliedAt.UTC().Format(time.DateTime))
	}
	if s.Status.FetchedRevision != s.Status.AppliedRevision {
		line("fetched", "%s", abbreviateCommit(s.Status.FetchedRevision))
	}
	if s.Status.PartialRevision != "" {
		line("partial", "%s  is not completely applied", abbreviateCommit(s.Status.PartialRevision))
	}
	switch {
	case s.Spec.ServiceAccountName != "":
		line("rights", "of ServiceAccount %s", s.Spec.ServiceAccountName)
	case s.Status.Author != nil && s.Status.Confined:
		scope := "namespace " + s.Namespace
		if home := s.Status.ReleaseNamespace; home != "" && home != s.Namespace {
			scope = "namespaces " + s.Namespace + " and " + home
		}
		line("rights", "of its author, %s, only in %s", s.Status.Author.Username, scope)
	case s.Status.Author != nil:
		line("rights", "of its author, %s", s.Status.Author.Username)
	default:
		line("warning", "applies with the controller's rights; set .spec.serviceAccountName")
	}
	for _, pin := range s.Status.Pins {
		line("pin", "%s", cmp.Or(pin.Message, fmt.Sprintf("image %s is built from commit %.12s, and has the current code", pin.Image, pin.Commit)))
	}
	for _, warning := range s.Status.Warnings {
		line("warning", "%s", warning)
	}
	for _, release := range s.Status.FormerReleases {
		target, _ := detectTarget(ctx, c) // at worst the printed command lacks a flag
		line("warning", "%s", gitsync.DescribeFormerRelease(release, target))
	}
	if c := meta.FindStatusCondition(s.Status.Conditions, api.SourceMaintained); c != nil && !s.Spec.Suspend {
		line("live", "%s", c.Message)
	}
	for _, dir := range s.Status.SkippedSubmodules {
		line("skipped", "submodule %s", dir)
	}
	if s.Status.Signer != "" {
		line("signed", "by %s", s.Status.Signer)
	}
	if s.Spec.Suspend {
		line("suspended", "until 'writ sync resume %s%s'", s.Name, FormatNamespaceFlag(s.Namespace))
	}
	for _, text := range s.Status.CanaryLogs {
		line("canary", "%s", terminal.Sanitize(text))
	}
	if p := s.Status.Pending; p != nil {
		line("waits", "for approval of a plan that:\n%s", strings.Join(p.Reasons, "\n"))
		if len(p.Changes) > 0 {
			line("plan", "%s", strings.Join(p.Changes, "\n"))
		}
		if s.IsApproved() {
			line("approved", "the next sync applies it")
		} else {
			line("approve", "writ sync approve %s %s%s", s.Name, p.Approval, FormatNamespaceFlag(s.Namespace))
		}
	}
	if r := s.Status.Rollout; r != nil {
		unpruned, err := listUnpruned(ctx, c, r.Release)
		if err != nil {
			line("pruning", "unknown: %v", err)
		}
		for _, k := range unpruned {
			line("pruning", "%s, once the release is ready", k)
		}
	}
	for _, d := range s.Status.Drift {
		line("drift", "%s", d)
	}
	for _, d := range s.Status.Notifications {
		line("notify", "%s", describeDelivery(s, d))
	}
	switch c := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady); {
	case c != nil && c.Reason == gitsync.Suspended:
		line("ready", "no: %s", c.Message)
	case s.Spec.Suspend, c != nil && c.Reason == gitsync.ApprovalNeeded: // printed above
	case c == nil:
		line("ready", "%s", "not yet known; no controller has synced it")
	case c.Status == metav1.ConditionTrue && isSyncPending(s):
		line("ready", "not yet known; the requested sync has not reported its result")
	case c.Status == metav1.ConditionTrue:
		line("ready", "yes")
	default:
		line("ready", "no: %s: %s", c.Reason, c.Message)
	}
}

func abbreviateCommit(revision string) string {
	i := strings.LastIndexByte(revision, ':') + 1
	return revision[:min(len(revision), i+12)]
}

// FormatNamespaceFlag returns the -n flag for a suggested command, if it needs one.
func FormatNamespaceFlag(namespace string) string {
	if namespace == "default" {
		return ""
	}
	return " -n " + namespace
}

func indentLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = terminal.Sanitize(lines[i])
	}
	return strings.Join(lines, "\n          ")
}
