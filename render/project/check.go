package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/check/policy"
	"github.com/writ-dev/writ/render/editor"
	"github.com/writ-dev/writ/render/locate"
	"github.com/writ-dev/writ/render/why"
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

// Report runs the checks of writ check. Unlike [Project.Load], it continues after
// errors in the project and returns them as findings. targetOf returns the type of
// cluster to validate an environment for, and must not be nil. once is passed to
// [check.Report.Explain].
func (p *Project) Report(ctx context.Context, targetOf func(render.Environment) (check.Target, error), once bool) (*check.Report, error) {
	return p.report(ctx, ReportOptions{TargetOf: targetOf, Once: once})
}

func (p *Project) report(ctx context.Context, o ReportOptions) (*check.Report, error) {
	report, failures := &check.Report{}, &check.Report{}
	defer func(saved Config) { p.Config = saved }(p.Config)
	p.ClassifyInputs, p.Discover = true, true
	p.OnError = func(environment string, errs diag.List) { failures.Fail(errs, strings.Fields(environment)...) }
	l, err := p.newLoader()
	if err != nil {
		return nil, err
	}
	defer l.close()

	l.isReporting = true
	o.Cache = cmp.Or(o.Cache, l.newVerdictCache())

	modules := policyModules{}
	defer modules.close()
	policies, err := p.loadPolicies(modules)
	if err != nil {
		return nil, p.Locate(err)
	}
	if err := l.loadCRDs(ctx); err != nil {
		return nil, err
	}
	r, err := l.load(ctx, SkipChecks)
	if errs, ok := errors.AsType[diag.List](err); ok {
		addWarnings(report, diag.From(p.Locate(l.findUnreadSettings().Err())))
		report.Fail(errs)
		return report, nil
	} else if err != nil {
		return nil, err
	}
	if o.Inspect != nil {
		o.Inspect(r)
	}
	salvages, err := l.salvageBuilds(ctx, r)
	if err != nil {
		return nil, err
	}

	neighbors := groupNeighbors(salvages)
	seen := map[check.Document]bool{}
	definitions := r.listDefinitions()
	compiler := p.newDependencyCompiler(ctx, o.Compile)
	for _, e := range r.Environments {
		if o.InferTarget && r.IsForController(e) {
			e.Spec.Target = string(check.Kubernetes)
		}
		if target, err := o.TargetOf(e.Spec); err != nil {
			p.OnError(e.Spec.Name, diag.From(p.locateInDir(err)))
		} else if len(e.Programs) > 0 {
			found, err := check.Run(ctx, e.DropUnknown().Bundle, check.Subject{Target: target, Environment: e.Spec.Name, Policies: policies, Definitions: definitions, Fallback: l.validateWithoutCRD, KubeVersion: cmp.Or(p.KubeVersion, e.Spec.KubeVersion), Cache: o.Cache, Neighbors: neighbors[e.Spec.Name]})
			if err != nil {
				return nil, p.Locate(err)
			}
			isUnknown := newUnknownFilter(e)
			found.Findings = slices.DeleteFunc(found.Findings, func(f check.Finding) bool { return isUnknown(f.Diagnostic) })
			l.explainDroppedQuotes(e, found)

			mayCompile := o.Compile != nil && !o.Quick && target == check.Kubernetes && len(l.files) == 0
			if mayCompile && len(failures.Findings) == 0 && !found.Failed(false) {
				found.Fail(compiler.findErrors(e), strings.Fields(e.Spec.Name)...)
			}

			found.Fail(diag.From(e.CheckDecryptable(p.newDecryptOptions(l.root.FS(), nil))), strings.Fields(e.Spec.Name)...)
			dropSeen(found, seen)
			r.softenFindings(e, found)
			report.Add(found)
		}
	}
	if len(failures.Findings) == 0 && policies != nil && l.isComplete(r) {
		var documents []render.Document
		for _, e := range r.Environments {
			documents = append(documents, e.Documents...)
		}
		report.AuditPolicies(policies, documents, p.crds)
	}
	p.dropIgnoredFindings(report)
	if len(report.Findings) > 0 && o.Inspect == nil {
		if err := p.Explain(func(a why.Asker) error {
			return report.Explain(ctx, a, slices.DeleteFunc(slices.Clone(r.Programs), isFollowed), o.Once)
		}); err != nil {
			return nil, err
		}
	}
	addWarnings(report, r.followed.warnings)
	addWarnings(report, l.dropIgnored(editor.CheckLibrary(l.root.FS())))
	addWarnings(report, l.findUnreadSettings())
	addWarnings(report, l.findPolicyGaps(r))
	if len(failures.Findings) == 0 && !o.Quick { // what a failed program would read is unknown
		addWarnings(report, l.findUnreadFiles(r))
	} else if !o.Quick {
		addWarnings(report, l.dropIgnored(l.findStrays(r)))
	}
	if l.discovery != nil && !o.Quick && len(l.Units)+len(l.files) == 0 {
		addNewFindings(report, l.findUnlisted(r, salvages))
	}
	report.Relocate(locate.From(p.Root))
	report.Add(failures)

	salvaged, err := l.checkSalvages(ctx, r, salvages, check.Subject{Target: check.Kubernetes, Definitions: definitions, Fallback: l.validateWithoutCRD, Cache: o.Cache})
	if err != nil {
		return nil, err
	}
	salvaged.Relocate(locate.From(p.Root))
	addNewFindings(report, salvaged)
	dropRepeatedWarnings(report)
	return report, nil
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

// policyModules holds the open modules that contain policies, by root.
type policyModules map[string]*Module

func (modules policyModules) close() {
	for _, m := range modules {
		m.Close()
	}
}

// loadPolicies returns policies that are usable until modules is closed.
func (p *Project) loadPolicies(modules policyModules) (*policy.Set, error) {
	var sources []policy.Source
	var loaded []os.FileInfo
	for i, name := range append(p.resolvePaths(p.File.Policies), p.Policies...) {
		file, err := filepath.Abs(name)
		if err != nil {
			return nil, err
		}
		stat := os.Stat // for a path that the user gave
		if i < len(p.File.Policies) {
			stat = p.boundary.Stat
		}
		info, err := stat(file)
		if errors.Is(err, lang.ErrOutside) {
			return nil, lang.Failure(diag.Position{}, relativePath(p.Root, file), err)
		} else if err != nil {
			return nil, diag.List{{Code: "POLICY", Message: "no such policy file: " + name}}
		} else if info.IsDir() {
			return nil, diag.List{{Code: "POLICY", Message: "is a directory: " + name, Hint: "specify the policy files in it"}}
		}
		if slices.ContainsFunc(loaded, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
			continue
		}
		loaded = append(loaded, info)

		root, prefix := p.Root, ""
		if !locate.Within(root, file) {
			root, _ = render.ModuleRoot(filepath.Dir(file))
			prefix = relativePath(p.Root, root)
		}
		m := modules[root]
		if m == nil {
			if m, err = p.OpenModule(root, p.File.Limits); err != nil {
				return nil, err
			}
			modules[root] = m
		}
		sources = append(sources, policy.Source{FS: ApplyUnsaved(m.FS, root, p.Unsaved), Name: relativePath(root, file), Prefix: prefix, CUE: m.Evaluators[render.CUE]})
	}
	if len(sources) == 0 {
		return p.Check.Policies, nil
	}
	return policy.Load(sources)
}

// relativePath returns file with slashes, relative to base if possible.
func relativePath(base, file string) string {
	rel, _ := filepath.Rel(base, file)
	return filepath.ToSlash(cmp.Or(rel, file))
}
