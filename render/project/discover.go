package project

import (
	"context"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// discovery holds every program of a DIR/... entry.
type discovery struct {
	// file is the project file, with a unit for each program.
	file  *render.Project
	units []render.Unit
	names map[string]bool
	// added has the units that the entry does not include without Discover, by
	// name, each with the module's file that identifies it.
	added map[string]string
	// declared has the names of the units that writ.yaml lists.
	declared map[string]bool
	// releases has the names of the units that are chart releases in writ.yaml.
	releases map[string]bool
	// ignored has a file of each program and manifest that lint.ignore leaves out.
	ignored []string
	// foreign has a warning for each file of another tool beside manifests.
	foreign diag.List
}

// isTree reports whether the project was opened as DIR/....
func (p *Project) isTree() bool { return p.Targets == nil && path.Base(p.Entry) == "..." }

func (p *Project) isDiscovering() bool { return p.Discover && p.isTree() }

// DiscoverIfDeployed sets [Selection.Discover] if the project's entry has the form
// DIR/... and the project contains Flux or Argo CD entry points.
func (p *Project) DiscoverIfDeployed() {
	p.Discover = p.Discover || p.isTree() && newSubjectResolver(p.Config, false).hasEntryPoints(p.Root)
}

// resolveUnits returns the project file, with the discovered units if there are any.
func (l *loader) resolveUnits(dir fs.FS) (*render.Project, error) {
	if !l.isDiscovering() {
		return l.copyProjectFile(), nil
	}
	if l.discovery == nil {
		d, err := l.discoverUnits(dir)
		if err != nil {
			return nil, err
		}
		l.discovery = d
	}
	l.discovery.file.Environments = l.File.Environments // inline ones are found later
	return l.discovery.file, nil
}

// discoverUnits starts with the units that would be applied, and adds one for each
// program and manifest that they leave out.
func (l *loader) discoverUnits(dir fs.FS) (*discovery, error) {
	d := &discovery{file: l.copyProjectFile(), names: map[string]bool{}, added: map[string]string{}, declared: map[string]bool{}, releases: map[string]bool{}}
	d.file.Environments = nil
	if len(l.declared) > 0 {
		d.file.Units = l.declared
	}
	applied, err := d.file.Targets(dir, render.Select{})
	isEmpty := len(l.declared) == 0 && l.mayBeEmpty() && isNothingToRender(err)
	if err != nil && !isEmpty {
		return nil, err
	}

	s, isIgnored := l.newScope(), l.loadIgnores()
	for _, t := range applied {
		entry := path.Join(l.subdir, t.Entry)
		if len(l.declared) > 0 {
			d.names[t.Unit] = true
			d.declared[t.Unit] = true
			s.Programs = append(s.Programs, t.Options(s.FS, l.subdir, nil))
		} else if !l.isExcluded(entry) && l.isStandalone(entry) {
			units, foreign := l.omitForeignFiles(t, isIgnored)
			d.units = append(d.units, units...)
			d.foreign = append(d.foreign, foreign...)
			s.Programs = append(s.Programs, t.Options(s.FS, l.subdir, nil))
		}
	}

	d.units = l.omitListedFiles(d.units)
	d.units = slices.DeleteFunc(d.units, func(u render.Unit) bool { return slices.Contains(d.file.PatchFiles, u.Entry) })
	for _, u := range d.units {
		d.names[u.Name] = true
	}

	recordIgnored := func(name string) bool {
		if !isIgnored(unread.Code, name) {
			return false
		}
		d.ignored = append(d.ignored, name)
		return true
	}

	found := unread.Search(s)
	for _, p := range found.Programs {
		isUnit := !p.Partial && (!p.Included || p.Language == render.Kustomize)
		if isUnit && !recordIgnored(p.File) {
			d.addUnit(l.subdir, p)
		}
	}
	manifests := slices.DeleteFunc(found.Manifests, func(name string) bool { return !yaml.Holds(path.Base(name)) || recordIgnored(name) })
	for _, p := range groupManifests(s.FS, manifests) {
		d.addUnit(l.subdir, p)
	}

	l.configureCharts(d)
	l.addReleases(d)
	d.file.Environments = l.File.Environments
	if len(d.units) > 0 {
		d.file.SetPrograms(l.Entry, d.units)
		d.file.Units = append(d.file.Units, l.declared...)
	}
	return d, nil
}

// isNothingToRender reports whether err says that a tree has no programs.
func isNothingToRender(err error) bool {
	return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Cause == diag.NoPrograms })
}

// isEmptyMember reports whether discovery has found no program, and needs none.
func (l *loader) isEmptyMember() bool {
	return l.mayBeEmpty() && l.discovery != nil && len(l.discovery.names) == 0
}

// isStandalone reports whether an entry can be rendered by itself. A component cannot,
// YAML below a kustomization may be patches, and a nested project has its own settings.
func (l *loader) isStandalone(entry string) bool {
	if slices.ContainsFunc(l.listNested(), func(dir string) bool { return lang.IsWithin(dir, entry) }) {
		return false
	}

	language, err := render.Detect(l.root.FS(), entry)
	if err != nil || language == render.CUE || language == render.Jsonnet { // rendering reports the error
		return true
	}
	for dir := entry; ; dir = path.Dir(dir) {
		if tools := unread.ListTools(l.root.FS(), dir); len(tools) > 0 {
			return dir == entry && tools[0].Language == language && !tools[0].Partial
		}
		if dir == l.subdir || dir == "." {
			return true
		}
	}
}

