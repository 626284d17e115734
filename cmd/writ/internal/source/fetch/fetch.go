// Package fetch downloads the charts, CUE modules and Jsonnet packages that a project
// lacks, with the user's helm, cue and jb, and pins them in writ.lock.
package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// maxRounds bounds a chain of charts that each render an Application for the next.
const maxRounds = 20

// Options configure a fetch.
type Options struct {
	UI *terminal.Printer
	// Update resolves every chart's constraint again.
	Update bool
	// Locked never changes a lock file. A missing pin is an error, and an unused pin a warning.
	Locked bool
	// AcceptsBumps makes Locked accept another exact version of a pinned chart, unless Writ
	// applies the chart. The new version is pinned only in the module's directory of downloads.
	AcceptsBumps bool
	// Mirrors are PREFIX=REPLACEMENT pairs for the URLs of charts.
	Mirrors []string
	// PlainHTTP contacts OCI registries without TLS.
	PlainHTTP bool

	// These are set by ForComparison. failed has the error of each download that has failed.
	isComparison bool
	failed       *sync.Map
}

// ForComparison returns the options for the revisions of one comparison. A download that fails
// for one revision is not tried again, so that it fails alike for all. Locked accepts every
// chart that Writ does not apply, because both sides then use the same download.
func (o Options) ForComparison() Options {
	o.isComparison = true
	o.failed = &sync.Map{}
	return o
}

// Validate returns a usage error for options that are malformed or in conflict.
func (o Options) Validate() error {
	if o.Update && o.Locked {
		return terminal.UsageError("--update cannot be combined with --locked")
	}
	for _, m := range o.Mirrors {
		if prefix, replacement, _ := strings.Cut(m, "="); prefix == "" || validateURL(replacement) != nil {
			return terminal.Usagef("--mirror %q: want PREFIX=URL, with an http, https or oci URL", m)
		}
	}
	return nil
}

// fetcher is the state of one fetch.
type fetcher struct {
	Options
	helm *helm
	// stores are by module root.
	stores map[string]*store
	// checkout is nil for the working tree.
	checkout *Checkout
	// installed has the directories whose Jsonnet packages were considered.
	installed map[string]bool
	// failures are those of downloads, and problems those of rendering.
	failures, problems diag.List
	downloads          int
	// unavailable is not part of failures. needed has the charts that something deploys.
	unavailable []unavailableChart
	needed      map[storedChart]bool
	// uses has the positions at which each chart is named.
	uses map[storedChart][]diag.Position
}

func newFetcher(o Options) *fetcher {
	return &fetcher{Options: o, helm: newHelm(o), stores: map[string]*store{}, installed: map[string]bool{}, needed: map[storedChart]bool{}, uses: map[storedChart][]diag.Position{}}
}

// All is writ fetch: it fetches for c and the projects and modules in it, removes unused
// pins, and prints a summary.
func All(ctx context.Context, c project.Config, o Options) error {
	c.DefaultToAll, c.Discover = true, true
	p, err := project.Open(c)
	if err != nil {
		return err
	}
	if _, err := os.Stat(p.Dir); err != nil {
		return lang.Failure(diag.Position{}, c.Path, err)
	}
	f := newFetcher(o)
	defer f.close()
	if err := f.fetchPaths(ctx, c, p.ListSubjects()); err != nil {
		return err
	}

	needed, undeployed := f.divideUnavailable()
	f.failures = slices.Concat(f.failures, needed, undeployed)
	for _, root := range slices.Sorted(maps.Keys(f.stores)) {
		if s := f.stores[root]; s.isWhole && len(f.problems) == 0 && len(f.failures) == 0 {
			f.fail(s, f.removePins(s, s.listUnused()))
		}
	}
	f.removeReplaced(ctx, c)
	if len(f.failures) > 0 {
		return f.failures.Err()
	}

	// A module without programs, such as a library, needs only its packages.
	problems := slices.DeleteFunc(f.problems, func(d diag.Diagnostic) bool { return d.Cause == diag.NoPrograms })
	if len(problems) > 0 {
		return append(problems[:1], newError(diag.Position{}, "correct what 'writ check' reports, and fetch again",
			"the project has errors, so it may need more than was fetched, and unused pins were kept")...)
	}

	if f.downloads == 0 {
		o.UI.Step("fetched", "nothing was missing")
	}
	return nil
}

