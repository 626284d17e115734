package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/lang/diag"
)

func (a *app) syncStatusCmd() *cobra.Command {
	var f syncFlags
	cmd := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show what is applied, what waits, and why",
		Long: `Shows the Source NAME, or every one of the namespace: the commit that is applied, the one
that was fetched last, and what keeps it from being applied.`,
		Example: `  writ sync status
  writ sync status shop -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.onSources(cmd, &f, func(ctx context.Context, c *client.Client) error {
				var all []*api.Source
				if len(args) == 1 {
					s, err := sourceNamed(ctx, c, f.namespace, args[0])
					if err != nil {
						return err
					}
					if f.output != "" {
						return a.printSource(s, f.output)
					}
					all = append(all, s)
				} else {
					var err error
					if all, err = sourcesIn(ctx, c, f.namespace); err != nil {
						return err
					}
				}
				if f.output != "" {
					return a.encode(f.output, map[string]any{"apiVersion": "v1", "kind": "List", "items": all})
				}
				if len(all) == 0 {
					return errNoSources
				}
				for i, s := range all {
					if i > 0 {
						fmt.Fprintln(a.out)
					}
					a.describeSource(a.out, s)
				}
				return nil
			})
		},
	}
	a.syncRegister(cmd, &f)
	return cmd
}

func sourcesIn(ctx context.Context, c *client.Client, namespace string) ([]*api.Source, error) {
	list, err := c.List(ctx, api.SourceKind, api.ListOptions{Namespace: namespace})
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

func sourceNamed(ctx context.Context, c *client.Client, namespace, name string) (*api.Source, error) {
	o, err := c.Get(ctx, api.SourceKind.Key(namespace, name))
	if err == nil {
		return api.Decode[api.Source](o)
	}
	if !apierrors.IsNotFound(err) {
		return nil, err
	}
	hint := "see 'writ get sources -A'"
	if names := namesOf(ctx, c, api.SourceKind, namespace); len(names) > 0 {
		hint = "there are: " + strings.Join(names, ", ")
	}
	return nil, diag.List{{Code: "SOURCE", Message: fmt.Sprintf("no source %s in namespace %s", name, namespace), Hint: hint}}
}

// describeSource shows one Source for people.
func (a *app) describeSource(w io.Writer, s *api.Source) {
	line := func(name, format string, args ...any) {
		fmt.Fprintf(w, "%s %s\n", paint(a.color, bold, fmt.Sprintf("%-9s", name)), indented(fmt.Sprintf(format, args...)))
	}
	from := s.Spec.Repo
	for _, part := range []string{s.Spec.Ref, s.Spec.Path, s.Spec.Environment} {
		if part != "" && part != "." {
			from += "  " + part
		}
	}
	line("source", "%s/%s  %s", s.Namespace, s.Name, from)
	if s.Status.AppliedRevision != "" {
		line("applied", "%s  as release %s, %s", shortCommit(s.Status.AppliedRevision), s.Status.Release, s.Status.AppliedAt.UTC().Format(time.DateTime))
	}
	if s.Status.FetchedRevision != s.Status.AppliedRevision {
		line("fetched", "%s", shortCommit(s.Status.FetchedRevision))
	}
	if s.Status.Signer != "" {
		line("signed", "by %s", s.Status.Signer)
	}
	if s.Spec.Suspend {
		line("suspended", "until 'writ sync resume %s%s'", s.Name, inNamespace(s.Namespace))
	}
	if p := s.Status.Pending; p != nil {
		line("waits", "%s", strings.Join(p.Reasons, "\n"))
		line("approve", "writ sync approve %s%s", s.Name, inNamespace(s.Namespace))
	}
	for _, d := range s.Status.Drift {
		line("drift", "%s", d)
	}
	switch c := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady); {
	case s.Spec.Suspend, c != nil && c.Reason == gitsync.ApprovalNeeded: // as said
	case c == nil:
		line("ready", "%s", "not yet known; is the server started with --sync?")
	case c.Status == metav1.ConditionTrue:
		line("ready", "yes")
	default:
		line("ready", "no: %s: %s", c.Reason, c.Message)
	}
}

// shortCommit cuts the commit of "main@sha1:0123…" as git does for people.
func shortCommit(revision string) string {
	i := strings.LastIndexByte(revision, ':') + 1
	return revision[:min(len(revision), i+12)]
}

func inNamespace(namespace string) string {
	if namespace == "default" {
		return ""
	}
	return " -n " + namespace
}

// outcome waits until the sync asked for by mark is done, and shows what came of
// it. What is not applied is an error.
func (a *app) outcome(ctx context.Context, c *client.Client, namespace, name, mark string, f syncFlags) error {
	if f.timeout <= 0 {
		fmt.Fprintf(a.err, "asked for; see 'writ sync status %s%s'\n", name, inNamespace(namespace))
		return nil
	}
	s, err := a.awaitSync(ctx, c, namespace, name, mark, f.timeout)
	if err != nil {
		return err
	}
	if f.output != "" {
		err = a.printSource(s, f.output)
	} else {
		a.describeSource(a.out, s)
	}
	if err == nil && !s.Spec.Suspend && !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceReady) {
		return exitError(exitFailed)
	}
	return err
}

// awaitSync returns a Source when the sync is done: what it applied is ready, or
// will not be without help. While pods start it says how far they are.
func (a *app) awaitSync(ctx context.Context, c *client.Client, namespace, name, mark string, timeout time.Duration) (*api.Source, error) {
	waitCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last *api.Source
	said := ""
	for waitCtx.Err() == nil {
		events, err := c.Watch(waitCtx, api.SourceKind, 0, api.ListOptions{Namespace: namespace, FieldSelector: "metadata.name=" + name})
		if err != nil {
			return nil, err
		}
		for e := range events {
			if e.Object.IsZero() {
				continue
			}
			s, err := api.Decode[api.Source](e.Object)
			switch {
			case err != nil:
				return nil, err
			case e.Type == api.Deleted:
				return nil, errors.New("the source was removed meanwhile")
			case s.Status.SyncHandled != mark || s.Status.ObservedGeneration != s.Generation:
				continue
			}
			ready := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady)
			if last = s; ready == nil || ready.Reason != gitsync.Progressing {
				return s, nil
			}
			if ready.Message != said {
				said = ready.Message
				fmt.Fprintf(a.err, "waiting   %s\n", indented(said))
			}
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case last != nil:
		return last, nil
	}
	return nil, diag.List{{
		Code: "SYNC", Message: fmt.Sprintf("nothing has synced source %s/%s within %s", namespace, name, timeout),
		Hint: "'writ server' does unless it is started with --sync=false; 'writ sync run' does it from here",
	}}
}

// indented is text from elsewhere, below a name in front of its first line.
func indented(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = printable(lines[i])
	}
	return strings.Join(lines, "\n          ")
}
