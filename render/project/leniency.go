package project

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/follow"
	"github.com/writ-dev/writ/render/internal/schema"
)

// explainLeniency returns why the errors of a role are only warnings, or "".
func (r Role) explainLeniency() string {
	switch r {
	case Base:
		return "only a warning: other programs include this one, and may complete it"
	case Unused:
		return follow.UnusedNote
	}
	return ""
}

// soften adds the reason for leniency to an error.
func (r Role) soften(d diag.Diagnostic) diag.Diagnostic {
	d.Notes = append(slices.Clip(d.Notes), diag.Note{Text: r.explainLeniency()})
	return d
}

// lenientObject is an object that only bases and unused programs define.
type lenientObject struct {
	object object.Object
	role   Role
}

// listLenientObjects returns those of e, by key.
func (r *Result) listLenientObjects(e Environment) map[string]lenientObject {
	objects := map[string]lenientObject{}
	for _, p := range e.Programs {
		if role := r.findRole(p.Target); role.explainLeniency() != "" {
			for _, d := range p.Bundle.Documents {
				objects[d.Object.Key().String()] = lenientObject{d.Object, role}
			}
		}
	}
	return objects
}

// excuses reports whether an error is only a warning. Policies hold everywhere, and a
// misspelt field of a built-in kind is wrong however the object is deployed.
func (o lenientObject) excuses(d diag.Diagnostic) bool {
	if o.role == Deployable || strings.HasPrefix(d.Code, check.PolicyPrefix) {
		return false
	}

	_, isBuiltIn := schema.Lookup(o.object.APIVersion(), o.object.Kind())
	return !isBuiltIn || d.Code != api.CodeUnknownField
}

// softenFindings turns the errors of bases and unused programs into warnings. It drops the
// missing fields, variables and objects that the users of a base may supply.
func (r *Result) softenFindings(e Environment, report *check.Report) {
	lenient := r.listLenientObjects(e)
	report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool {
		o := lenient[f.Object]
		isIncomplete := (f.Code == api.CodeRequired && o.role == Base) || hasVariable(f.Diagnostic)
		return (isIncomplete && o.excuses(f.Diagnostic)) || (!r.isDeployable(e) && f.Code == check.CodeReference)
	})
	if !r.isDeployable(e) {
		report.Unresolved = nil
	}

	for i := range report.Findings {
		f := &report.Findings[i]
		if o := lenient[f.Object]; f.Severity == check.Error && o.excuses(f.Diagnostic) {
			f.Severity = check.Warning
			f.Diagnostic = o.role.soften(f.Diagnostic)
		} else if f.Severity == check.Error && hasVariable(f.Diagnostic) && r.maySubstitute(f.Pos.File) {
			f.Severity = check.Warning
			f.Cause = diag.NotChecked
			f.Notes = append(slices.Clip(f.Notes), diag.Note{Text: "only a warning: whatever deploys this may substitute the variable"})
		} else if f.Severity == check.Error && r.mayBeRepairedByPlugin(f.Diagnostic) {
			f.Severity = check.Warning
			f.Cause = diag.NotChecked
			f.Notes = append(slices.Clip(f.Notes), diag.Note{Text: "only a warning: the plugin that was not run may change this"})
		} else if f.Severity == check.Error && f.Code == "HOOK" && r.isFromFollowedChart(f.Object) {
			f.Severity = check.Warning
			f.Notes = append(slices.Clip(f.Notes), diag.Note{Text: "only a warning: the controller that deploys this chart ignores an invalid setting"})
		}
	}
}

// mayBeRepairedByPlugin reports whether an error is about a value that an unknown plugin may
// fill in or replace. A misspelt field is wrong in any case.
func (r *Result) mayBeRepairedByPlugin(d diag.Diagnostic) bool {
	if d.Code == api.CodeUnknownField || strings.HasPrefix(d.Code, check.PolicyPrefix) {
		return false
	}

	hasKey := func(document render.Document) bool { return document.Object.Key().String() == d.Object }
	return slices.ContainsFunc(r.builds, func(b Build) bool {
		return b.LacksPlugin && b.Bundle != nil && slices.ContainsFunc(b.Bundle.Documents, hasKey)
	})
}

// isFromFollowedChart reports whether Flux or Argo CD renders an object from a chart.
func (r *Result) isFromFollowedChart(key string) bool {
	hasKey := func(d render.Document) bool { return d.Object.Key().String() == key }
	return slices.ContainsFunc(r.builds, func(b Build) bool {
		isFollowedChart := b.isDeployedByController() && b.Language == render.Helm
		return isFollowedChart && b.Bundle != nil && slices.ContainsFunc(b.Bundle.Documents, hasKey)
	})
}

// hasVariable reports whether a value is invalid that has a variable such as ${HOST}.
func hasVariable(d diag.Diagnostic) bool {
	return d.Code == api.CodeInvalid && strings.Contains(d.Message, "${")
}

// maySubstitute reports whether a file of a Flux or Argo CD repository may be deployed in a
// way that was not followed: by a plugin, or without an entry point.
func (r *Result) maySubstitute(file string) bool {
	deploysFile := func(b Build) bool { return !b.IsUnreferenced && slices.Contains(b.listReads(), file) }
	return r.followed.hasPlugins || len(r.followed.deployed) > 0 && !slices.ContainsFunc(r.builds, deploysFile)
}

// isDeployable relies on groupPrograms, which keeps the other roles apart.
func (r *Result) isDeployable(e Environment) bool {
	return len(e.Programs) == 0 || r.findRole(e.Programs[0].Target) == Deployable
}

// softenErrors is softenFindings for documents that are to be shown. A malformed Secret may
// have its values where they are not hidden, and a malformed Dependency has no meaning.
func (r *Result) softenErrors(e Environment, problems diag.List) (errs, warnings diag.List) {
	lenient := r.listLenientObjects(e)
	for _, d := range problems {
		o := lenient[d.Object]
		if r.mayBeRepairedByPlugin(d) && !strings.HasPrefix(strings.ToLower(d.Object), "secr") {
			warnings = append(warnings, d)
		} else if o.excuses(d) && !strings.HasPrefix(strings.ToLower(d.Object), "secr") && o.object.Group() != api.Group {
			if d.Code != api.CodeRequired {
				warnings = append(warnings, o.role.soften(d))
			}
		} else {
			errs = append(errs, d)
		}
	}
	return errs, warnings
}

// dropRepeatedWarnings removes the warning about a base if an overlay has it as an error.
func dropRepeatedWarnings(report *check.Report) {
	type place struct {
		pos        diag.Position
		code, path string
	}

	failed := map[place]bool{}
	for _, f := range report.Findings {
		if f.Severity == check.Error {
			failed[place{f.Pos, f.Code, f.Path}] = true
		}
	}

	report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool {
		return failed[place{f.Pos, f.Code, f.Path}] && slices.Contains(f.Notes, diag.Note{Text: Base.explainLeniency()})
	})
}
