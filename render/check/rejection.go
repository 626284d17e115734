package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/policy"
)

// Violations are what a set of policies finds in a bundle.
type Violations struct {
	Findings    []Finding
	policies    []string
	unevaluated []Finding
}

// FindViolations applies only the policies, which may be nil, to a bundle.
func FindViolations(ctx context.Context, b *render.Bundle, set *policy.Set) (*Violations, error) {
	if set == nil {
		return &Violations{}, nil
	}
	result, err := obey(ctx, set, b.Documents, servedOf(b.Documents, Judge(b.Documents)), podsOf(b.Documents))
	if err != nil {
		return nil, err
	}
	return &Violations{Findings: result.found, policies: set.ListNames(), unevaluated: result.unevaluated}, result.broken.Err()
}

// IsViolationOf reports whether the finding is that of the named policy about an object.
func (f Finding) IsViolationOf(policy string, key object.Key) bool {
	return f.Code == PolicyPrefix+strings.TrimPrefix(policy, "#") && f.Object == key.String()
}

// CheckRejected returns nil if the named policy rejects the object, or else why not.
// A rule that cannot be evaluated does not count.
func (v *Violations) CheckRejected(name string, key object.Key) *api.Problem {
	if name = strings.TrimPrefix(name, "#"); !slices.Contains(v.policies, name) {
		p := &api.Problem{Message: fmt.Sprintf("the project has no policy %q", name), Hint: "list its file under policies in " + render.ProjectFile}
		if near := api.Nearest(name, v.policies); near != "" {
			p.Hint = api.DidYouMean(near)
		}
		return p
	}
	for _, f := range v.unevaluated {
		if f.IsViolationOf(name, key) || f.Code == PolicyPrefix+name && f.Object == "" {
			return &api.Problem{Message: fmt.Sprintf("%s on %s: %s", name, key, f.Message), Hint: f.Hint}
		}
	}
	p := &api.Problem{Message: fmt.Sprintf("the policy %s does not reject %s", name, key)}
	var others []string
	for _, f := range v.Findings {
		switch {
		case f.IsViolationOf(name, key) && f.Severity == Error:
			return nil
		case f.IsViolationOf(name, key):
			p.Hint = "it only warns: set its severity to error"
		case f.Object == key.String() && f.Severity == Error:
			others = append(others, strings.TrimPrefix(f.Code, PolicyPrefix))
		}
	}
	if slices.Sort(others); len(others) > 0 {
		p.Message += "; it is rejected only by " + strings.Join(slices.Compact(others), ", ")
	}
	return p
}
