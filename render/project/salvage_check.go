package project

import (
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/typo"
	"github.com/writ-dev/writ/render/schema"
)

const unknownEditsNote = "only a warning: the build fails, and a patch or transformer that was not applied may change this"

// checkSalvages returns the mistakes that the rest of each build could not repair. The
// documents do not count as checked.
func (l *loader) checkSalvages(ctx context.Context, r *Result, salvages []*salvage, subject check.Subject) (*check.Report, error) {
	neighbors := groupNeighbors(salvages)
	for _, p := range r.Programs {
		if n := neighbors[p.Target.Environment]; n != nil && r.findRole(p.Target) == Deployable {
			n.Documents = append(n.Documents, p.Bundle.Documents...)
		}
	}

	report := &check.Report{}
	for _, s := range salvages {
		subject.Environment = s.build.Target.Environment
		subject.Neighbors = neighbors[subject.Environment]
		found, err := check.Run(ctx, &render.Bundle{Documents: s.documents}, subject)
		if err != nil {
			return nil, l.Locate(err)
		}
		report.Findings = append(report.Findings, s.selectFindings(found.Findings)...)

		addWarnings(report, s.Warnings)
		for _, d := range s.Errors {
			if role := s.build.Role; role.explainLeniency() != "" {
				addWarnings(report, diag.List{role.soften(d)})
			} else {
				report.Fail(diag.List{d}, strings.Fields(subject.Environment)...)
			}
		}
	}
	l.dropIgnoredFindings(report)
	return report, nil
}

// selectFindings keeps the findings that would outlast the build, as its role requires.
func (s *salvage) selectFindings(findings []check.Finding) (kept []check.Finding) {
	documents := map[string]render.Document{}
	for _, d := range s.documents {
		documents[d.Object.Key().String()] = d
	}

	for _, f := range findings {
		d, ok := documents[f.Object]
		if !ok || !s.isLasting(d, f.Diagnostic) {
			continue
		}

		switch role := s.build.Role; {
		case f.Severity != check.Error:
		case role.explainLeniency() != "" && lenientObject{d.Object, role}.excuses(f.Diagnostic):
			f.Severity = check.Warning
			f.Diagnostic = role.soften(f.Diagnostic)
		case s.HasUnknownEdits && lenientObject{d.Object, Base}.excuses(f.Diagnostic):
			f.Severity = check.Warning
			f.Notes = append(f.Notes, diag.Note{Text: unknownEditsNote})
		}
		kept = append(kept, f)
	}
	return kept
}

// isLasting reports whether no known patch, variable or dependency can repair a finding.
func (s *salvage) isLasting(d render.Document, f diag.Diagnostic) bool {
	written := d.Origin.Value()
	field, v, _ := d.Origin.Concrete(f.Path)
	isEncrypted := written.Get("sops").Kind != lang.Null
	isReplaced := s.ReplacesImages && strings.HasSuffix(f.Path, ".image")
	if isEncrypted || isReplaced || content.IsVariable(f.Path) || s.MayChange(written, field) {
		return false
	}

	// A template prints nothing for the default of a missing dependency.
	isBlank := v.Kind == lang.Null || v.Kind == lang.String && v.Text == ""
	isFinal := !isBlank && !content.IsVariable(v.Text)
	switch f.Code {
	case api.CodeUnknownField, content.CodeSyntax:
		return true
	case api.CodeType, schema.CodeUnknownKind, schema.CodeRemoved, content.CodeSuspicious:
		return isFinal
	case api.CodeInvalid, api.CodeUnsupported, api.CodeRequired, api.CodeDuplicate, api.CodeNotFound, "Repeated":
		isVariable := content.IsVariable(v.Text) || hasVariable(f)
		return s.isUnedited(d) && !isVariable && !api.Secret.Is(d.Object) // a generator's malformed key may hold its value
	case check.CodeReference:
		return isFinal && s.build.Role == Deployable && (s.isMisnamed(v.Text, f.Hint) || s.isMismatched(d, f))
	}
	return false
}

// isUnedited reports whether a kustomization deploys a document as it is written, so that the
// rules which relate its fields apply.
func (s *salvage) isUnedited(d render.Document) bool {
	return s.build.Language == render.Kustomize && !s.HasUnknownEdits && !s.MayChange(d.Origin.Value(), "")
}

// isMismatched reports whether a finding is about a key, port or selector that disagrees
// with another of the documents, which nothing edits.
func (s *salvage) isMismatched(d render.Document, f diag.Diagnostic) bool {
	k := d.Object.Key()
	isTarget := func(object.Key) bool { return false }
	if selector, ok := reference.FindSelector(k); ok && strings.HasPrefix(f.Path, "."+selector.Labels) {
		isTarget = func(other object.Key) bool {
			_, hasPods := reference.FindPodTemplate(other)
			return hasPods && !selector.OfServices && other.Name == k.Name && other.Namespace == k.Namespace
		}
	}
	for _, r := range reference.ListInTree(k, reference.Node{Value: d.Object.Tree()}) {
		if r.PortPath == f.Path || slices.ContainsFunc(r.Keys, func(key reference.Node) bool { return key.Path == f.Path }) {
			isTarget = func(other object.Key) bool { return other == r.Target }
		}
	}

	return slices.ContainsFunc(s.documents, func(other render.Document) bool { return isTarget(other.Object.Key()) && s.isUnedited(other) })
}

// isMisnamed reports whether the hint for a dangling reference names one of the documents.
// If the build has other objects, only a typo is evidence enough.
func (s *salvage) isMisnamed(name, hint string) bool {
	return slices.ContainsFunc(s.documents, func(d render.Document) bool {
		meant := d.Object.Name()
		return hint == api.DidYouMean(meant) && (!s.LacksObjects || typo.IsLikely(name, meant))
	})
}

// addNewFindings adds those that report does not have yet, or only as warnings.
func addNewFindings(report, other *check.Report) {
	type place struct {
		pos        diag.Position
		code, path string
	}

	known := map[place]check.Severity{}
	isKnown := func(f check.Finding) bool {
		at := place{f.Pos, f.Code, f.Path}
		if known[at] == check.Error || known[at] == f.Severity {
			return true
		}
		known[at] = f.Severity
		return false
	}

	for _, f := range report.Findings {
		isKnown(f)
	}
	report.Add(&check.Report{Findings: slices.DeleteFunc(other.Findings, isKnown)})
}
