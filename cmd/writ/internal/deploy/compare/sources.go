package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Sources names two Git revisions of a project.
type Sources struct {
	// An empty Head is the working tree.
	Base, Head string
	// Target, which may be empty, is for the environments that name none.
	Target string
	// Outputs are the files that the review is written to. They are no changes.
	Outputs []string
	// Check, if set, has both sides checked, so that the new findings are known.
	Check *project.ReportOptions
	// Fetch, if set, downloads what the sides need. A failure affects only the programs that
	// need that download.
	Fetch *fetch.Options

	// isCheck is set by CheckSources, which continues after any error in the sources.
	isCheck bool
}

// change is the two sides of a review or a check.
type change struct {
	sources    Sources
	base, head *side
	projects   []*comparison
	pairs      []review.Pair
	// changed has the files that differ, sorted.
	changed []string
	// report has the new findings, if Sources.Check is set.
	report *check.Report
	// built caches isBuiltElsewhere.
	built map[string]bool
}

// openChange loads both sides, and decides which builds to compare.
func openChange(ctx context.Context, c project.Config, o Sources) (x *change, err error) {
	c.Discover, c.ClassifyInputs = true, true
	x = &change{sources: o}
	if x.base, x.head, err = loadSides(ctx, c, o); err != nil {
		return nil, err
	}
	if len(x.base.members)+len(x.head.members) == 0 {
		return nil, fmt.Errorf("%s exists in neither %s nor %s", c.Path, o.Base, o.nameHead())
	}
	if x.changed, err = listChangedFiles(ctx, x.base, x.head, o); err != nil {
		return nil, err
	}

	x.projects = matchProjects(x.base, x.head)
	for _, p := range x.projects {
		p.old.adoptEnvironments(p.next)
		p.next.adoptEnvironments(p.old)
		p.alignUndeclared()
		p.changed = x.changed
	}

	var inherited []check.Finding
	if o.Check != nil {
		x.report = x.subtractBase()
		inherited = x.report.Inherited
	}

	for _, p := range x.projects {
		p.classifyErrors(inherited)
		p.selectBuilds()
		x.pairs = append(x.pairs, p.listPairs(o.Target)...)
	}

	if o.Check != nil {
		x.failUnfollowed(x.report)
		x.failLostTargets(x.report)
	}
	return x, nil
}

func (o Sources) nameHead() string { return cmp.Or(o.Head, "working tree") }

// ReviewSources compares two Git revisions of a project. If a part of a tree or of a Flux
// or Argo CD repository has new errors, it returns both these and the review of the rest.
func ReviewSources(ctx context.Context, ui *terminal.Printer, c project.Config, o Sources) (*review.Review, error) {
	x, err := openChange(ctx, c, o)
	if err != nil {
		return nil, err
	}

	fatal := x.head.listUnexplainedDownloads()
	var warnings diag.List
	for _, p := range x.projects {
		fatal = slices.Concat(fatal, p.fatal, p.old.missing)
		warnings = slices.Concat(warnings, p.old.listErrors(), p.inherited)
	}
	ui.Warn(diag.Deduplicate(warnings))

	pairs := x.pairs
	if len(pairs) == 0 {
		pairs = []review.Pair{{Old: &render.Bundle{}, New: &render.Bundle{}}}
	}
	r, err := review.Compare(o.Base, o.nameHead(), pairs)
	if err != nil {
		return nil, cmp.Or(fatal.Err(), err)
	}

	files := newEvidence(x.base, x.head, c.Path, x.changed)
	for _, p := range x.projects {
		p.adjustReview(r)
		r.Risks = slices.Concat(r.Risks, p.listOwnerChanges(), p.listIgnoredChanges())
		r.Settings = slices.Concat(r.Settings, p.comparePolicies(), p.compareRepository())
		r.Failures = append(r.Failures, p.listFailures()...)
		r.Varying = append(r.Varying, p.listVarying(x.changed)...)
		r.ChangedImages = append(r.ChangedImages, p.listChangedImages(x.changed)...)
		r.Pins = append(r.Pins, p.comparePins()...)
		files.addProject(p)
	}
	files.classifyFiles(r)

	if o.Check != nil {
		r.Findings = x.convertFindings(x.report, files.userDir)
	}
	return r, diag.Deduplicate(fatal).Err()
}

