package project

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/editor"
	"github.com/writ-dev/writ/render/internal/policy"
)

// Report runs the checks of writ check. Unlike [Project.Load], it continues after
// errors in the project and returns them as findings. targetOf returns the type of
// cluster to validate an environment for, and must not be nil. once is passed to
// [check.Report.Explain].
func (p *Project) Report(ctx context.Context, targetOf func(render.Environment) (check.Target, error), once bool) (*check.Report, error) {
	_, report, err := p.report(ctx, ReportOptions{TargetOf: targetOf, Once: once})
	return report, err
}

// reporter is the state of one report.
type reporter struct {
	*loader
	options  ReportOptions
	policies *policy.Set
	// failures has the errors of loading, with positions relative to the working directory.
	failures *check.Report
	// loadErrors has the same errors in their original order.
	loadErrors []environmentErrors
}

type environmentErrors struct {
	environment string
	errs        diag.List
}

// report also returns the result, or nil if the project cannot be loaded. With
// o.loadsToo, the result is nil unless Load would return it too.
func (p *Project) report(ctx context.Context, o ReportOptions) (*Result, *check.Report, error) {
	given := p.Config
	defer func() { p.Config = given }()

	x := &reporter{options: o, failures: &check.Report{}}
	p.ClassifyInputs = true
	p.Discover = true
	p.targetOf = o.TargetOf
	p.OnError = x.recordErrors

	var err error
	if x.loader, err = p.newLoader(); err != nil {
		return nil, nil, err
	}
	defer x.close()
	x.isReporting = true
	x.options.Cache = cmp.Or(o.Cache, x.newVerdictCache())

	modules := policyModules{}
	defer modules.close()
	if x.policies, err = p.loadPolicies(modules); err != nil {
		return nil, nil, p.Locate(err)
	}
	if err := x.loadCRDs(ctx); err != nil {
		return nil, nil, err
	}

	r, err := x.load(ctx, SkipChecks)
	if errs, ok := errors.AsType[diag.List](err); ok {
		report := &check.Report{}
		addWarnings(report, diag.From(p.Locate(x.findUnreadSettings().Err())))
		report.Fail(errs)
		return nil, report, nil
	} else if err != nil {
		return nil, nil, err
	}

	if o.Inspect != nil {
		o.Inspect(r)
	}

	loadErrors := x.loadErrors
	report, err := x.checkResult(ctx, r)
	if err != nil || !o.loadsToo {
		return r, report, err
	}

	p.Config = given
	if !x.finishLoad(ctx, r, loadErrors) {
		r = nil
	}
	return r, report, nil
}

func (x *reporter) recordErrors(environment string, errs diag.List) {
	x.failures.Fail(errs, strings.Fields(environment)...)
	x.loadErrors = append(x.loadErrors, environmentErrors{environment, errs})
}

// finishLoad does what Load does after merging, and reports whether Load would succeed.
func (x *reporter) finishLoad(ctx context.Context, r *Result, loadErrors []environmentErrors) bool {
	if x.OnError == nil && len(loadErrors) > 0 {
		return false
	}
	for _, e := range loadErrors {
		x.OnError(e.environment, e.errs)
	}

	x.isReporting = false
	if x.Mode < SkipChecks && x.validateResult(ctx, r, x.Mode) != nil {
		return false
	}

	x.warnOfSetup()
	x.warnOfResult(ctx, r, nil)
	return true
}

// checkResult returns all findings, with positions relative to the working directory.
func (x *reporter) checkResult(ctx context.Context, r *Result) (*check.Report, error) {
	report, err := x.checkEnvironments(ctx, r, r.listDefinitions())
	if err != nil {
		return nil, err
	}

	x.auditPolicies(r, report)
	x.dropIgnoredFindings(report)
	if err := x.explainFindings(ctx, r, report); err != nil {
		return nil, err
	}
	x.addFileWarnings(ctx, r, report)
	x.promoteMistakes(r, report)
	r.nameOwners(report)
	report.Relocate(locate.From(x.Root))
	report.Add(x.failures)
	dropRepeatedWarnings(report)
	r.filterReport(report)
	return report, nil
}

func (x *reporter) checkEnvironments(ctx context.Context, r *Result, definitions []render.Document) (*check.Report, error) {
	report := &check.Report{}
	seen := map[check.Document]bool{}
	compiler := x.newDependencyCompiler(ctx, x.options.Compile)

	for _, e := range r.Environments {
		if x.infersKubernetes(r, e) {
			e.Spec.Target = string(check.Kubernetes)
		}

		target, err := x.options.TargetOf(e.Spec)
		if err != nil {
			x.OnError(e.Spec.Name, diag.From(x.locateInDir(err)))
			continue
		}
		if len(e.Programs) == 0 {
			continue
		}

		found, err := check.Run(ctx, e.DropUnknown().Bundle, check.Subject{
			Target: target, Environment: e.Spec.Name, KubeVersion: cmp.Or(x.KubeVersion, e.Spec.KubeVersion),
			Policies: x.policies, Definitions: definitions, Fallback: x.validateWithoutCRD,
			Cache: x.options.Cache,
		})
		if err != nil {
			return nil, x.Locate(err)
		}

		x.refineFindings(e, found)
		if x.mayCompile(target, found) {
			found.Fail(compiler.findErrors(e), strings.Fields(e.Spec.Name)...)
		}
		if e.DescribesRelease && !r.IsForController(e) {
			found.Fail(x.findBlocked(e), strings.Fields(e.Spec.Name)...)
		}
		found.Fail(diag.From(e.CheckDecryptable(x.newDecryptOptions(x.root.FS(), nil))), strings.Fields(e.Spec.Name)...)

		dropSeen(found, seen)
		r.softenFindings(e, found)
		report.Add(found)
	}
	return report, nil
}