// groupManifests returns a program for each directory that holds only such manifests,
// and one for each other manifest.
func groupManifests(fsys fs.FS, manifests []string) (programs []unread.Program) {
	byDir := map[string][]string{}
	for _, name := range manifests {
		byDir[path.Dir(name)] = append(byDir[path.Dir(name)], name)
	}
	for _, name := range manifests {
		dir := path.Dir(name)
		if name != byDir[dir][0] {
			continue
		}
		outline, _ := yaml.Outline(lang.Program{FS: fsys, Entry: dir}) // without it, each file is a unit
		if len(outline.Files) == len(byDir[dir]) && unread.FindOwner(fsys, dir) == "" {
			programs = append(programs, unread.Program{Entry: dir, File: name})
			continue
		}
		for _, file := range byDir[dir] {
			programs = append(programs, unread.Program{Entry: file, File: file})
		}
	}
	return programs
}

// addUnit names a unit after its entry or, if that name is taken, after its file.
func (d *discovery) addUnit(subdir string, p unread.Program) {
	u := render.Unit{Entry: relativePath(subdir, p.Entry), Language: p.Language}
	if u.Name = u.Entry; d.names[u.Name] {
		u.Name = relativePath(subdir, p.File)
	}
	if d.names[u.Name] { // by a unit of writ.yaml
		u.Name = "./" + u.Name
	}
	d.units, d.names[u.Name], d.added[u.Name] = append(d.units, u), true, p.File
}

// configureCharts gives each chart the settings of its first unit in writ.yaml.
func (l *loader) configureCharts(d *discovery) {
	for i, u := range d.units {
		at := slices.IndexFunc(l.charts, func(chart render.Unit) bool { return chart.Entry == u.Entry })
		if at >= 0 && (u.Language == "" || u.Language == render.Helm) {
			d.units[i] = l.charts[at]
			d.units[i].Name, d.units[i].Language = u.Name, u.Language
		}
	}
}

// dropEmbedded removes the added units that a CUE or Jsonnet program renders itself,
// such as a chart with computed values. Only evaluation reveals them.
func (l *loader) dropEmbedded(ctx context.Context, targets []render.Target) ([]render.Target, error) {
	if l.discovery == nil || len(l.discovery.added) == 0 {
		return targets, nil
	}
	hosts := slices.DeleteFunc(slices.Clone(targets), func(t render.Target) bool {
		language := l.detectTarget(t)
		return language != render.CUE && language != render.Jsonnet
	})
	if len(hosts) == 0 {
		return targets, nil
	}

	// The main pass reuses these results, and reports their errors.
	if err := l.openRenderer(len(targets)); err != nil {
		return nil, err
	}
	l.renderProgram = memoizeRender(l.renderProgram)

	bundles, _ := render.All(ctx, hosts, render.AllOptions{
		FS:       l.root.FS(),
		Dir:      l.subdir,
		Progress: l.Progress,
		Failed:   func(render.Target, diag.List) {},
		Render: func(_ context.Context, o render.Options) (*render.Bundle, error) {
			return l.renderProgram(ctx, o) // a result that this pass has canceled must not be reused
		},
	})
	if l.Progress != nil {
		l.Progress(0, 0)
	}

	embedded := map[string]bool{}
	for i, b := range bundles {
		if b == nil {
			continue
		}
		for _, r := range b.Reads {
			embedded[r.File] = embedded[r.File] || r.File != l.discovery.added[hosts[i].Unit]
		}
	}
	return slices.DeleteFunc(targets, func(t render.Target) bool { return embedded[l.discovery.added[t.Unit]] }), ctx.Err()
}

// detectTarget returns the language of a target, or "" if it has none.
func (l *loader) detectTarget(t render.Target) render.Language {
	if t.Settings.Language != "" {
		return render.Language(t.Settings.Language)
	}
	language, _ := render.Detect(l.root.FS(), path.Join(l.subdir, t.Entry))
	return language
}

// findStrays warns of the manifests that are checked as units of their own, although
// the program in their directory leaves them out, and of files that are no manifests.
func (l *loader) findStrays(r *Result) (warnings diag.List) {
	if l.discovery == nil {
		return nil
	}
	for _, d := range l.discovery.foreign { // an entry point has its own rules for them
		if slices.ContainsFunc(r.Programs, func(p why.Rendering) bool {
			return !isFollowed(p) && path.Dir(path.Join(l.subdir, p.Target.Entry)) == path.Dir(d.Pos.File) && yaml.HasExtension(p.Target.Entry)
		}) {
			warnings = append(warnings, d)
		}
	}
	seen := map[string]bool{}
	for _, p := range r.Programs {
		file := l.discovery.added[p.Target.Unit]
		if r.findRole(p.Target) == SparePatch {
			continue
		}
		if !seen[file] && !isFollowed(p) && file == path.Join(l.subdir, p.Target.Entry) && yaml.HasExtension(file) {
			seen[file], warnings = true, append(warnings, unread.FindStray(l.root.FS(), file)...)
		}
	}

	return append(warnings, l.findSparePatches(r)...)
}
