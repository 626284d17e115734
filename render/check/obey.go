package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check/policy"
	"github.com/writ-dev/writ/render/schema"
)

// obey applies policies, which may be nil, to documents and to the accesses
// that those of Writ's kinds, served, declare. Broken is what is wrong with the
// policies themselves.
func obey(ctx context.Context, set *policy.Set, documents []render.Document, served []checked, pods pods) (found []Finding, broken diag.List, err error) {
	if set == nil {
		return nil, nil, nil
	}
	objects := make([]object.Object, len(documents))
	index := map[object.Key]int{}
	for i, d := range documents {
		objects[i] = d.Object
		index[d.Object.Key()] = i
	}
	violations, err := set.Check(ctx, objects, edges(served, pods, index))
	if err != nil && !errors.As(err, &broken) {
		return nil, nil, fmt.Errorf("check policies: %w", err)
	}
	for _, v := range violations {
		d := diag.Diagnostic{Code: PolicyPrefix + strings.TrimPrefix(v.Policy, "#"), Pos: v.Pos, Path: v.Path, Message: v.Message, Hint: v.Hint}
		if v.Document >= 0 {
			doc := documents[v.Document]
			d.Object, d.Pos = doc.Object.Key().String(), doc.Origin.Field(v.Path)
			d.Notes = []diag.Note{{Pos: v.Pos, Text: "the policy"}}
		}
		found = append(found, Finding{Diagnostic: d, Severity: Severity(v.Severity)})
	}
	return found, broken, nil
}

// misspelt finds policies that name a kind which there is not, and probably mean
// another: such a policy is about nothing.
func (c *checker) misspelt(documents []render.Document) []Finding {
	if c.subject.Policies == nil {
		return nil
	}
	var known []string
	for _, k := range schema.Kinds() {
		known = append(known, k.Kind)
	}
	for _, k := range api.Kinds {
		known = append(known, k.Kind)
	}
	for name := range c.custom.kinds {
		kind, _, _ := strings.Cut(name, ".")
		known = append(known, kind)
	}
	for _, d := range documents {
		known = append(known, d.Object.Kind())
	}
	var found []Finding
	for _, k := range c.subject.Policies.Kinds() {
		if near := api.Nearest(k.Kind, known); near != "" && !slices.Contains(known, k.Kind) {
			found = append(found, Finding{Severity: Warning, Diagnostic: diag.Diagnostic{
				Code: PolicyPrefix + k.Policy, Pos: k.Pos, Message: fmt.Sprintf("the policy matches unknown kind %s", k.Kind),
				Hint: api.DidYouMean(near),
			}})
		}
	}
	return found
}
