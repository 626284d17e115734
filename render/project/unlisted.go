package project

import (
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// findUnlisted warns of the directories and manifests that a kustomization seems to have
// forgotten. Unlike findUnreadFiles, it works for those that are remote in part, or fail.
func (l *loader) findUnlisted(r *Result, report *check.Report) diag.List {
	isRead := map[string]bool{}
	isIncluded := map[string]bool{} // by another program, or by an entry point
	mayDeployAny := false           // a build failed that may name any directory

	for _, b := range r.builds {
		files := b.listReads()
		if b.Failed && b.Language == render.Kustomize {
			outline, _ := new(frontend.Outliner).Outline(b.Target.Options(l.root.FS(), l.subdir, nil)) // the build reports the error
			files = outline.Files
			mayDeployAny = true
		}

		mayDeployAny = mayDeployAny || isFailedGenerator(b)
		for _, name := range files {
			isRead[name] = true
			isIncluded[name] = isIncluded[name] || !b.EntryPoint.IsZero() || name != l.discovery.added[b.Target.Unit]
		}
	}

	accounted := slices.Concat(r.followed.accounted, l.listSupportPaths())
	isUsed := func(name string) bool {
		return isRead[name] || slices.ContainsFunc(accounted, func(dir string) bool { return lang.IsWithin(dir, name) })
	}

	var warnings diag.List
	for _, name := range slices.Sorted(maps.Keys(isRead)) {
		if !isIncluded[name] && !mayDeployAny {
			warnings = append(warnings, unread.FindUnlistedDir(l.root.FS(), name)...)
		}
		if unread.IsKustomizationName(path.Base(name)) && lang.IsWithin(l.subdir, name) {
			warnings = append(warnings, unread.FindUnlistedFiles(l.root.FS(), name, isUsed)...)
		}
	}

	return slices.DeleteFunc(l.dropIgnored(warnings), func(d diag.Diagnostic) bool {
		return slices.ContainsFunc(report.Findings, func(f check.Finding) bool { return f.Pos == d.Pos && f.Code == d.Code })
	})
}
