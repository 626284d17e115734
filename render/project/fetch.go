package project

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

const (
	chartFile = "Chart.yaml"
	cueModule = "cue.mod/module.cue"
)

// ResolvePaths returns a [Config.Path] for each project or program that [ReportPaths]
// would check. For paths and changed, see [ReportOptions].
func ResolvePaths(c Config, paths []string, changed bool) (resolved []string) {
	if len(paths) == 0 && !changed {
		return []string{c.Path}
	} else if len(paths) == 1 && !changed {
		return paths
	}
	subjects, _ := resolveSubjects(c, paths, changed)
	for _, s := range subjects {
		if len(s.files) == 0 {
			resolved = append(resolved, s.path)
		}
		for _, name := range s.files {
			resolved = append(resolved, filepath.Join(s.path, name))
		}
	}
	return resolved
}

// findInTree returns the directories of a DIR/... project that have one of the files,
// relative to the module root. It does not search inside charts.
func (p *Project) findInTree(names ...string) (dirs []string) {
	if !p.isTree() {
		return nil
	}
	module, top := p.boundary.Sub(p.Root), path.Join(p.subdir, path.Dir(p.Entry))
	_ = fs.WalkDir(module, top, func(dir string, e fs.DirEntry, err error) error {
		exists := func(name string) bool { _, err := fs.Stat(module, path.Join(dir, name)); return err == nil }
		if err != nil || !e.IsDir() { // loading reports what is unreadable
			return nil
		} else if dir != top && isSkippedDir(e.Name()) || dir == p.resolveSettings().Modules {
			return fs.SkipDir
		}
		if slices.ContainsFunc(names, exists) {
			dirs = append(dirs, dir)
		}
		if exists(chartFile) {
			return fs.SkipDir
		}
		return nil
	})
	return dirs
}

// isSkippedDir is narrower than unread.IsAuxiliary: DIR/... renders a directory named tests.
func isSkippedDir(name string) bool {
	return unread.IsAuxiliary(name) && !slices.Contains([]string{"tests", "fixtures", "golden", "goldens"}, name)
}

// ListSubjects returns the [Config.Path] values that together cover the project: its
// own and, for DIR/..., one for each nested project or module, since those have their
// own settings or module root. It omits the project's own path if all of its programs
// are in nested ones.
func (p *Project) ListSubjects() (paths []string) {
	for _, dir := range p.findInTree(render.ProjectFile) {
		paths = append(paths, filepath.Join(p.Root, dir))
	}
	for _, dir := range p.findInTree(render.ProjectFile, cueModule, bundler.FileName) {
		dir = filepath.Join(p.Root, dir)
		if root, _ := p.boundary.FindModuleRoot(dir); root == dir && dir != p.Dir {
			paths = append(paths, filepath.Join(dir, "..."))
		}
	}
	if len(paths) > 0 && !p.hasPrograms() { // it only holds the others
		return paths
	}
	return append([]string{p.Path}, paths...)
}

// hasPrograms reports whether the project has any program, or cannot tell.
func (p *Project) hasPrograms() bool {
	l, err := p.newLoader()
	if err != nil {
		return true
	}
	defer l.close()
	_, err = l.listTargets()
	return !isNothingToRender(err)
}

// IsWholeModule reports whether the project selects everything in its module.
func (p *Project) IsWholeModule() bool {
	return p.isTree() && p.Entry == "..." && p.Dir == p.Root && p.Follow != nil && len(p.Units) == 0 &&
		(len(p.Environments) == 0 || slices.Equal(p.Environments, []string{"all"}))
}

// Packages lists where a project declares package dependencies. Paths are relative to
// the module root.
type Packages struct {
	// CUE lists the directories with a cue.mod, and Jsonnet those with a
	// jsonnetfile.json.
	CUE, Jsonnet []string
	// ModCache is the configured cache of CUE modules, if any.
	ModCache string
}

// FindPackages returns the directories in which the project declares CUE and Jsonnet
// dependencies. It evaluates nothing.
func (p *Project) FindPackages() (Packages, error) {
	l, err := p.newLoader()
	if err != nil {
		return Packages{}, err
	}
	defer l.close()
	entries := []string{p.subdir}
	if !p.isTree() || len(p.findInTree(cueModule, bundler.FileName)) > 0 { // discovery is slow
		for _, t := range l.listAllTargets() {
			entry, _ := lang.ResolveEntry(l.root.FS(), path.Join(p.subdir, t.Entry))
			entries = append(entries, entry)
		}
	}
	find := func(name string, dirs ...string) []string {
		for _, dir := range entries {
			for ; fs.ValidPath(dir); dir = path.Join(dir, "..") {
				if _, err := l.root.Stat(path.Join(dir, name)); err == nil {
					dirs = append(dirs, dir)
					break
				}
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(dirs)))
	}
	return Packages{CUE: find(cueModule), Jsonnet: find(bundler.FileName, p.findInTree(bundler.FileName)...), ModCache: p.resolveSettings().Modules}, nil
}

