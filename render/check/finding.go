package check

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/why"
)

// Severity says whether a finding fails the check.
type Severity string

// The severities.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
	// Note is the severity of [Report.Unresolved]. A note fails no check.
	Note Severity = "note"
)

// The codes of findings that no other package has. Those of policies are
// PolicyPrefix and the policy's name.
const (
	CodeNotServed       = "NotServed"
	CodeReference       = "Reference"
	CodeUnmatchedPolicy = "UnmatchedPolicy"
	PolicyPrefix        = "policy:"
)

// Finding is one thing that a check found, where, and what to do about it.
type Finding struct {
	diag.Diagnostic
	Severity Severity `json:"severity"`
	// Environments are those in which it was found, when the project has any.
	Environments []string `json:"environments,omitempty"`
	// Provenance is how the field got its value; see Explain.
	Provenance *why.Answer `json:"provenance,omitempty"`
	// Fix is what to write instead, when it is known.
	Fix *Fix `json:"fix,omitempty"`
}

// Document is one document of a check.
type Document struct {
	Object      string        `json:"object"`
	Pos         diag.Position `json:"pos,omitzero"`
	Environment string        `json:"environment,omitempty"`
	// Checked is false when nothing is known about the document's kind.
	Checked bool `json:"checked"`
	// Owner is the Flux or Argo CD object that deploys the document, or else its unit.
	Owner string `json:"owner,omitempty"`
	// Inherited marks an unchecked document that the base has too; see [Report.Base].
	Inherited bool `json:"inherited,omitempty"`
}

// Report is the outcome of the checks of one or several environments.
type Report struct {
	Findings  []Finding  `json:"findings"`
	Documents []Document `json:"documents"`
	// Unresolved has a note for each reference whose target is not among the documents,
	// but may exist in the cluster.
	Unresolved []Finding `json:"unresolved,omitempty"`
	// Base is the revision that the report is compared with, if any. Findings and Unresolved
	// then hold only what is new, and Inherited holds the findings that the base has too.
	Base      string    `json:"base,omitempty"`
	Inherited []Finding `json:"inherited,omitempty"`
	// Of is what the documents are: "document" when empty, "file" in a report
	// about sources, or "test". Strict says that warnings are failures, and
	// unchecked documents.
	Of     string `json:"-"`
	Strict bool   `json:"-"`

	// MatchedPolicies are the positions of the policies that apply to something.
	MatchedPolicies []diag.Position `json:"-"`
}

// uncheckedText says why a document is unchecked.
const uncheckedText = "no schema for this kind"

func (r *Report) noun() string { return cmp.Or(r.Of, "document") }

// tool is the command that the report is of.
func (r *Report) tool() string {
	switch r.Of {
	case "file":
		return "writ lint"
	case "test":
		return "writ test"
	}
	return "writ check"
}

// Checked and Unchecked count documents; the same one of several environments
// counts for each.
func (r *Report) Checked() int {
	n := 0
	for _, d := range r.Documents {
		if d.Checked {
			n++
		}
	}
	return n
}

// Unchecked counts the documents of unknown kinds.
func (r *Report) Unchecked() int { return len(r.Documents) - r.Checked() }

// Count counts the findings of a severity.
func (r *Report) Count(s Severity) int {
	n := 0
	for _, f := range r.Findings {
		if f.Severity == s {
			n++
		}
	}
	return n
}

// Failed reports whether the check did not pass: because of an error, or, when
// strict, of a warning or an unchecked document. With a [Report.Base], a new warning
// fails even if strict is false, unless [Finding.IsLimit] is true for it.
func (r *Report) Failed(strict bool) bool {
	failsCheck := func(f Finding) bool { return r.fails(f, strict) }
	return slices.ContainsFunc(r.Findings, failsCheck) || (strict && slices.ContainsFunc(r.Documents, Document.isNewlyUnchecked))
}

func (r *Report) fails(f Finding, strict bool) bool {
	return f.Severity == Error || (f.Severity == Warning && (strict || (r.Base != "" && !f.IsLimit())))
}