// loadSides renders both revisions. A directory that is a project in either is one in
// both, so that a new writ.yaml deletes nothing from the project above it.
func loadSides(ctx context.Context, c project.Config, o Sources) (base, head *side, err error) {
	var unfetched diag.List
	if o.Fetch != nil {
		o.Fetch = new(o.Fetch.ForComparison())
	}
	if o.Fetch != nil && o.Head == "" {
		if unfetched, err = divideFetchError(fetch.Missing(ctx, c, []string{c.Path}, *o.Fetch), ""); err != nil {
			return nil, nil, err
		}
	}

	if base, err = openSide(ctx, selectWriter(o.Head), o.Base, c); err != nil {
		return nil, nil, nameRevision(o.Base, err)
	}
	if head, err = openSide(ctx, selectWriter(o.Head), o.Head, c); err != nil {
		return nil, nil, nameRevision(o.Head, err)
	}
	head.unfetched = unfetched
	nested := appendUnique(head.findNested(), base.findNested()...)

	if c.Warn != nil {
		base.config.Warn = func(warnings diag.List) { c.Warn(base.checkout.selectLineEndingWarnings(warnings)) }
	}
	loadBase := func() error { return base.loadMembers(ctx, nested, true, o.configureCheck(nil)) }
	if err := base.loadFetching(ctx, c, o, loadBase); err != nil {
		return nil, nil, nameRevision(o.Base, err)
	}

	top := base.findMember(".")
	hasParts := path.Base(base.config.Entry) == "..." || top.result != nil && len(top.result.ListDeployed()) > 0
	if len(top.missing) > 0 && (!hasParts || top.result == nil) && !o.isCheck {
		return nil, nil, nameRevision(o.Base, diag.Deduplicate(top.missing))
	}

	reviewed := c
	if len(c.Only) > 0 { // a submodule elsewhere is not under review
		reviewed.Path = c.Only[0]
	}
	if err := checkSubmodules(ctx, reviewed, o.Base, o.Head, len(base.listErrors()) > 0); err != nil {
		return nil, nil, err
	}

	loadHead := func() error { return head.loadMembers(ctx, nested, hasParts || o.isCheck, o.configureCheck(base)) }
	err = head.loadFetching(ctx, c, o, loadHead)
	if o.isCheck {
		return base, head, err
	}
	if !hasParts && len(head.unfetched) > 0 {
		err = head.locateError(head.unfetched)
	}
	if err == nil && !slices.ContainsFunc(head.listMembers(), func(m *member) bool { return m.result != nil }) {
		err = diag.Deduplicate(head.listErrors()).Err()
	}
	if list, ok := errors.AsType[diag.List](err); ok && len(base.listErrors()) > 0 {
		return nil, nil, diag.Deduplicate(slices.Concat(list, base.listErrors().Joined()))
	}
	return base, head, nameRevision(o.Head, err)
}

// configureCheck returns the options for the side after base, or for the first side if base is
// nil. Only the new findings of a check need provenance.
func (o Sources) configureCheck(base *side) *project.ReportOptions {
	if o.Check == nil {
		return nil
	}

	options := *o.Check
	options.DefaultToKubernetes = true
	options.IsKnown = func(check.Finding) bool { return true }
	if base != nil && o.isCheck {
		options.IsKnown = base.mergeReports().Resembles()
	}
	return &options
}

func nameRevision(revision string, err error) error {
	if err == nil || revision == "" {
		return err
	}
	return fmt.Errorf("render %s: %w", revision, err)
}

// matchProjects pairs the projects by directory, and those that have moved by name.
func matchProjects(base, head *side) (projects []*comparison) {
	gone := slices.DeleteFunc(base.listMembers(), func(m *member) bool {
		return head.members[m.dir] != nil && !head.members[m.dir].isVacant()
	})

	for _, next := range head.listMembers() {
		if next.isVacant() {
			continue
		}

		old := base.findMember(next.dir)
		name := readDeclaredName(next.result)
		from := slices.IndexFunc(gone, func(m *member) bool { return readDeclaredName(m.result) == name })
		if old.isVacant() && name != "" && from >= 0 {
			old = gone[from]
			gone = slices.Delete(gone, from, from+1)
		}
		projects = append(projects, &comparison{old: old, next: next})
	}

	for _, old := range gone {
		projects = append(projects, &comparison{old: old, next: head.findMember(old.dir)})
	}
	return projects
}