// infersKubernetes reports whether an environment without a target is checked for Kubernetes.
func (x *reporter) infersKubernetes(r *Result, e Environment) bool {
	if !x.options.InferTarget {
		return false
	}
	if r.IsForController(e) {
		return true
	}

	isOfWrit := func(d render.Document) bool { return d.Object.Group() == api.Group }
	if !x.options.DefaultToKubernetes || slices.ContainsFunc(e.Documents, isOfWrit) {
		return false
	}

	home, isInProject := x.boundary.FindProjectRoot(x.Dir)
	return !isInProject || isOnlyForChecks(home)
}

// refineFindings corrects the findings of one set of programs by what is known about its builds.
func (x *reporter) refineFindings(e Environment, found *check.Report) {
	isUnknown := newUnknownFilter(e)
	isAboutUnknown := func(f check.Finding) bool { return isUnknown(f.Diagnostic) }
	found.Findings = slices.DeleteFunc(found.Findings, isAboutUnknown)
	found.Unresolved = slices.DeleteFunc(found.Unresolved, isAboutUnknown)

	x.explainDroppedQuotes(e, found)
	if x.discovery != nil {
		found.Findings = append(found.Findings, listCopyFindings(e, found.Findings)...)
	}
}

// listCopyFindings repeats the findings of each merged document for its identical copies in
// other files. Otherwise a copy in another directory would hide a file's findings.
func listCopyFindings(e Environment, findings []check.Finding) (repeated []check.Finding) {
	byObject := map[string][]check.Finding{}
	for _, f := range findings {
		byObject[f.Object] = append(byObject[f.Object], f)
	}
	if len(byObject) == 0 || len(e.Programs) < 2 {
		return nil
	}

	merged := map[string]render.Document{}
	for _, d := range e.Documents {
		if key := d.Object.Key().String(); byObject[key] != nil {
			merged[key] = d
		}
	}

	for _, p := range e.Programs {
		for _, d := range p.Bundle.Documents {
			key := d.Object.Key().String()
			kept, hasFindings := merged[key]
			if !hasFindings || kept.Origin.Pos.File == d.Origin.Pos.File || !bytes.Equal(kept.Object.JSON(), d.Object.JSON()) {
				continue
			}

			for _, f := range byObject[key] {
				switch f.Pos {
				case kept.Origin.FieldName(f.Path):
					f.Pos = d.Origin.FieldName(f.Path)
				case kept.Origin.Field(f.Path):
					f.Pos = d.Origin.Field(f.Path)
				default:
					continue
				}
				repeated = append(repeated, f)
			}
		}
	}
	return repeated
}

func (x *reporter) mayCompile(target check.Target, found *check.Report) bool {
	isWhole := !x.options.Quick && len(x.files) == 0
	return x.options.Compile != nil && isWhole && target == check.Kubernetes && len(x.failures.Findings) == 0 && !found.Failed(false)
}

func (x *reporter) auditPolicies(r *Result, report *check.Report) {
	if len(x.failures.Findings) > 0 || x.policies == nil || !x.isComplete(r) {
		return
	}

	var documents []render.Document
	for _, e := range r.Environments {
		documents = append(documents, e.Documents...)
	}
	report.AuditPolicies(x.policies, documents, x.crds)
}

// explainFindings adds provenance, except to the findings that ReportOptions.IsKnown accepts.
func (x *reporter) explainFindings(ctx context.Context, r *Result, report *check.Report) error {
	var known []check.Finding
	explained := &check.Report{}
	for _, f := range report.Findings {
		if x.options.IsKnown != nil && x.options.IsKnown(f) {
			known = append(known, f)
		} else {
			explained.Findings = append(explained.Findings, f)
		}
	}
	if len(explained.Findings) == 0 || x.options.Inspect != nil {
		return nil
	}

	asker, err := x.openAsker()
	if err != nil {
		return err
	}

	err = explained.Explain(ctx, asker, slices.DeleteFunc(slices.Clone(r.Programs), isFollowed), x.options.Once)
	report.Findings = append(explained.Findings, known...)
	return x.Locate(err)
}

// addFileWarnings adds the warnings about what was not followed, read or listed.
func (x *reporter) addFileWarnings(ctx context.Context, r *Result, report *check.Report) {
	addWarnings(report, r.followed.warnings)
	addWarnings(report, x.dropIgnored(editor.CheckLibrary(x.root.FS())))
	addWarnings(report, x.findUnreadSettings())
	addWarnings(report, x.findPolicyGaps(r))
	if x.options.Quick {
		return
	}

	// Discovery outlines a failed program. In a project, the files that it would read are unknown.
	if len(x.failures.Findings) == 0 || x.discovery != nil {
		addWarnings(report, x.findUnreadFiles(ctx, r))
	}
	if x.discovery != nil && len(x.Units)+len(x.files) == 0 {
		addWarnings(report, x.findUnlisted(r, report))
	}
}

// nameOwners sets the owner of each document, whose position is relative to the module root.
func (r *Result) nameOwners(report *check.Report) {
	type place struct {
		environment, object string
		pos                 diag.Position
	}

	owners := map[place]string{}
	for _, b := range slices.Backward(r.builds) {
		if b.Bundle == nil {
			continue
		}
		owner := b.NameOwner()
		for _, d := range b.Bundle.Documents {
			owners[place{b.Target.Environment, d.Object.Key().String(), d.Origin.Pos}] = owner
		}
	}

	for i, d := range report.Documents {
		report.Documents[i].Owner = owners[place{d.Environment, d.Object, d.Pos}]
	}
}
