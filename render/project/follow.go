package project

import (
	"context"
	"encoding/json"
	"maps"
	"runtime"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// Follow makes a project include what its Flux and Argo CD objects build: the paths of
// Kustomizations and Applications, and the charts of HelmReleases. The result is for
// checks and reviews, and must not be applied.
type Follow struct {
	// Remotes, if set, returns the remote URLs of the Git repository that contains dir.
	// They distinguish sources that refer to this repository from those that refer to
	// others.
	Remotes func(dir string) []string
}

// followed is what the entry points of all environments build.
type followed struct {
	programs []why.Rendering
	// warnings name what cannot be followed.
	warnings diag.List
	// accounted are the files and directories that are not to be reported as unread.
	accounted []string
	charts    []lockfile.Use
	// deployed, unreferenced and unused name units; see follow.Result.
	deployed, unreferenced, unused []string
	// builds has programs, and what could not be built.
	builds []Build
	// hasPlugins is follow.Result.HasPlugins.
	hasPlugins bool
	// ignored are the files of the units that lint.ignore leaves out.
	ignored []string
	// read are the files that decide what is built.
	read []string
	// environments are those that have entry points.
	environments map[string]bool
}

// followEntryPoints returns the targets that no entry point replaces.
func (l *loader) followEntryPoints(ctx context.Context, targets []render.Target, into *followed) (kept []render.Target, _ error) {
	if err := l.openRenderer(runtime.GOMAXPROCS(0)); err != nil {
		return nil, err
	}
	l.renderProgram = memoizeRender(l.renderProgram)
	isIgnored := l.loadIgnores()
	o := follow.Options{
		FS: l.root.FS(), Dir: l.subdir, Prefix: ".", Replace: l.isTree(),
		Remotes: func() []string { return nil }, IsIgnored: func(file string) bool { return isIgnored(unread.Code, file) },
		Render: func(ctx context.Context, t render.Target) (*render.Bundle, error) {
			return l.renderProgram(ctx, t.Options(l.root.FS(), l.subdir, nil))
		},
	}
	if locate.Within(string(l.boundary), l.Root) {
		o.Prefix = relativePath(string(l.boundary), l.Root)
	}
	if l.Follow.Remotes != nil {
		o.Remotes = sync.OnceValue(func() []string { return l.Follow.Remotes(l.Dir) })
	}
	if l.discovery != nil {
		o.Declared = l.discovery.declared
		o.Releases = l.discovery.releases
	}
	o.Roots = l.readRepository().Roots
	o.Plugins = l.readRepository().Plugins
	into.environments = map[string]bool{}
	var problems diag.List
	for _, units := range groupByEnvironment(targets) {
		environment := units[0].Environment
		r, err := follow.Run(ctx, units, o)
		if err != nil {
			return nil, err
		}
		for _, t := range units {
			if relaxed, ok := r.Relaxed[t.Unit]; ok {
				t = relaxed
			}
			if !r.Replaced[t.Unit] {
				kept = append(kept, t)
			}
		}
		for _, b := range r.Builds {
			b.Bundle.Warnings = l.dropIgnored(b.Bundle.Warnings)
		}
		for _, a := range r.Attempts {
			into.builds = append(into.builds, l.convertAttempt(a))
		}
		into.read = append(into.read, r.Read...)
		into.hasPlugins = into.hasPlugins || r.HasPlugins
		into.ignored = append(into.ignored, r.Ignored...)
		into.unused = append(into.unused, r.Unused...)
		into.programs, into.accounted = append(into.programs, r.Builds...), append(into.accounted, r.Accounted...)
		into.warnings, into.charts = append(into.warnings, l.dropIgnored(r.Warnings)...), append(into.charts, r.Charts...)
		into.deployed, into.unreferenced = append(into.deployed, r.Deployed...), append(into.unreferenced, r.Unreferenced...)
		into.environments[environment] = r.HasEntryPoints || l.File.Repository != nil
		problems = append(problems, diag.From(l.handleError(environment, l.Locate(r.Errors.Err())))...)
	}
	return kept, problems.Err()
}

func (l *loader) convertAttempt(a follow.Attempt) Build {
	b := Build{Rendering: a.Rendering, Failed: a.Failed, LacksValues: a.LacksValues, EntryPoint: a.EntryPoint.Object, Lineage: a.Lineage, outline: a.Paths}
	b.attempt = &a
	b.LacksPlugin = a.LacksPlugin
	b.Plugin = a.Plugin
	b.Inputs = a.Inputs
	b.errors = a.Errors
	if (b.Failed || b.LacksPlugin) && !b.EntryPoint.IsZero() {
		b.EntryFiles = l.resolveInModule(a.ListEntryFiles())
	}
	return b
}

// groupByEnvironment splits targets that are sorted by environment.
func groupByEnvironment(targets []render.Target) (groups [][]render.Target) {
	for i, t := range targets {
		if i == 0 || t.Environment != targets[i-1].Environment {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], t)
	}
	return groups
}

type renderFunc = func(context.Context, render.Options) (*render.Bundle, error)

// memoizeRender renders each program once. Callers get copies of its bundle.
func memoizeRender(next renderFunc) renderFunc {
	var results sync.Map
	return func(ctx context.Context, o render.Options) (*render.Bundle, error) {
		key, err := json.Marshal([]any{o.Entry, o.Inputs, o.Offers, o.Namespace, o.FallbackNamespace, o.Settings, o.Optional, o.Probe})
		if err != nil {
			return nil, err
		}
		result, _ := results.LoadOrStore(string(key), sync.OnceValues(func() (*render.Bundle, error) { return next(ctx, o) }))
		b, err := result.(func() (*render.Bundle, error))()
		if b != nil {
			b = new(*b)
			b.Inputs = maps.Clone(b.Inputs)
		}
		return b, err
	}
}

// isFollowed reports whether an entry point names a program.
func isFollowed(p why.Rendering) bool { return p.Target.Settings.Overrides != nil }

// ListDeployed returns the names of the units that Flux or Argo CD entry points build,
// and of their roots.
func (r *Result) ListDeployed() []string { return r.followed.deployed }

// IsForController reports whether e appears to be deployed to Kubernetes by Flux or
// Argo CD: it has their entry points or a repository section, sets no target, and contains none
// of Writ's kinds.
func (r *Result) IsForController(e Environment) bool {
	return r.followed.environments[e.Spec.Name] && e.Spec.Target == "" &&
		!slices.ContainsFunc(e.Documents, func(d render.Document) bool { return d.Object.Group() == api.Group })
}

// listDefinitions returns the project's CRDs and those of all programs. A custom
// resource is checked even if its CRD is in an alternative or another environment.
func (r *Result) listDefinitions() []render.Document {
	own := len(r.Project.crds) - r.Project.savedCRDs // the sources may be ahead of the cluster
	all := slices.Clone(r.Project.crds[:own])
	for _, p := range r.Programs {
		for _, d := range p.Bundle.Documents {
			if api.Definition.Is(d.Object) {
				all = append(all, d)
			}
		}
	}
	return append(all, r.Project.crds[own:]...)
}
