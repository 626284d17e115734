package project

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// foreignDirs are the names of the directories that hold copies of other people's sources.
var foreignDirs = []string{"vendor", "third_party", "cue.mod", ".writ"}

// findMistakes returns, as errors, the warnings that prove a mistake in the project's own
// sources and that lint.ignore does not cover. Their positions are relative to the module root.
func (l *loader) findMistakes(r *Result) (mistakes diag.List) {
	if !l.File.DescribesRelease && len(l.File.Inputs) == 0 {
		return nil // another tool may deploy the directory
	}

	_, warnings := l.findUnusedInputs(r)
	for _, p := range r.Programs {
		if !isFollowed(p) && r.findRole(p.Target) == Deployable {
			warnings = append(warnings, p.Bundle.Warnings...)
			warnings = append(warnings, check.FindObjectTexts(p.Bundle.Documents)...)
		}
	}

	for _, d := range diag.Deduplicate(l.dropIgnored(warnings)) {
		if l.isMistake(d) {
			d.Notes = append(slices.Clip(d.Notes), l.explainIgnoring(d))
			mistakes = append(mistakes, d)
		}
	}
	return mistakes
}

// promoteMistakes turns the warnings that findMistakes returns into errors.
func (l *loader) promoteMistakes(r *Result, report *check.Report) {
	if !slices.ContainsFunc(report.Findings, func(f check.Finding) bool { return f.Cause == diag.NoEffect }) {
		return
	}

	mistakes := l.findMistakes(r)
	for i, f := range report.Findings {
		if slices.ContainsFunc(mistakes, func(d diag.Diagnostic) bool { return d.Pos == f.Pos && d.Message == f.Message }) {
			report.Findings[i].Severity = check.Error
			report.Findings[i].Notes = append(slices.Clip(f.Notes), l.explainIgnoring(f.Diagnostic))
		}
	}
}

func (l *loader) isMistake(d diag.Diagnostic) bool {
	if d.Cause != diag.NoEffect || !l.isOwnSource(d.Pos.File) {
		return false
	}

	// A value that one chart never reads may be for another chart, or for the program.
	return d.Code != lang.CodeUnused || (!unread.IsCode(d.Pos.File) && l.countCharts(d.Pos.File) <= 1)
}

// contains reports whether a file of the module is in the project's directory.
func (p *Project) contains(name string) bool {
	return p.subdir == "." || strings.HasPrefix(name, p.subdir+"/")
}

// isOwnSource reports whether a file of the module is neither shared with other projects nor
// copied from elsewhere.
func (l *loader) isOwnSource(name string) bool {
	if name == "" || lang.IsLibrary(name) || !l.contains(name) {
		return false
	}

	modules := l.resolveSettings().Modules
	for dir := path.Dir(name); dir != l.subdir && dir != path.Dir(dir); dir = path.Dir(dir) {
		if slices.Contains(foreignDirs, path.Base(dir)) || dir == modules || l.isSubmodule(dir) {
			return false
		}
	}
	return true
}

// countCharts returns the number of different charts that writ.yaml gives a values file to.
func (l *loader) countCharts(values string) int {
	isFile := func(name string) bool { return path.Join(l.subdir, name) == values }

	charts := map[[2]string]bool{}
	for _, u := range l.writtenUnits {
		if u.Helm == nil {
			continue
		}

		files := slices.Concat(slices.Collect(maps.Values(u.HelmValues))...)
		if slices.ContainsFunc(append(files, u.Helm.Values...), isFile) {
			charts[[2]string{u.Entry, u.Helm.Remote.Name}] = true
		}
	}
	return len(charts)
}

func (l *loader) explainIgnoring(d diag.Diagnostic) diag.Note {
	entry := fmt.Sprintf("{rule: %s, files: [%s], reason: ...}", d.Code, strings.TrimPrefix(d.Pos.File, l.subdir+"/"))
	return diag.Note{Text: "if this is intended, add " + entry + " to lint.ignore in " + render.ProjectFile}
}
