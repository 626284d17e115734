package project

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// Build is an attempt to render one program in one environment.
type Build struct {
	// Rendering has no Bundle, or an incomplete one, if Failed is set.
	why.Rendering
	// Failed reports whether the program has errors, or could not be followed.
	Failed bool
	// LacksValues reports whether a chart was rendered without values that only the cluster has.
	LacksValues bool
	// LacksPlugin reports whether it was built without an Argo CD plugin whose effect is unknown.
	// Plugin is its name, if it has one.
	LacksPlugin bool
	Plugin      string
	// Errors say why it has failed. A program that is only not followed has none. Their
	// positions are relative to the working directory.
	Errors diag.List
	// Inputs is a digest of a failed entry point and of the objects that it refers to.
	Inputs string
	// IsSelected reports whether [Selection.Only] includes it.
	IsSelected bool
	// HasStatedValues reports whether writ.yaml says with which values its chart is installed.
	HasStatedValues bool
	// Language is that of the program, if it is known.
	Language render.Language
	// IsDeclared reports whether the user has named the program, in writ.yaml or as a path.
	IsDeclared bool
	// IsUnreferenced reports whether it was discovered, and no entry point builds it.
	IsUnreferenced bool
	// IsUndeclared reports whether writ.yaml names its programs, and neither it nor an entry
	// point deploys this one.
	IsUndeclared bool
	// Role says whether its documents reach a cluster.
	Role Role
	// EntryPoint is the Flux or Argo CD object that names the program, if any.
	EntryPoint object.Object
	// EntryFiles are the absolute paths of the sources of EntryPoint, if Failed or LacksPlugin is set.
	EntryFiles []string
	// Lineage is a unit's name, followed by the entry points that lead from it to the program.
	Lineage []string
	// Files are the absolute paths of the files that decide the program's documents. For
	// one that has failed, they are the files and directories that might.
	Files []string

	outline []string        // of a failed program, relative to the module root
	errors  diag.List       // relative to the module root
	attempt *follow.Attempt // nil for a unit
}

// ListBuilds returns the programs that were rendered, and those that failed. The result
// must have been loaded with [Selection.Discover].
func (r *Result) ListBuilds() []Build {
	if r == nil {
		return nil
	}

	p := r.Project
	charts := unread.NewChartFilter(p.boundary.Sub(p.Root))
	builds := slices.Clone(r.builds)
	for i := range builds {
		b := &builds[i]
		names := b.listReads()
		if !b.Failed {
			names = charts.DropUnused(names, b.Target.Settings.Below(p.subdir).Helm.Values)
		} else if b.Language == render.Helm {
			names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return path.Base(name) == "README.md" })
		}
		b.Files = p.resolveInModule(names)
		b.Errors = diag.From(p.Locate(slices.Clone(b.errors).Err()))
	}
	return builds
}

// ListSettings returns the absolute paths of the files and directories that were read to
// find, configure and validate the programs.
func (r *Result) ListSettings() []string {
	p := r.Project
	own := []string{path.Join(p.subdir, render.ProjectFile), lockfile.Name}
	return p.resolveInModule(slices.Concat(own, p.listSupportPaths(), r.followed.read, listFiles(r.reads)))
}

// Merge returns the documents of some programs of an environment. Of two definitions of
// an object, it keeps the first.
func (r *Result) Merge(environment string, programs []why.Rendering) *render.Bundle {
	e, _ := r.mergePrograms(environment, programs) // loading has reported the conflicts
	return e.Bundle
}

func (p *Project) resolveInModule(names []string) []string {
	files := make([]string, len(names))
	for i, name := range names {
		files[i] = filepath.Join(p.Root, filepath.FromSlash(name))
	}
	return files
}

// isGenerated reports whether plain manifests are built with a generated kustomization.
func (b *Build) isGenerated() bool {
	o := b.Target.Settings.Overrides
	return o != nil && o.Generate && b.EntryPoint.IsZero()
}

