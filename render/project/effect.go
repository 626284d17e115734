package project

import (
	"context"
	"io/fs"
	"path"
	"slices"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// programKey identifies a program in an environment, whatever its unit is called.
type programKey struct {
	environment, entry string
}

func identifyTarget(t render.Target) programKey {
	return programKey{t.Environment, path.Clean(t.Entry)}
}

// findIneffective warns of the source files and inputs that reach no document and no test.
// It judges the project as writ.yaml describes it, so DIR and DIR/... have the same findings.
func (l *loader) findIneffective(ctx context.Context, r *Result) diag.List {
	project, warnings := l.findUnusedInputs(r)
	if project == nil || len(l.Units) > 0 {
		return warnings
	}

	warnings = append(warnings, dropExplained(project.FindSources(), r.Programs)...)
	r.isFullyListed = project.Extent == unread.Listed && !project.IsPartial
	if r.isFullyListed && l.discovery != nil {
		warnings = append(warnings, l.findUnlistedManifests(ctx, r, project)...)
	}
	return warnings
}

// findUnusedInputs also returns the project that it has judged, or nil if it cannot judge one.
func (l *loader) findUnusedInputs(r *Result) (*unread.Project, diag.List) {
	namesProgram := (l.Entry != "" && l.Entry != "...") || len(l.files) > 0 || l.Targets != nil
	hasDocuments := slices.ContainsFunc(r.Programs, func(p why.Rendering) bool { return len(p.Bundle.Documents) > 0 })
	if namesProgram || !hasDocuments { // a module without documents is a library
		return nil, nil
	}

	bundles := map[programKey][]*render.Bundle{}
	for _, p := range r.Programs {
		if _, hasFailed := l.failures[Part{p.Target.Environment, p.Target.Unit}]; !hasFailed && !isFollowed(p) {
			key := identifyTarget(p.Target)
			bundles[key] = append(bundles[key], p.Bundle)
		}
	}

	project := l.describeProject(r)
	if project == nil {
		return nil, nil
	}

	isOwn := map[programKey]bool{}
	for _, t := range project.Targets {
		isOwn[identifyTarget(t)] = true
		project.IsPartial = project.IsPartial || bundles[identifyTarget(t)] == nil
	}
	project.Reads = l.collectReads(slices.DeleteFunc(slices.Clone(r.Programs), func(p why.Rendering) bool {
		return project.Extent == unread.Listed && !isOwn[identifyTarget(p.Target)] && !isFollowed(p)
	}))

	return project, project.FindInputs(func(t render.Target, name string) unread.InputUse {
		return classifyInput(bundles[identifyTarget(t)], name)
	})
}

// dropExplained removes the warnings about files whose @if attribute has a warning already.
func dropExplained(warnings diag.List, programs []why.Rendering) diag.List {
	isExplained := map[string]bool{}
	for _, p := range programs {
		for _, m := range p.Bundle.InputUsage.Missed {
			if !m.IsUnused {
				isExplained[m.Warning.Pos.File] = true
			}
		}
	}
	return slices.DeleteFunc(warnings, func(d diag.Diagnostic) bool { return isExplained[d.Pos.File] })
}

// describeProject returns nil if the programs cannot be listed, which loading reports.
func (l *loader) describeProject(r *Result) *unread.Project {
	p := &unread.Project{
		FS: l.root.view.Freeze(), Dir: l.subdir, File: l.copyProjectFile(), Settings: l.resolveSettings(), Inputs: l.Inputs,
		Policies: l.listSupportPaths(), IsPartial: len(l.Units) > 0,
	}
	p.Exclude = slices.Concat(p.Policies, l.listExcluded(), r.followed.accounted)

	// Outside of checks and reviews, DIR/... replaces the programs of writ.yaml.
	_, err := fs.Stat(p.FS, path.Join(l.subdir, render.ProjectFile))
	if err == nil && (!l.isTree() || l.isDiscovering()) {
		p.File.Entry, p.File.Units = l.writtenEntry, l.writtenUnits
		p.Extent = unread.DetermineExtent(p.File, l.hasOwnProgram(r))
	}

	dir, err := fs.Sub(p.FS, l.subdir)
	if err == nil && p.Extent != unread.Listed {
		p.File, err = l.resolveUnits(dir)
	}
	if err == nil {
		p.Targets, err = p.File.Targets(dir, render.Select{Environments: []string{"all"}, Inputs: l.Inputs, Code: l.Code})
	}
	if err != nil {
		return nil
	}

	if p.Extent == unread.OwnPackage { // the search decides which subdirectories are programs
		p.Targets = slices.DeleteFunc(p.Targets, func(t render.Target) bool { return path.Clean(t.Entry) != "." })
	}
	return p
}

// hasOwnProgram reports whether CUE or Jsonnet in the project's directory yields documents.
func (l *loader) hasOwnProgram(r *Result) bool {
	language, _ := render.Detect(l.root.FS(), l.subdir)
	if language != render.CUE && language != render.Jsonnet {
		return false
	}

	return slices.ContainsFunc(r.Programs, func(p why.Rendering) bool {
		return path.Clean(p.Target.Entry) == "." && len(p.Bundle.Documents) > 0
	})
}

// classifyInput tells what a program does with an input, from the results of its units.
func classifyInput(bundles []*render.Bundle, name string) unread.InputUse {
	if len(bundles) == 0 {
		return unread.Unknown
	}

	use := unread.Undeclared
	for _, b := range bundles {
		_, isDeclared := b.Inputs[name]
		hasWarning := slices.ContainsFunc(b.InputUsage.Missed, func(m lang.MissedInput) bool { return m.Input == name && !m.IsUnused })

		switch {
		case !isDeclared:
		case slices.Contains(b.InputUsage.Unused, name) && !hasWarning:
			use = max(use, unread.Unreferenced)
		default:
			use = unread.Used
		}
	}
	return use
}

// findUnlistedManifests warns of the manifests, charts and kustomizations that DIR/... checks,
// but that no unit renders.
func (l *loader) findUnlistedManifests(ctx context.Context, r *Result, p *unread.Project) diag.List {
	s := l.newScope()
	s.Trees = nil
	s.Dirs = []string{l.subdir}
	s.Reads = p.Reads
	s.Exclude = slices.Concat(s.Exclude, p.Exclude, []string{"lib"})
	l.reportTools(&s, r)
	l.reportPatches(ctx, &s)

	isListed := map[string]bool{}
	for _, t := range p.Targets {
		if !isListed[t.Entry] {
			isListed[t.Entry] = true
			s.Programs = append(s.Programs, t.Options(s.FS, l.subdir, nil))
		}

		entry, _ := lang.SplitEntry(path.Join(l.subdir, t.Entry))
		if info, err := fs.Stat(s.FS, entry); err == nil && info.IsDir() {
			s.Dirs = append(s.Dirs, entry)
		}
	}
	return unread.FindFiles(s)
}

// reportTools extends a search to the charts, values and kustomizations that writ.yaml does not name.
func (l *loader) reportTools(s *unread.Scope, r *Result) {
	s.ReportTools = true
	s.ReportSpareValues = !slices.ContainsFunc(r.Programs, mayNameValues)
	s.Environments = l.File.EnvironmentNames()

	repository := l.readRepository()
	for _, release := range repository.Releases {
		s.Exclude = append(s.Exclude, path.Join(l.subdir, release.Chart))
	}
}

// mayNameValues reports whether a program has objects of Argo CD or Flux, whose values files
// are unknown if an object cannot be followed.
func mayNameValues(p why.Rendering) bool {
	return slices.ContainsFunc(p.Bundle.Documents, func(d render.Document) bool {
		return slices.Contains([]string{"Application", "ApplicationSet", "HelmRelease"}, d.Object.Kind())
	})
}

// reportPatches makes a search tell patches from manifests, if the project has units.
func (l *loader) reportPatches(ctx context.Context, s *unread.Scope) {
	if len(l.writtenUnits) == 0 {
		return
	}

	s.IsPartial = func(name string) bool {
		b, err := frontend.Render(ctx, render.Options{FS: s.FS, Entry: name})
		return err == nil && !slices.ContainsFunc(b.Documents, func(d render.Document) bool { return !l.isIncomplete(ctx, d) })
	}
}
