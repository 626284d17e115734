package project

import (
	"path"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// dropIgnored removes the warnings that lint.ignore covers in the nearest writ.yaml.
// Their positions must be relative to the module root.
func (p *Project) dropIgnored(warnings diag.List) diag.List {
	if len(warnings) == 0 {
		return nil
	}

	isIgnored := p.loadIgnores()
	return slices.DeleteFunc(warnings, func(d diag.Diagnostic) bool { return isIgnored(d.Code, d.Pos.File) })
}

// dropIgnoredFindings is dropIgnored for a report. Errors cannot be ignored.
func (p *Project) dropIgnoredFindings(report *check.Report) {
	if report.Count(check.Warning)+len(report.Unresolved) == 0 {
		return
	}

	isIgnored := p.loadIgnores()
	isAccepted := func(f check.Finding) bool { return f.Severity != check.Error && isIgnored(f.Code, f.Pos.File) }
	report.Findings = slices.DeleteFunc(report.Findings, isAccepted)
	report.Unresolved = slices.DeleteFunc(report.Unresolved, isAccepted)
}

// loadIgnores returns a function that reports whether the nearest writ.yaml ignores
// a rule for a file of the module. A warning without a file is about writ.yaml.
func (p *Project) loadIgnores() func(rule, name string) bool {
	home, _ := p.boundary.FindProjectRoot(p.Dir)
	file, err := p.boundary.LoadProject(home)
	return func(rule, name string) bool {
		relative := render.ProjectFile
		if name != "" {
			relative = relativePath(home, filepath.Join(p.Root, filepath.FromSlash(name)))
		}
		if err == nil && (rule == unread.Code || rule == render.CodeNotReviewed) && file.Repository.Excludes(relative) {
			return true
		}
		return err == nil && slices.ContainsFunc(file.Ignores, func(i render.Ignore) bool { return i.Rule == rule && i.Covers(relative) })
	}
}

// Ignores reports whether the nearest writ.yaml ignores a rule for a file, which is
// relative to the project's directory.
func (p *Project) Ignores(rule, name string) bool {
	return p.loadIgnores()(rule, path.Join(p.subdir, name))
}

// findPolicyGaps warns of the files that a nested project keeps from the policies of the
// whole tree, by ignoring them. Only the top project can accept that.
func (l *loader) findPolicyGaps(r *Result) (warnings diag.List) {
	if len(l.Policies) == 0 || l.member == nil || l.discovery == nil {
		return nil
	}

	top := l.member.top
	read := listFiles(l.collectReads(r.Programs))
	for _, name := range slices.Concat(l.discovery.ignored, r.followed.ignored) {
		if slices.Contains(read, name) || top.Ignores(unread.Code, relativePath(top.Dir, filepath.Join(l.Root, name))) {
			continue
		}
		warnings = append(warnings, diag.Diagnostic{
			Code: unread.Code, Pos: diag.Position{File: name}, Message: "is not checked against --policy, because its project ignores it",
			Hint: "remove it from lint.ignore, or ignore " + unread.Code + " for it in the top " + render.ProjectFile + " too",
		})
	}
	return diag.Deduplicate(warnings)
}
