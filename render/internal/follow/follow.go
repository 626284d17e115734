// Package follow builds what the Flux and Argo CD objects of a repository name.
//
// An entry point is a Kustomization, HelmRelease or FluxInstance of Flux, or an
// Application or ApplicationSet of Argo CD. A unit of the project, with all that its entry
// points build, recursively, is a tree: one cluster, or a part of one. The package only
// decides what to render. It contacts nothing, and names whatever it cannot follow.
package follow

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// Code is that of errors in an entry point.
const Code = "FOLLOW001"

// Codes of package tool.
const (
	codeToolMissing   = "TOOL001"
	codeToolFailed    = "TOOL002"
	codeNeedsDownload = "TOOL003"
	codeUnstable      = "TOOL004"
)

// maxRetries bounds how often a tree is built again with objects that it lacked.
const maxRetries = 3

// Options describe the repository.
type Options struct {
	// FS is the module root, and Dir the project's directory in it.
	FS  fs.FS
	Dir string
	// Prefix is the module root, relative to the top of the repository.
	Prefix string
	// Remotes returns the repository's URLs. It is called at most once.
	Remotes func() []string
	// Render is called concurrently, and possibly several times for one target.
	Render func(context.Context, render.Target) (*render.Bundle, error)
	// IsIgnored reports whether the user wants a file left out unless something names it.
	IsIgnored func(file string) bool
	// Replace leaves out the units that an entry point of another unit builds.
	Replace bool
	// Declared names the units that writ.yaml lists, which Writ itself may deploy.
	Declared map[string]bool
	// Releases names the units that are the chart releases in writ.yaml. Another tool deploys them.
	Releases map[string]bool
	// Roots and Plugins are as in render.Repository.
	Roots   []render.PathPattern
	Plugins map[string]string
}

// Result is what the entry points of some units build.
type Result struct {
	// Replaced names the units whose files are among the Builds, or in Skipped.
	Replaced map[string]bool
	// Relaxed has the units that only a controller can build, such as a kustomization
	// with helmCharts, with the settings for that.
	Relaxed map[string]render.Target
	// Builds have the Unit of their tree, unless they go to another cluster or conflict
	// with the rest of it.
	Builds           []why.Rendering
	Errors, Warnings diag.List
	// Accounted lists the files and directories of the module that are used, or that a
	// warning or an error names, whether or not a build has read them.
	Accounted []string
	// Read lists the files of the module that following has read itself, and whose effect
	// the Builds show, such as those of a git generator. It is sorted.
	Read []string
	// Charts are those that the entry points name in other repositories.
	Charts []lockfile.Use
	// Unreferenced names the units that nothing deploys, in a repository whose other
	// units are deployed. Deployed names the latter, as they are in Builds.
	Unreferenced, Deployed []string
	// Unused names the units in Unreferenced that are known to reach no cluster.
	Unused []string
	// Ignored has the files of the units that Options.IsIgnored leaves out.
	Ignored []string
	// Attempts has the Builds with their origins, and what could not be built.
	Attempts []Attempt
	// HasPlugins reports whether a plugin may render the Builds of Applications instead.
	HasPlugins bool
	// HasEntryPoints reports whether there was anything to follow.
	HasEntryPoints bool
}

// follower is the state of one run.
type follower struct {
	Options
	units []*unit
	slots chan struct{} // bounds concurrent calls of Render
	// isDeployed means that some unit seems to have entry points. The other flags say
	// what the trees so far have: Flux Kustomizations, and generators that were not followed.
	isDeployed, usesFlux, hasGenerators bool

	// mentionsFlux means that a likely root has Flux's objects. It is known before any tree.
	mentionsFlux bool
	// mayLiftRestrictions caches searchBuildOptions.
	mayLiftRestrictions func() bool

	readLock func() (*lockfile.File, error)
	origin   origin
	ignores  ignoreFiles
	links    sync.Map // caches isLink
}

// Run follows the entry points of units, which are of one environment.
func Run(ctx context.Context, units []render.Target, o Options) (*Result, error) {
	f := &follower{Options: o, slots: make(chan struct{}, 3*runtime.GOMAXPROCS(0))}
	f.Remotes = sync.OnceValue(o.Remotes)
	f.mayLiftRestrictions = sync.OnceValue(f.searchBuildOptions)
	f.readLock = sync.OnceValues(func() (*lockfile.File, error) { return lockfile.Read(f.newReader()) })
	for _, t := range units {
		f.units = append(f.units, &unit{target: t, entry: path.Join(o.Dir, t.Entry)})
	}
	for retries := 0; ; {
		f.hasGenerators = false // a tree that was built again may have followed them
		f.selectTrees()
		roots, err := f.pickRoots(ctx)
		if err != nil {
			return nil, err
		}
		if len(roots) == 0 && retries < maxRetries {
			retries++
			f.requestClusters()
			roots = f.findIncomplete()
		}
		if len(roots) == 0 {
			return f.collectResult(), nil
		}
		if err := forEach(ctx, roots, f.buildTree); err != nil {
			return nil, err
		}
	}
}

func (f *follower) newReader() *lang.Reader { return lang.NewReader(lang.Program{FS: f.FS}) }

