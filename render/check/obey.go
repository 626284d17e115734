package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/policy"
)

// policyResult is the outcome of obey.
type policyResult struct {
	found       []Finding
	unevaluated []Finding       // those of found whose rule gave an error
	broken      diag.List       // what is wrong with the policies themselves
	matched     []diag.Position // of the policies that apply to something
}

// obey applies policies, which may be nil, to documents and to the accesses
// that those of Writ's kinds, served, declare.
func obey(ctx context.Context, set *policy.Set, documents []render.Document, served []checked, pods pods) (r policyResult, err error) {
	if set == nil {
		return r, nil
	}
	objects := make([]object.Object, len(documents))
	index := map[object.Key]int{}
	for i, d := range documents {
		objects[i] = d.Object
		index[d.Object.Key()] = i
	}
	declared := edges(served, pods, index)
	r.matched = set.ListMatched(objects, declared)
	violations, err := set.Check(ctx, objects, declared)
	if err != nil && !errors.As(err, &r.broken) {
		return r, fmt.Errorf("check policies: %w", err)
	}
	for _, v := range violations {
		d := newPolicyFinding(v)
		if v.Document >= 0 {
			doc := documents[v.Document]
			d.Object, d.Pos = doc.Object.Key().String(), doc.Origin.Field(v.Path)
			d.Notes = []diag.Note{{Pos: v.Pos, Text: "the policy"}}
		}
		r.found = append(r.found, d)
		if v.Unevaluated {
			r.unevaluated = append(r.unevaluated, d)
		}
	}
	return r, nil
}

// findUnknownNames warns of the kinds and fields in policies that do not exist.
func findUnknownNames(set *policy.Set, documents, definitions []render.Document, isComplete bool) (found []Finding) {
	if set == nil {
		return nil
	}
	for _, v := range set.FindUnknownNames(documents, definitions, isComplete) {
		found = append(found, newPolicyFinding(v))
	}
	return found
}

func newPolicyFinding(v policy.Violation) Finding {
	return Finding{Severity: Severity(v.Severity),
		Code: PolicyPrefix + strings.TrimPrefix(v.Policy, "#"), Pos: v.Pos, Path: v.Path, Message: v.Message, Hint: v.Hint}
}

// AuditPolicies adds the warnings about policies that only a whole project can justify,
// such as a policy that matches nothing. The report must have the results of Run for
// every environment, and documents their documents.
func (r *Report) AuditPolicies(set *policy.Set, documents, definitions []render.Document) {
	if set == nil {
		return
	}
	for _, f := range findUnknownNames(set, documents, definitions, true) {
		if !slices.ContainsFunc(r.Findings, func(o Finding) bool { return o.Pos == f.Pos && o.Message == f.Message }) {
			r.Findings = append(r.Findings, f)
		}
	}
	for _, v := range set.ListUnmatched(r.MatchedPolicies) {
		f := newPolicyFinding(v)
		// An unknown kind explains it already.
		if !slices.ContainsFunc(r.Findings, func(o Finding) bool { return o.Pos == f.Pos && o.Code == f.Code }) {
			f.Code = CodeUnmatchedPolicy
			r.Findings = append(r.Findings, f)
		}
	}
	r.tidy()
}
