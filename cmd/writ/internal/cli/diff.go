package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/compare"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/render/project"
)

type diffOptions struct {
	src        sourceFlags
	fetch      fetchFlags
	base, head string
	// since and until are moments of the cluster.
	since, until  string
	namespace     string
	allNamespaces bool
	output        string
	out           string
	attachment    string
	limit         int
	exitCode      bool
	strict        bool
}

func (a *app) diffCmd() *cobra.Command {
	var o diffOptions
	cmd := &cobra.Command{
		Use:   "diff --base REF [--head REF] [DIR] | diff RELEASE REV1 [REV2] | diff --since 10m",
		Short: "Compare Git revisions, release revisions, or cluster state over time",
		Long: `With --base, render all environments of DIR (default: the current directory) at two Git
revisions and compare the documents. --head defaults to the working tree. No cluster is
needed. The new findings of 'writ check --base' come first, then images, deletions,
replacements, changes of owner, new RBAC permissions and new network access. The differences
follow by release, and a change common to many objects is shown once. If part of the base
fails to render, the review reports that and compares the rest. What Flux and Argo CD
objects build is compared too.

A changed manifest, values file or program is listed as not reviewed unless a program that
rendered reads it. With DIR/..., each nested writ.yaml is a project of its own, and
a part that does not build does not stop the review of the others. The exit code is then 1,
unless the base has the same error.

With RELEASE, compare two of its revisions, or one revision with the current one.

With --since, show changes made to the cluster by any client, excluding derived state.
--since and --until take a duration before now or a resourceVersion. The cluster retains
its last 65,536 changes.

Markdown output is truncated to fit a pull request comment (--limit); --attachment saves
the full text. Secret values are shown as digests.`,
		Example: `  writ diff --base origin/main
  writ diff --base origin/main --head HEAD -o markdown --out comment.md --attachment all.md
  writ diff --base v1.4.0 --head v1.5.0 -o html --out review.html
  writ diff shop 3 5
  writ diff --since 10m -A    # recent changes in all namespaces
  writ diff --since 2h --until 1h -n shop`,
		Args: cobra.MaximumNArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.review(cmd.Context(), &o, args)
			if r == nil {
				return err
			}
			if err := cmp.Or(a.show(r, o), err); err != nil {
				return err
			}

			if o.strict && len(r.NotReviewed) > 0 {
				return compare.DescribeUnreviewed(r)
			}
			if o.exitCode && !r.Empty() {
				return terminal.ExitError(exitChanges)
			}
			return nil
		},
	}
	o.src.register(cmd)
	o.src.registerFollow(cmd)
	o.fetch.register(cmd)
	a.targetFlag(cmd)
	a.namespaceFlag(cmd, &o.namespace)
	f := cmd.Flags()
	f.StringVar(&o.base, "base", "", "base Git revision")
	f.StringVar(&o.head, "head", "", "head Git revision (default: the working tree)")
	f.StringVar(&o.since, "since", "", "show cluster changes since this duration ago or resourceVersion")
	f.StringVar(&o.until, "until", "", "with --since, the end of the range (default: now)")
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "with --since, include all namespaces")
	a.outputFlag(cmd, &o.output, "markdown", "html")
	f.StringVar(&o.out, "out", "", "write to this file")
	f.StringVar(&o.attachment, "attachment", "", "also write the untruncated Markdown to this file")
	f.IntVar(&o.limit, "limit", review.MaxComment, "maximum Markdown length in characters; 0 means no limit")
	f.BoolVar(&o.exitCode, "exit-code", false, "exit with 3 if there are differences, or files that are not reviewed")
	f.BoolVar(&o.strict, "strict", false, "with --base, fail if a changed file is not reviewed")
	return cmd
}