// Missing fetches for the projects at paths, which replace c.Path. It removes only the pins
// that its new pins replace, and leaves errors in the projects to the command that loads them
// next. An unavailable chart that nothing deploys is a warning.
func Missing(ctx context.Context, c project.Config, paths []string, o Options) error {
	warnings, err := newFetcher(o).fetchMissing(ctx, c, paths)
	o.UI.Warn(warnings)
	return err
}

// PinnedCharts downloads the charts that the lock file of a module pins and that are missing. It
// contacts a repository only if check returns nil for it, and changes no pin.
func PinnedCharts(ctx context.Context, root string, check func(repository string) error) error {
	f := newFetcher(Options{Locked: true})
	defer f.close()

	s, err := f.openStore(root)
	if err != nil {
		return err
	}

	var uses []lockfile.Use
	for _, chart := range s.lock.Charts {
		if _, isPresent := s.readArchive(chart); isPresent {
			continue
		}

		if err := check(chart.Repository); err != nil {
			f.fail(s, newError(chart.Pos, err.Error(), "the chart %s is not in the commit, and may not be downloaded", chart.Request))
		} else {
			uses = append(uses, lockfile.Use{Request: chart.Request, Pos: chart.Pos, IsForWrit: true})
		}
	}

	if _, err := f.downloadCharts(ctx, s, uses); err != nil {
		return err
	}
	needed, _ := f.divideUnavailable()
	return append(f.failures, needed...).Err()
}

// ReportFailures adds the errors of Missing to a report, in place of the advice to fetch. If
// the report is filtered, it leaves out the errors that replace nothing.
func ReportFailures(report *check.Report, failures diag.List, isFiltered bool) {
	var explained diag.List
	report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool {
		d := ExplainFailure(f.Diagnostic, failures)
		if d.Cause == f.Cause {
			return false
		}

		explained = append(explained, d)
		return true
	})

	if !isFiltered {
		explained = failures
	}
	report.Fail(explained)
}

// ExplainFailure replaces the advice to fetch by the failure at the same position, if there is one.
func ExplainFailure(d diag.Diagnostic, failures diag.List) diag.Diagnostic {
	at := slices.IndexFunc(failures, func(failure diag.Diagnostic) bool { return failure.Pos == d.Pos })
	if at < 0 || d.Cause != diag.NotFetched {
		return d
	}
	return failures[at]
}

// Checkout is a checkout of a Git revision.
type Checkout struct {
	// Name is the revision as the user gave it.
	Name string
	// FindHome maps a module root in the checkout to the working tree, where the charts and
	// the new pins are kept for Share.
	FindHome func(root string) string
}

// Revision is Missing for a checkout.
func Revision(ctx context.Context, c project.Config, checkout Checkout, o Options) (warnings diag.List, _ error) {
	f := newFetcher(o)
	f.checkout = &checkout
	f.Locked = false // no writ.lock changes
	return f.fetchMissing(ctx, c, []string{c.Path})
}

func (f *fetcher) fetchMissing(ctx context.Context, c project.Config, paths []string) (warnings diag.List, _ error) {
	defer f.close()
	c.DefaultToAll, c.Discover = true, true
	for _, c.Path = range paths {
		for _, m := range listMembers(c) {
			if err := f.fetchPaths(ctx, m.Config, []string{m.Config.Path}); err != nil {
				return nil, err
			}
		}
	}

	f.removeReplaced(ctx, c)
	f.repeatForAllUses()
	needed, undeployed := f.divideUnavailable()
	return undeployed, append(f.failures, needed...).Err()
}

