package project

import (
	"context"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// findUnreadSettings warns of a misnamed project file or pin file.
func (l *loader) findUnreadSettings() diag.List {
	return l.dropIgnored(append(unread.FindSettings(l.root.FS(), l.subdir), l.findStrayPins()...))
}

// newScope returns a search of the project's DIR/... entries.
func (l *loader) newScope() unread.Scope {
	s := unread.Scope{FS: l.root.FS(), Settings: l.resolveSettings()}
	s.Exclude = slices.Concat(l.listSupportPaths(), l.listNested(), l.listExcluded(), s.Settings.Search, []string{s.Settings.Modules})
	if l.session != nil {
		s.Store = l.session
	}
	for _, name := range l.listPatchFiles() {
		s.Exclude = append(s.Exclude, path.Join(l.subdir, name))
	}
	for _, u := range l.charts {
		s.Exclude = append(s.Exclude, lang.Settings{Helm: *u.Helm}.Below(l.subdir).Helm.Values...)
		for _, values := range u.HelmValues {
			s.Exclude = append(s.Exclude, lang.Settings{Helm: lang.HelmSettings{Values: values}}.Below(l.subdir).Helm.Values...)
		}
	}
	for _, release := range l.readRepository().Releases {
		s.Exclude = append(s.Exclude, lang.Settings{Helm: lang.HelmSettings{Values: release.Values}}.Below(l.subdir).Helm.Values...)
	}
	for _, u := range l.File.Units {
		if path.Base(u.Entry) == "..." && (l.Entry != "" || len(l.Units) == 0) {
			s.Trees = append(s.Trees, path.Join(l.subdir, path.Dir(u.Entry)))
		}
	}
	if _, err := fs.Stat(s.FS, bundler.FileName); err == nil || len(s.Trees) == 0 {
		s.Exclude = append(s.Exclude, "lib") // Jsonnet's default import path
	}
	return s
}

// findUnreadFiles warns of the files and inputs that have no effect, once for each.
func (l *loader) findUnreadFiles(ctx context.Context, r *Result) diag.List {
	if r.unread != nil {
		return slices.Clone(r.unread)
	}

	// A source file's own warning replaces the warning about its program.
	found := l.dropIgnored(l.findIneffective(ctx, r))
	isReported := map[string]bool{}
	for _, d := range found {
		isReported[d.Pos.File] = unread.IsCode(d.Pos.File)
		if path.Base(d.Pos.File) == render.JsonnetMain {
			isReported[path.Dir(d.Pos.File)] = true
		}
	}
	searched := slices.DeleteFunc(l.searchUnreadFiles(ctx, r), func(d diag.Diagnostic) bool { return isReported[d.Pos.File] })

	// For any other file, the search of the selected programs knows the more exact reason.
	clear(isReported)
	for _, d := range searched {
		isReported[d.Pos.File] = true
	}
	found = slices.DeleteFunc(found, func(d diag.Diagnostic) bool { return isReported[d.Pos.File] })

	r.unread = append(append(diag.List{}, searched...), found...)
	return slices.Clone(r.unread)
}

func (l *loader) searchUnreadFiles(ctx context.Context, r *Result) diag.List {
	s := l.newScope()
	s.Reads, s.Exclude = l.collectReads(r.Programs), append(s.Exclude, r.followed.accounted...)
	if l.Entry == "" && len(l.Units) == 0 && len(l.files) == 0 {
		s.Dirs = []string{l.subdir}
	}
	for _, program := range r.Programs {
		entry, _ := lang.ResolveEntry(s.FS, path.Join(l.subdir, program.Target.Entry))
		if info, err := fs.Stat(s.FS, entry); err == nil && info.IsDir() && !isFollowed(program) {
			s.Dirs = append(s.Dirs, entry)
		}
	}
	if len(s.Dirs)+len(s.Trees) == 0 {
		return nil
	}

	// Without a project file, policies are for --policy. Nested projects may list those above them.
	_, err := fs.Stat(s.FS, path.Join(l.subdir, render.ProjectFile))
	s.ReportPolicies = err == nil && len(l.listNested()) == 0
	s.ReportValues = l.Entry == "" && len(l.writtenUnits) > 0

	if r.isFullyListed && l.discovery == nil {
		l.reportTools(&s, r)
	}
	l.reportPatches(ctx, &s)

	s.Programs, s.IsSubmodule = l.listAllPrograms(), l.isSubmodule
	return l.dropIgnored(append(unread.FindFiles(s), l.findStrays(r)...))
}

// isSubmodule reports whether a .gitmodules file above a directory of the module lists it.
func (p *Project) isSubmodule(name string) bool {
	full := filepath.Join(p.Root, filepath.FromSlash(name))
	for dir := full; dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
		if text, err := p.boundary.ReadSource(filepath.Join(dir, ".gitmodules")); err == nil {
			isListed, _ := regexp.Match(`(?m)^\s*path\s*=\s*"?`+regexp.QuoteMeta(relativePath(dir, full))+`"?\s*$`, text) // invalid UTF-8 matches nothing
			return isListed
		}
	}
	return false
}

func (p *Project) resolveSettings() lang.Settings {
	return lang.Settings{Search: p.File.Search, Modules: p.File.Modules}.Below(p.subdir)
}

// listSupportPaths returns the policies and schemas, relative to the module root.
func (p *Project) listSupportPaths() (paths []string) {
	for _, name := range slices.Concat(p.resolvePaths(p.File.Policies), p.resolvePaths(p.File.Schemas), p.Policies, p.CRDs) {
		if abs, err := filepath.Abs(strings.TrimSuffix(name, "...")); err == nil {
			paths = append(paths, relativePath(p.Root, abs))
		}
	}
	return paths
}

// listAllTargets returns each unit in each environment and in none, whatever is selected.
func (l *loader) listAllTargets() []render.Target {
	dir, err := fs.Sub(l.root.FS(), l.subdir)
	if err != nil {
		return nil
	}
	all := render.Select{Environments: []string{"all"}, Inputs: l.Inputs, Code: l.Code}
	file, err := l.resolveUnits(dir)
	if err != nil || l.isEmptyMember() {
		return nil
	}
	targets, _ := file.Targets(dir, all) // loading the project reports the error
	everywhere := *file
	everywhere.Environments = nil // a unit may be in none
	unselected, _ := everywhere.Targets(dir, all)
	return append(targets, unselected...)
}

// listAllPrograms returns each distinct program of the project, whatever is selected.
func (l *loader) listAllPrograms() (programs []render.Options) {
	seen := map[string]bool{}
	for _, t := range l.listAllTargets() {
		key := append([]string{t.Entry, t.Settings.Language}, t.Settings.Helm.Values...)
		for _, name := range t.Settings.Code { // expressions may import files
			key = append(key, t.Inputs[name], t.Offers[name])
		}
		if key := strings.Join(key, "\x00"); !seen[key] {
			seen[key], programs = true, append(programs, t.Options(l.root.FS(), l.subdir, nil))
		}
	}
	return programs
}