// listReads returns the program's files, relative to the module root.
func (b *Build) listReads() []string {
	if b.Failed {
		return b.outline
	}
	return listFiles(b.Bundle.Reads)
}

// listEntryFiles returns the sources of the entry point, relative to the module root.
func (b *Build) listEntryFiles() []string {
	if b.EntryPoint.IsZero() {
		return nil
	}
	return b.attempt.ListEntryFiles()
}

// listFiles leaves out listings, absent files and the standard library.
func listFiles(reads []lang.Read) (names []string) {
	for _, r := range reads {
		_, base := path.Split(r.File)
		isListing := base == "" || base[0] == '*'
		if r.SHA256 != "" && !isListing && !strings.HasPrefix(r.File, lang.LibraryPrefix) {
			names = append(names, r.File)
		}
	}
	return names
}

// recordBuilds lists the targets, and then what their entry points name.
func (l *loader) recordBuilds(r *Result, targets []render.Target, bundles []*render.Bundle) {
	for i, t := range targets {
		r.builds = append(r.builds, Build{
			Target: t, Bundle: bundles[i],
			Failed:          bundles[i] == nil || l.failures[Part{t.Environment, t.Unit}] != nil,
			IsDeclared:      l.discovery == nil || l.discovery.declared[t.Unit],
			Lineage:         []string{t.Unit},
			HasStatedValues: l.hasStatedValues(t),
			errors:          l.failures[Part{t.Environment, t.Unit}],
		})
	}
	r.builds = append(r.builds, r.followed.builds...)
	r.reads = l.reads

	var outliner frontend.Outliner
	for i := range r.builds {
		b := &r.builds[i]
		b.IsUnreferenced = !b.IsDeclared && slices.Contains(r.followed.unreferenced, b.Target.Unit)
		if b.Target.Entry == "" { // an entry point that names nothing here
			continue
		}

		b.Language = l.detectTarget(b.Target)
		if !b.Failed {
			continue
		}

		// CUE reads all of its files before it evaluates, and a large package is slow to outline.
		if b.Language == render.CUE && b.Bundle != nil {
			b.outline = slices.Concat(b.outline, listFiles(b.Bundle.Reads))
			continue
		}

		o := b.Target.Options(l.root.FS(), l.subdir, nil)
		outline, err := outliner.Outline(o)
		b.outline = slices.Concat(b.outline, outline.Files, o.Settings.Helm.Values)
		if err != nil { // the list is incomplete
			entry, _ := lang.ResolveEntry(o.FS, o.Entry)
			b.outline = append(b.outline, entry)
		}
	}
}

// hasStatedValues reports whether writ.yaml names a target. A path on the command line says
// nothing about the values with which a chart is installed.
func (l *loader) hasStatedValues(t render.Target) bool {
	if l.discovery != nil {
		return l.discovery.declared[t.Unit] || l.discovery.releases[t.Unit]
	}

	_, err := l.root.Stat(path.Join(l.subdir, render.ProjectFile))
	return err == nil
}

// NameOwner returns the entry point that deploys the build's objects, or else the name of its unit.
func (b Build) NameOwner() string {
	if b.EntryPoint.IsZero() {
		return b.Target.Unit
	}
	return b.EntryPoint.Kind() + " " + path.Join(b.EntryPoint.Namespace(), b.EntryPoint.Name())
}

// reportFailures passes on the errors of targets, as their roles require.
func (l *loader) reportFailures(r *Result, targets []render.Target) {
	for _, t := range targets {
		errs := l.failures[Part{t.Environment, t.Unit}]
		role := r.findRole(t)
		if len(errs) == 0 || role.isPartial() {
			continue
		}

		if role.explainLeniency() == "" {
			l.OnError(t.Environment, diag.From(l.Locate(errs)))
			continue
		}
		for _, d := range l.dropIgnored(errs) {
			r.followed.warnings = append(r.followed.warnings, role.soften(d))
		}
	}
}
