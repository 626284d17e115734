package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/editor"
)

// Validate validates a result that was loaded with [SkipChecks], and enforces the
// project's policies.
func (r *Result) Validate(ctx context.Context) error {
	return (&loader{Project: r.Project}).validateResult(ctx, r, Full)
}

func (l *loader) validateResult(ctx context.Context, r *Result, mode Mode) error {
	o := l.Check
	o.Known, o.Definitions, o.Fallback = r.validated, l.crds, l.validateWithoutCRD
	o.Cache = cmp.Or(o.Cache, l.newVerdictCache())
	if l.Discover || l.Follow != nil {
		o.Definitions = r.listDefinitions()
	}
	if mode == Full {
		modules := policyModules{}
		defer modules.close()
		var err error
		if o.Policies, err = l.loadPolicies(modules); err != nil {
			return l.Locate(err)
		}
	}
	var warnings []diag.List
	seen := map[string]bool{}
	unchecked := map[string]bool{} // of one environment
	for i, e := range r.Environments {
		verdict, err := check.Bundle(ctx, e.Bundle, o)
		if verdict != nil {
			r.Unchecked = append(r.Unchecked, verdict.Unchecked...)
		}
		isUnknown := newUnknownFilter(e)
		if problems, ok := errors.AsType[diag.List](err); ok {
			problems, softened := r.softenErrors(e, problems)
			verdict.Warnings = append(verdict.Warnings, softened...)
			err = slices.DeleteFunc(problems, func(d diag.Diagnostic) bool { return isUnknown(d) || l.Tolerate != nil && l.Tolerate(e.Spec.Name, d) }).Err()
		}
		if err == nil && mode == Full && l.RefuseMistakes {
			err = l.findBlocked(e).Err()
		}
		if err := l.handleError(e.Spec.Name, l.Locate(err)); err != nil {
			return err
		}
		verdict.Warnings = l.dropIgnored(slices.DeleteFunc(verdict.Warnings, isUnknown))
		warnings = append(warnings, slices.DeleteFunc(diag.From(l.Locate(verdict.Warnings.Err())), func(w diag.Diagnostic) bool {
			duplicate := seen[w.Error()] && w.Pos.IsValid()
			seen[w.Error()] = true
			return duplicate
		}))
		for _, name := range verdict.Unchecked {
			unchecked[name] = true
		}
		if i+1 < len(r.Environments) && r.Environments[i+1].Spec.Name == e.Spec.Name {
			continue
		}
		if n := len(unchecked); n > 0 {
			what := strings.TrimSuffix("documents in "+e.Spec.Name, " in ")
			message := fmt.Sprintf("%d of %d %s have unknown kinds and were not checked: list their CRDs or JSON Schemas under schemas: in %s, or run 'writ schema --from-cluster'", n, r.countObjects(e.Spec.Name), what, render.ProjectFile)
			warnings = append(warnings, l.dropIgnored(diag.List{{Code: "UnknownKind", Message: message}}))
		}
		clear(unchecked)
	}
	for _, w := range warnings {
		l.warn(w)
	}
	return nil
}

// isComplete reports whether a result has every unit and environment of the project.
func (l *loader) isComplete(r *Result) bool {
	isEntryOfProject := l.Entry != "" && l.Entry != "..." && len(l.File.Policies) > 0
	if isEntryOfProject || len(l.Units) > 0 || len(l.files) > 0 {
		return false
	}
	return !slices.ContainsFunc(l.File.Environments, func(spec render.Environment) bool {
		return !slices.ContainsFunc(r.Environments, func(e Environment) bool { return e.Spec.Name == spec.Name })
	})
}

// warnOfSetup reports a stale library or a misnamed project file. It bypasses l.warn,
// whose warnings are cached with the result.
func (l *loader) warnOfSetup() {
	if found := append(l.dropIgnored(editor.CheckLibrary(l.root.FS())), l.findUnreadSettings()...); len(found) > 0 && l.Warn != nil {
		l.Warn(diag.From(l.Locate(found)))
	}
}

func addWarnings(report *check.Report, warnings diag.List) {
	for _, d := range warnings {
		report.Findings = append(report.Findings, check.Finding{Diagnostic: d, Severity: check.Warning})
	}
}

func (p *Project) resolvePaths(names []string) (paths []string) {
	for _, name := range names {
		paths = append(paths, filepath.Join(p.Dir, filepath.FromSlash(name)))
	}
	return paths
}

// relativePath returns file with slashes, relative to base if possible.
func relativePath(base, file string) string {
	rel, _ := filepath.Rel(base, file)
	return filepath.ToSlash(cmp.Or(rel, file))
}