// ListCharts renders the project and returns the Helm charts that it uses from
// repositories, whether or not they are downloaded. The list may be incomplete if
// problems is not empty. Positions are relative to the module root in uses, and to the
// working directory in problems.
func (p *Project) ListCharts(ctx context.Context) (uses []lockfile.Use, problems diag.List, _ error) {
	probe := *p
	probe.Warn, probe.Trace, probe.RawErrors = nil, nil, true
	probe.OnError = func(_ string, errs diag.List) { problems = append(problems, errs...) }
	l, err := probe.newLoader()
	if err != nil {
		return nil, nil, err
	}
	defer l.close()
	r, err := l.load(ctx, SkipMerge)
	if errs, ok := errors.AsType[diag.List](err); ok {
		problems = append(problems, errs...)
	} else if err != nil {
		return nil, nil, err
	}

	add := func(file string, found ...lockfile.Use) {
		for _, use := range found {
			isNeeded := slices.ContainsFunc(problems, func(d diag.Diagnostic) bool { return d.Pos == use.Pos })
			use.IsForWrit = r == nil || r.isAppliedByWrit(file)
			use.IsUndeployed = !isNeeded && r != nil && r.isUndeployed(file)
			uses = append(uses, use)
		}
	}

	for _, use := range p.remoteCharts {
		use.Pos.File = path.Join(p.subdir, use.Pos.File)
		uses = append(uses, use)
	}

	files := map[string]bool{}
	if r != nil {
		for _, use := range r.followed.charts {
			add(use.Pos.File, use)
		}
		for _, read := range l.collectReads(r.Programs) {
			files[read.File] = files[read.File] || read.SHA256 != ""
		}
	}
	for _, d := range problems { // a program that fails has no read set
		files[d.Pos.File] = true
		for _, n := range d.Notes {
			files[n.Pos.File] = true
		}
	}
	for _, dir := range p.findInTree(chartFile) {
		if root, marked := p.boundary.FindModuleRoot(filepath.Join(p.Root, dir)); root == p.Root || !marked {
			files[path.Join(dir, chartFile)] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		dir, base := path.Dir(name), path.Base(name)
		if files[name] && unread.IsKustomizationName(base) && p.Follow != nil {
			add(name, tool.ListInflatedCharts(lang.NewReader(lang.Program{FS: l.root.FS()}), name)...)
		}
		isSubchart := path.Base(path.Dir(dir)) == "charts" && files[path.Join(dir, "../..", chartFile)]
		if files[name] && (base == chartFile || base == "requirements.yaml") && !isSubchart {
			downloads, _, err := tool.ListDependencies(lang.NewReader(lang.Program{FS: l.root.FS()}), dir)
			add(name, downloads...)
			problems = append(problems, diag.From(err)...)
		}
	}
	probe.RawErrors = false
	return uses, diag.From(probe.Locate(problems.Err())), ctx.Err()
}

// isUndeployed reports whether a file of the module belongs to unused programs only.
func (r *Result) isUndeployed(file string) (isUnused bool) {
	coversFile := func(name string) bool { return lang.IsWithin(name, file) }
	for _, b := range r.builds {
		if b.Role.isPartial() || !slices.ContainsFunc(b.listReads(), coversFile) {
			continue
		}
		if b.Role != Unused {
			return false
		}
		isUnused = true
	}
	return isUnused
}

// isAppliedByWrit reports whether a file of the module belongs to a program that Writ may apply,
// and not only to entry points and discovered programs.
func (r *Result) isAppliedByWrit(file string) bool {
	p := r.Project
	_, err := p.boundary.Stat(filepath.Join(p.Dir, render.ProjectFile))
	coversFile := func(name string) bool { return lang.IsWithin(name, file) }

	isChartFile := !slices.ContainsFunc(r.followed.charts, func(use lockfile.Use) bool { return use.Pos.File == file })
	return isChartFile && slices.ContainsFunc(r.builds, func(b Build) bool {
		isDefaultEntry := err == nil && b.Target.Entry == "." && p.File.Repository == nil
		return b.EntryPoint.IsZero() && (b.IsDeclared || isDefaultEntry) && slices.ContainsFunc(b.listReads(), coversFile)
	})
}
