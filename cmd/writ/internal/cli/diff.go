package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

type diffOptions struct {
	src        sourceFlags
	on         targetFlags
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
				return exitError(exitChanges)
			}
			return nil
		},
	}
	o.src.register(cmd)
	o.on.register(cmd)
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
		r, err := a.reviewCluster(ctx, o)
		if err == nil {
			r.MarkObserved()
		}
		return r, err
	}
	if o.base == "" {
		if o.head != "" || len(args) < 2 {
			return nil, usageError{errors.New("want --base REF, --since TIME, or a release and one or two of its revisions")}
		}
		o.on.environments = o.src.environments
		return a.reviewRevisions(ctx, o.on, o.namespace, args)
	}
	if len(args) > 1 {
		return nil, usageError{errors.New("want one directory")}
	}
	dir := "."
	if len(args) == 1 {
		dir = args[0]
	}
	return a.reviewSources(ctx, o, dir)
}

// reviewRevisions compares two revisions of a release.
func (a *app) reviewRevisions(ctx context.Context, on targetFlags, namespace string, args []string) (*review.Review, error) {
	var numbers []int64
	for _, text := range args[1:] {
		n, err := parseRevision(text)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, n)
	}
	c, err := a.reachRelease(ctx, on, &namespace, args[0])
	if err != nil {
		return nil, err
	}
	defer c.Close()
	present, err := release(ctx, c, namespace, args[0])
	if err != nil {
		return nil, err
	}
	if len(numbers) == 1 {
		numbers = append(numbers, present.Spec.Revision)
	}
	revisions, err := apply.History(ctx, c, namespace, args[0])
	if err != nil {
		return nil, err
	}
	var bundles []*render.Bundle
	var names []string
	for _, n := range numbers {
		r, err := apply.Find(revisions, n)
		if err != nil {
			return nil, err
		}
		b, err := r.LoadBundle(ctx)
		if err != nil {
			return nil, err
		}
		bundles, names = append(bundles, b), append(names, fmt.Sprintf("revision %d", n))
	}
	if slices.ContainsFunc(bundles[1].Documents, func(d render.Document) bool { return api.Secret.Is(d.Object) }) {
		fmt.Fprintln(a.err, paint(a.errColor, yellow, "warning:"), "a release does not keep the values of Secrets: whether they differ is not shown")
	}
	return review.Compare(names[0], names[1], []review.Pair{{Old: bundles[0], New: bundles[1]}})
}

// reviewSources compares what two Git revisions of a directory render to.
func (a *app) reviewSources(ctx context.Context, o *diffOptions, dir string) (*review.Review, error) {
	old, failures, err := a.renderBase(ctx, o.base, dir, o.src)
	if err != nil {
		return nil, fmt.Errorf("render %s: %w", o.base, err)
	}
	head := o.head
	var next map[string]*render.Bundle
	if head == "" {
		head = "the files as they are"
		next, err = a.rendering(ctx, dir, o.src)
	} else if next, err = a.renderRevision(ctx, head, dir, o.src); err != nil {
		err = fmt.Errorf("render %s: %w", head, err)
	}
	var baseErrors diag.List
	for _, name := range slices.Sorted(maps.Keys(failures)) {
		baseErrors = append(baseErrors, failures[name]...)
	}
	if err != nil {
		if list, ok := errors.AsType[diag.List](err); ok && len(baseErrors) > 0 {
			err = slices.Concat(list, baseErrors.Joined())
		}
		return nil, err
	}
	a.warn(baseErrors)
	names := environmentNames(next, old)
	if len(names) == 0 && len(baseErrors) > 0 {
		names = []string{""}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s is in neither of %s and %s", dir, o.base, head)
	}
	var pairs []review.Pair
	for _, name := range names {
		pairs = append(pairs, review.Pair{Environment: name, Old: old[name], New: next[name], BaseError: slices.Concat(failures[""], failures[name]).Err()})
	}
	return review.Compare(o.base, head, pairs)
}

// renderRevision renders a directory or program as it is in a Git revision: nothing
// where it is not there.
func (a *app) renderRevision(ctx context.Context, revision, dir string, flags sourceFlags) (map[string]*render.Bundle, error) {
	src, err := openRevision(ctx, revision, dir, flags)
	if src == nil {
		return nil, err
	}
	out, err := a.silence().rendering(ctx, src.path, src.flags)
	return out, src.locate(err)
}

// revisionSource is a project in a checked-out revision.
type revisionSource struct {
	path  string
	flags sourceFlags
	tree  revisionTree
	// locate rewrites the file names in an error to REVISION:PATH.
	locate func(error) error
}

// openRevision checks out a revision. The source is nil if dir is not in it.
func openRevision(ctx context.Context, revision, dir string, flags sourceFlags) (*revisionSource, error) {
	dir, below := cutBelow(dir)
	dir, program, err := cutProgram(dir)
	if err != nil {
		return nil, err
	}
	if program != "" {
		flags.entry = program
	}
	tree, err := checkedOut(ctx, revision, dir)
	if err != nil {
		return nil, err
	}
	name, _ := lang.SplitEntry(program)
	if _, err := os.Stat(filepath.Join(tree.project, name)); err != nil {
		return nil, nil
	}
	if flags, err = tree.flags(flags); err != nil {
		return nil, err
	}
	if tree.borrowed, err = borrow(tree, flags.modules); err != nil {
		return nil, err
	}
	return &revisionSource{tree.project + below, flags, tree, func(err error) error { return inRevision(err, revision, tree, dir) }}, nil
}

// inRevision names files of a tree that was checked out as git does: they are
// nowhere that a person would look.
func inRevision(err error, revision string, tree revisionTree, dir string) error {
	name := func(p *diag.Position) {
		full, bad := filepath.Abs(p.File)
		if rel, err := filepath.Rel(tree.project, full); bad == nil && err == nil && inside(tree.root, full) {
			p.File = revision + ":" + filepath.ToSlash(filepath.Join(dir, rel))
		}
	}
	return eachDiagnostic(err, func(d *diag.Diagnostic) {
		name(&d.Pos)
		d.Hint = tree.hint(d.Hint, revision)
		for i := range d.Notes {
			name(&d.Notes[i].Pos)
		}
	})
}

// show writes a review.
func (a *app) show(r *review.Review, o diffOptions) error {
	var text bytes.Buffer
	switch o.output {
	case "markdown":
		comment, whole := r.Markdown(o.limit)
		text.WriteString(comment)
		if !whole && o.attachment == "" {
			a.step("note", "not all fits; --attachment FILE keeps the rest")
		}
	case "html":
		if err := r.HTML(&text); err != nil {
			return err
		}
	case "json":
		sub := *a
		sub.out = &text
		if err := sub.encode("json", r); err != nil {
			return err
		}
	default:
		if err := r.Text(&text, a.color && o.out == ""); err != nil {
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