func forEach[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(3 * runtime.GOMAXPROCS(0))
	for _, item := range items {
		g.Go(func() error { return do(ctx, item) })
	}
	return g.Wait()
}

// renderTarget separates the mistakes in a program from a failure to evaluate it.
func (f *follower) renderTarget(ctx context.Context, t render.Target) (*render.Bundle, diag.List, error) {
	f.slots <- struct{}{}
	defer func() { <-f.slots }()
	b, err := f.Render(ctx, t)
	if problems, ok := errors.AsType[diag.List](err); ok {
		return b, slices.Clone(problems), nil
	}
	return b, nil, err
}

func (f *follower) collectResult() *Result {
	r := &Result{Replaced: map[string]bool{}, Relaxed: map[string]render.Target{}}
	for _, u := range f.units {
		f.collectUnit(r, u)
	}

	plugins := f.findDiscoveringPlugins(r.Attempts)
	r.HasPlugins = len(plugins) > 0
	r.Warnings = slices.Concat(r.Warnings, plugins, f.findExcludedManifests())
	dropSharedPatchWarnings(r.Builds)
	dropSharedVariableWarnings(r.Attempts)
	slices.Sort(r.Read)
	r.Read = slices.Compact(r.Read)
	r.Errors, r.Warnings = diag.Deduplicate(r.Errors), diag.Deduplicate(r.Warnings)
	return r
}

func (f *follower) collectUnit(r *Result, u *unit) {
	name := u.target.Unit
	isRoot := f.isRoot(u)
	isIgnored := !isRoot && f.isIgnoredUnit(u)
	if isIgnored {
		r.Ignored = append(r.Ignored, f.listFiles(u)...)
	}

	switch {
	case u.isReplaced || isIgnored || u.isFollowed && u.tree.replacesRoot:
		r.Replaced[name] = true
	case u.warning != nil:
		r.Replaced[name] = true
		r.Warnings = append(r.Warnings, *u.warning)
		r.Attempts = append(r.Attempts, Attempt{Target: u.target, Failed: true, Lineage: []string{name}})
	case u.target.Settings.Overrides != nil:
		r.Relaxed[name] = u.target
		r.Warnings = append(r.Warnings, u.variations...)
	}

	earlierErrors := len(r.Errors)
	earlierWarnings := len(r.Warnings)
	var units []string
	if u.isFollowed && !isIgnored {
		f.deferVariableErrors(u)
		units = r.addTree(u.tree)
	}
	units = append(units, name)

	if isRoot {
		r.Deployed = append(r.Deployed, units...)
		return
	}
	if !f.Replace || u.isReplaced || isIgnored || f.Releases[name] {
		return
	}

	r.Unreferenced = append(r.Unreferenced, units...)
	if !r.Replaced[name] {
		r.Warnings = append(r.Warnings, f.findUnentered(u)...)
	}
	if f.isSwitchedOff(u) {
		r.Unused = append(r.Unused, units...)
		r.softenFindings(earlierErrors, earlierWarnings)
	}
}

func (f *follower) isIgnoredUnit(u *unit) bool {
	if !f.isDeployed {
		return false
	}
	files := f.listFiles(u)
	return len(files) > 0 && !slices.ContainsFunc(files, func(name string) bool { return !f.IsIgnored(name) })
}

// addTree returns the units of a tree's builds.
func (r *Result) addTree(t *tree) (units []string) {
	named := t.nameBuilds()
	r.Attempts = append(r.Attempts, t.listAttempts(named)...)
	for _, b := range named {
		r.Builds, units = append(r.Builds, b), append(units, b.Target.Unit)
	}
	r.HasEntryPoints = r.HasEntryPoints || len(t.entries) > 0
	problems, warnings := t.checkOrder()
	r.Errors, r.Warnings = slices.Concat(r.Errors, t.errors, problems), slices.Concat(r.Warnings, t.checkReferences(slices.Concat(t.warnings, warnings), problems))
	r.Warnings = slices.Concat(r.Warnings, t.findUnsubstituted(), t.checkHealthChecks())
	r.Accounted = slices.AppendSeq(append(r.Accounted, t.accounted...), maps.Keys(t.excluded))
	r.Read = append(r.Read, t.read...)
	r.Charts = append(r.Charts, t.charts...)
	return slices.Compact(units)
}

// dropSharedPatchWarnings keeps the warning about an entry point's patch only if the
// patch matches nothing in all builds. A parent often adds one to each of its children.
func dropSharedPatchWarnings(builds []why.Rendering) {
	matched := map[diag.Position]bool{}
	for _, b := range builds {
		for _, k := range b.Target.Settings.Overrides.Kustomizations {
			for _, p := range k.Get("patches").Items {
				pos := p.Get("target").Pos
				matched[pos] = matched[pos] || pos.IsValid() && !slices.ContainsFunc(b.Bundle.Warnings, func(d diag.Diagnostic) bool { return d.Pos == pos })
			}
		}
	}
	for _, b := range builds {
		b.Bundle.Warnings = slices.DeleteFunc(b.Bundle.Warnings, func(d diag.Diagnostic) bool { return d.Code == lang.CodeDropped && matched[d.Pos] })
	}
}
