package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/compare"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

type diffOptions struct {
	src        sourceFlags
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
}

func (a *app) diffCmd() *cobra.Command {
	var o diffOptions
	cmd := &cobra.Command{
		Use:   "diff --base REF [--head REF] [DIR] | diff RELEASE REV1 [REV2] | diff --since 10m",
		Short: "Compare two Git revisions, two revisions of a release, or the cluster with itself earlier",
		Long: `With --base, renders DIR (default: this directory) as it is in two Git revisions, in all
environments, and shows how the documents differ. Without --head, the files as they are
now are compared. No cluster is asked. Changes that many objects share are shown once.
Deletions, replacements, new RBAC rights and opened access come first. If the base does
not render, the review says so and compares what does.

With RELEASE, compares the documents of two of its revisions, or of one with the present.

With --since, shows what has changed in the cluster, whoever did it: of what people and
programs write, not of what follows from it. A moment is how long ago it was, or a
resourceVersion; the cluster remembers its last 65,536 changes.

As Markdown, the result fits into a comment (--limit); --attachment keeps all of it.
Values of Secrets are shown as digests.`,
		Example: `  writ diff --base origin/main
  writ diff --base origin/main --head HEAD -o markdown --out comment.md --attachment all.md
  writ diff --base v1.4.0 --head v1.5.0 -o html --out review.html
  writ diff shop 3 5
  writ diff --since 10m -A             what has happened?
  writ diff --since 2h --until 1h -n shop`,
		Args: cobra.MaximumNArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := a.review(cmd.Context(), &o, args)
			if err != nil {
				return err
			}
			if err := a.show(r, o); err != nil {
				return err
			}
			if o.exitCode && !r.Empty() {
				return terminal.ExitError(exitChanges)
			}
			return nil
		},
	}
	o.src.register(cmd)
	a.targetFlag(cmd)
	a.namespaceFlag(cmd, &o.namespace)
	f := cmd.Flags()
	f.StringVar(&o.base, "base", "", "the Git revision to compare with")
	f.StringVar(&o.head, "head", "", "the Git revision to compare (default: the files as they are)")
	f.StringVar(&o.since, "since", "", "compare the cluster as it was then: how long ago, or a resourceVersion")
	f.StringVar(&o.until, "until", "", "with --since: compare with the cluster as it was then (default: now)")
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "with --since: all of the cluster")
	f.StringVarP(&o.output, "output", "o", "text", "output format: text, markdown, html or json")
	f.StringVar(&o.out, "out", "", "write to this file")
	f.StringVar(&o.attachment, "attachment", "", "also write all of the Markdown to this file")
	f.IntVar(&o.limit, "limit", review.MaxComment, "how many characters the Markdown may have; 0 for any")
	f.BoolVar(&o.exitCode, "exit-code", false, "exit with 3 when something differs")
	return cmd
}

func (a *app) review(ctx context.Context, o *diffOptions, args []string) (*review.Review, error) {
	switch o.output {
	case "text", "markdown", "html", "json":
	default:
		return nil, usageError{fmt.Errorf("unknown output format %q: use text, markdown, html or json", o.output)}
	}
	if o.since != "" {
		if o.base != "" || len(args) > 0 {
			return nil, usageError{errors.New("--since compares the cluster with itself: it goes with neither --base nor a release")}
		}
		return a.diffCluster(ctx, o)
	}
	if o.base == "" {
		if o.head != "" || len(args) < 2 {
			return nil, usageError{errors.New("want --base REF, --since TIME, or a release and one or two of its revisions")}
		}
		a.cluster.Environments = o.src.Environments
		return a.diffRelease(ctx, o.namespace, args)
	}
	if len(args) > 1 {
		return nil, usageError{errors.New("want one directory")}
	}
	config, err := a.buildConfig(&o.src, cmp.Or(args...))
	if err != nil {
		return nil, err
	}
	tuneGCForRendering()
	return compare.ReviewSources(ctx, a.ui, config, o.base, o.head)
}

// show writes a review.
func (a *app) show(r *review.Review, o diffOptions) error {
	var text bytes.Buffer
	switch o.output {
	case "markdown":
		comment, whole := r.Markdown(o.limit)
		text.WriteString(comment)
		if !whole && o.attachment == "" {
			a.ui.Step("note", "not all fits; --attachment FILE keeps the rest")
		}
	case "html":
		if err := r.HTML(&text); err != nil {
			return err
		}
	case "json":
		if err := (&terminal.Printer{Out: &text}).Encode("json", r); err != nil {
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
	if err := os.WriteFile(filepath.Clean(path), text, 0o644); err != nil {
		return fmt.Errorf("write the review: %w", err)
	}
	return nil
}

func (a *app) diffCluster(ctx context.Context, o *diffOptions) (*review.Review, error) {
	c, err := a.connect(&o.namespace)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if o.allNamespaces {
		o.namespace = ""
	}
	list, err := c.Changes(ctx, o.since, o.until, o.namespace)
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
	c, err := a.cluster.ConnectToRelease(ctx, &namespace, args[0])
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return compare.ReviewRelease(ctx, a.ui, c, namespace, args[0], numbers)
}