func (a *app) review(ctx context.Context, o *diffOptions, args []string) (*review.Review, error) {
	downloads, err := o.fetch.parse(a.ui)
	if err != nil {
		return nil, err
	} else if downloads != nil && o.base == "" {
		return nil, terminal.UsageError("--fetch needs --base")
	}
	if o.strict && o.base == "" {
		return nil, terminal.UsageError("--strict needs --base")
	}
	if o.since != "" {
		if o.base != "" || len(args) > 0 {
			return nil, terminal.UsageError("--since cannot be combined with --base or a release")
		}
		return a.diffCluster(ctx, o)
	}
	if o.base == "" {
		if args, err = a.prependRelease(args, 3); err != nil {
			return nil, err
		}

		if o.head != "" || len(args) < 2 {
			return nil, terminal.UsageError("expected --base REF, --since TIME, or a release and one or two revisions; to compare a project with the cluster, as kubectl diff does, use 'writ plan'")
		}
		return a.diffRelease(ctx, o.namespace, args)
	}
	if len(args) > 1 {
		return nil, terminal.UsageError("expected one directory")
	}
	if err := validateTarget(a.cluster.Target); err != nil {
		return nil, err
	}
	o.src.purpose = project.ToCheck
	o.src.Discover = true
	config, err := a.buildConfig(&o.src, cmp.Or(args...))
	if err != nil {
		return nil, err
	}
	config, _ = project.Widen(config)

	tuneGCForRendering()
	checks := (&checkFlags{target: a.cluster.Target}).newReportOptions()
	sources := compare.Sources{
		Base: o.base, Head: o.head, Target: a.cluster.Target, Outputs: []string{o.out, o.attachment},
		Check: &checks, Fetch: downloads,
	}
	return compare.ReviewSources(ctx, a.ui, config, sources)
}

// show writes a review.
func (a *app) show(r *review.Review, o diffOptions) error {
	var text bytes.Buffer
	switch o.output {
	case "markdown":
		comment, whole := r.Markdown(o.limit)
		text.WriteString(comment)
		if !whole && o.attachment == "" {
			a.ui.Step("note", "output truncated; use --attachment FILE to save the full text")
		}
	case "html":
		if err := r.HTML(&text); err != nil {
			return err
		}
	case "json", "yaml":
		if err := (&terminal.Printer{Out: &text}).Encode(o.output, r); err != nil {
			return err
		}
	default:
		if err := r.Text(&text, a.ui.Color && o.out == ""); err != nil {
			return err
		}
	}
	if o.attachment != "" {
		all, _ := r.Markdown(0)
		if err := writeReview(o.attachment, []byte(all)); err != nil {
			return err
		}
	}
	if o.out != "" {
		return writeReview(o.out, text.Bytes())
	}
	_, err := a.out.Write(text.Bytes())
	return err
}

func writeReview(path string, text []byte) error {
	if err := atomicfile.WriteOutput(filepath.Clean(path), text, 0o644); err != nil {
		return fmt.Errorf("write the review: %w", err)
	}
	return nil
}

func (a *app) diffCluster(ctx context.Context, o *diffOptions) (*review.Review, error) {
	if o.allNamespaces {
		o.namespace = "default" // do not search for it
	}
	c, _, err := a.cluster.ConnectToObjects(ctx, &o.namespace)
	if err != nil {
		return nil, err
	}
	defer c.Close()

	const alternative = "it keeps no earlier states for --since, so compare revisions with 'writ history' and 'writ diff RELEASE REV1 REV2'"
	if err := rejectKubernetes(ctx, c.Direct, alternative); err != nil {
		return nil, err
	}
	if o.allNamespaces {
		o.namespace = ""
	}
	list, err := c.Direct.Changes(ctx, o.since, o.until, o.namespace)
	if err != nil {
		return nil, err
	}
	r, err := compare.ReviewChanges(a.ui, list)
	if err == nil {
		r.MarkObserved()
	}
	return r, err
}

func (a *app) diffRelease(ctx context.Context, namespace string, args []string) (_ *review.Review, err error) {
	numbers := make([]int64, len(args)-1)
	for i := range numbers {
		if numbers[i], err = parseRevision(args[i+1]); err != nil {
			return nil, err
		}
	}
	c, err := a.cluster.ForReading().ConnectToRelease(ctx, &namespace, args[0])
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return compare.ReviewRelease(ctx, a.ui, c, namespace, args[0], numbers)
}
