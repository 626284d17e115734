package project

import (
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// findUnlisted warns of the directories and manifests that a kustomization seems to have
// forgotten. Unlike findUnreadFiles, it works for those that are remote in part, or fail.
func (l *loader) findUnlisted(r *Result, salvages []*salvage) *check.Report {
	isRead := map[string]bool{}
	isIncluded := map[string]bool{} // by another program, or by an entry point
	record := func(b Build, files []string) {
		for _, name := range files {
			isRead[name] = true
			isIncluded[name] = isIncluded[name] || !b.EntryPoint.IsZero() || name != l.discovery.added[b.Target.Unit]
		}
	}
	for _, b := range r.builds {
		record(b, b.listReads())
	}
	for _, s := range salvages {
		record(s.build, s.files)
	}

	accounted := slices.Concat(r.followed.accounted, l.listSupportPaths())
	isUsed := func(name string) bool {
		return isRead[name] || slices.ContainsFunc(accounted, func(dir string) bool { return lang.IsWithin(dir, name) })
	}

	var warnings diag.List
	mayDeployAny := hasUnfollowedGenerators(r, salvages)
	for _, name := range slices.Sorted(maps.Keys(isRead)) {
		if !isIncluded[name] && !mayDeployAny {
			warnings = append(warnings, unread.FindUnlistedDir(l.root.FS(), name)...)
		}
		if unread.IsKustomizationName(path.Base(name)) && lang.IsWithin(l.subdir, name) {
			warnings = append(warnings, unread.FindUnlistedFiles(l.root.FS(), name, isUsed)...)
		}
	}

	report := &check.Report{}
	addWarnings(report, l.dropIgnored(warnings))
	return report
}

// hasUnfollowedGenerators reports whether something that was not built may name any directory.
func hasUnfollowedGenerators(r *Result, salvages []*salvage) bool {
	for _, s := range salvages {
		if slices.ContainsFunc(s.documents, func(d render.Document) bool { return isGenerator(d.Object) }) {
			return true
		}
	}
	return slices.ContainsFunc(r.builds, isFailedGenerator)
}