// IsLimit reports whether a warning names something that Writ cannot check, and no mistake.
func (f Finding) IsLimit() bool {
	isNotFollowed := f.Code == lang.CodeNotFollowed && f.Cause != diag.DeploysNothing
	return f.Severity == Warning && (isNotFollowed || f.Cause == diag.NotChecked)
}

func (d Document) isNewlyUnchecked() bool { return !d.Checked && !d.Inherited }

// all yields the findings and the notes, which the caller may change.
func (r *Report) all() iter.Seq[*Finding] {
	return func(yield func(*Finding) bool) {
		for _, list := range [][]Finding{r.Findings, r.Unresolved, r.Inherited} {
			for i := range list {
				if !yield(&list[i]) {
					return
				}
			}
		}
	}
}

// Add takes the findings and documents of another report. A finding that is in
// both becomes one, of the environments of both.
func (r *Report) Add(other *Report) {
	r.Documents = append(r.Documents, other.Documents...)
	r.Findings = append(r.Findings, other.Findings...)
	r.Unresolved = append(r.Unresolved, other.Unresolved...)
	r.Inherited = append(r.Inherited, other.Inherited...)
	// Projects may share a policy, which has to match in only one of them.
	r.MatchedPolicies = append(r.MatchedPolicies, other.MatchedPolicies...)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		return f.Code == CodeUnmatchedPolicy && slices.Contains(r.MatchedPolicies, f.Pos)
	})
	r.tidy()
}

// Fail adds diagnostics, such as those of a program that cannot be evaluated,
// as errors.
func (r *Report) Fail(l diag.List, environments ...string) {
	for _, d := range l {
		r.Findings = append(r.Findings, Finding{
			Diagnostic: d, Severity: Error, Environments: environments,
			Fix: fixOf(api.Problem{Code: d.Code, Path: d.Path, Message: d.Message, Hint: d.Hint}),
		})
	}
	r.tidy()
}

// Relocate changes every position, such as to where a user stands.
func (r *Report) Relocate(to func(diag.Position) diag.Position) {
	for i, pos := range r.MatchedPolicies {
		r.MatchedPolicies[i] = to(pos)
	}
	for f := range r.all() {
		f.Pos = to(f.Pos)
		f.Notes = slices.Clone(f.Notes)
		for j := range f.Notes {
			f.Notes[j].Pos = to(f.Notes[j].Pos)
		}
		f.relocate(to)
	}
	for i := range r.Documents {
		r.Documents[i].Pos = to(r.Documents[i].Pos)
	}
	r.tidy()
}

func (f *Finding) relocate(to func(diag.Position) diag.Position) {
	if f.Fix != nil && f.Fix.Edit != nil {
		fix, edit := *f.Fix, *f.Fix.Edit
		edit.Pos, edit.End = to(edit.Pos), to(edit.End)
		fix.Edit, f.Fix = &edit, &fix
	}
	if f.Provenance != nil {
		// Several findings may have one.
		answer := *f.Provenance
		answer.Steps = slices.Clone(answer.Steps)
		for i := range answer.Steps {
			answer.Steps[i].Pos = to(answer.Steps[i].Pos)
		}
		f.Provenance = &answer
	}
}

// tidy sorts the findings by place and makes one of those that are equal.
func (r *Report) tidy() {
	r.Findings = tidyFindings(r.Findings)
	r.Unresolved = tidyFindings(r.Unresolved)
}

func tidyFindings(findings []Finding) []Finding {
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(
			strings.Compare(a.Pos.File, b.Pos.File), cmp.Compare(a.Pos.Line, b.Pos.Line), cmp.Compare(a.Pos.Column, b.Pos.Column),
			strings.Compare(a.Object, b.Object), strings.Compare(string(a.Severity), string(b.Severity)),
		)
	})
	at := map[string]int{}
	out := findings[:0]
	for _, f := range findings {
		key := strings.Join([]string{string(f.Severity), f.Code, f.Error(), f.Hint}, "\x00")
		if i, ok := at[key]; ok {
			for _, e := range f.Environments {
				if !slices.Contains(out[i].Environments, e) {
					out[i].Environments = append(slices.Clone(out[i].Environments), e)
				}
			}
			continue
		}
		at[key] = len(out)
		out = append(out, f)
	}
	return out
}