// listMembers returns the projects that check and diff load for c.
func listMembers(c project.Config) []project.Member {
	if c.Path != "-" {
		if p, err := project.Open(c); err == nil { // fetchPaths records the error
			return p.ListMembers(c, p.FindNested())
		}
	}
	return []project.Member{{Config: c}}
}

func (f *fetcher) close() {
	f.helm.close()
	for _, s := range f.stores {
		s.root.Close()
	}
}

// fail records the errors of a store, whose positions are relative to its root.
func (f *fetcher) fail(s *store, err error) {
	f.failures = append(f.failures, diag.From(s.locate(err))...)
}

func (f *fetcher) fetchPaths(ctx context.Context, c project.Config, paths []string) error {
	for _, c.Path = range paths {
		if c.Path == "-" {
			return terminal.UsageError("fetching needs files, not standard input")
		}
		p, err := project.Open(c)
		if errs, ok := errors.AsType[diag.List](err); ok {
			f.problems = append(f.problems, errs...)
			continue
		} else if err != nil {
			return err
		}
		if err := f.fetchPackages(ctx, p); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if err := f.fetchCharts(ctx, c); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
	}
	return ctx.Err()
}

func (f *fetcher) fetchPackages(ctx context.Context, p *project.Project) error {
	packages, err := p.FindPackages()
	if err != nil {
		return err
	}
	s, err := f.openStore(p.Root)
	if err != nil {
		return err
	}
	for _, dir := range packages.Jsonnet {
		f.fail(s, f.installJsonnet(ctx, s, dir))
	}
	for _, dir := range packages.CUE {
		pins, err := f.openStore(filepath.Join(p.Root, dir))
		if err != nil {
			return err
		}
		if packages.ModCache == "" {
			f.fetchModules(ctx, pins, moduleCache{pins, lockfile.ModuleDir})
		} else {
			f.fetchModules(ctx, pins, moduleCache{s, packages.ModCache})
		}
	}
	return nil
}

// fetchCharts renders and downloads until nothing new is asked for.
func (f *fetcher) fetchCharts(ctx context.Context, c project.Config) error {
	for range maxRounds {
		p, err := project.Open(c) // packages can widen the module root
		if err != nil {
			return err
		}
		s, err := f.openStore(p.Root)
		if err != nil {
			return err
		}
		uses, problems, err := p.ListCharts(ctx)
		if err != nil {
			return err
		}
		if changed, err := f.downloadCharts(ctx, s, uses); err != nil {
			return err
		} else if changed {
			continue
		}
		for _, u := range uses {
			s.usedCharts[u.Request] = true
		}
		s.isWhole = s.isWhole || p.IsWholeModule()
		f.problems = append(f.problems, problems...)
		return nil
	}
	return fmt.Errorf("the charts still ask for other charts after %d rounds: look for an Application that renders another without end", maxRounds)
}

// reportDownload prints what was fetched.
func (f *fetcher) reportDownload(what string) {
	f.downloads++
	if f.UI != nil {
		f.UI.Step("fetched", "%s", terminal.Sanitize(what))
	}
}

func newError(pos diag.Position, hint, format string, args ...any) diag.List {
	return diag.List{{Code: lockfile.Code, Pos: pos, Message: fmt.Sprintf(format, args...), Hint: hint}}
}

func newUnpinnedError(pos diag.Position, what string) diag.List {
	return newError(pos, "run 'writ fetch' without --locked, and commit "+lockfile.Name, "%s is not pinned in %s", what, lockfile.Name)
}

// newMismatchError reports a download that differs from the entry at pinned.
func newMismatchError(pos, pinned diag.Position, what, got, want string) diag.List {
	errs := newError(pos, "find out why its content changed; to accept it, delete its entry in "+pinned.File+" and run 'writ fetch'",
		"%s does not match its digest: the download has %s", what, got)
	errs[0].Notes = []diag.Note{{Pos: pinned, Text: "pinned as " + want}}
	return errs
}
