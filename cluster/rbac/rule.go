package rbac

import (
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/component-helpers/auth/rbac/validation"
)

// all is the wildcard of verbs, groups, resources and paths.
const all = "*"

// Allows says whether a rule allows r.
func Allows(rule *rbacv1.PolicyRule, r Request) bool {
	if !has(rule.Verbs, r.Verb) {
		return false
	}
	if r.Path != "" {
		return slices.ContainsFunc(rule.NonResourceURLs, func(p string) bool { return pathCovers(p, r.Path) })
	}
	return has(rule.APIGroups, r.Group) &&
		slices.ContainsFunc(rule.Resources, func(x string) bool { return resourceIs(x, r.Resource, r.Subresource) }) &&
		(len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, r.Name))
}

func has(list []string, v string) bool {
	return slices.ContainsFunc(list, func(x string) bool { return x == all || x == v })
}

// resourceIs matches a rule's resource: "pods", "pods/log", "*/scale" or "*".
func resourceIs(rule, resource, sub string) bool {
	switch {
	case rule == all:
		return true
	case sub == "":
		return rule == resource
	}
	r, s, ok := strings.Cut(rule, "/")
	return ok && s == sub && (r == resource || r == all)
}

// pathCovers says whether a rule's path, which may end in a wildcard, covers
// another one.
func pathCovers(rule, path string) bool {
	prefix, wild := strings.CutSuffix(rule, all)
	return rule == path || wild && strings.HasPrefix(path, prefix)
}

// MaxCombinations bounds the single permissions that Missing looks at.
const MaxCombinations = 20000

// Combinations counts the single permissions that rules are made of, up to
// MaxCombinations+1.
func Combinations(rules []rbacv1.PolicyRule) int {
	n := 0
	for i := range rules {
		r := &rules[i]
		one := 1
		for _, count := range []int{len(r.Verbs), max(1, len(r.APIGroups)), max(1, len(r.Resources)), max(1, len(r.ResourceNames)), max(1, len(r.NonResourceURLs))} {
			if one *= count; one > MaxCombinations {
				return MaxCombinations + 1
			}
		}
		if n += one; n > MaxCombinations {
			return MaxCombinations + 1
		}
	}
	return n
}

// Missing returns what of wanted is not held, in the fewest rules. Wanted must
// have at most MaxCombinations.
func Missing(held, wanted []rbacv1.PolicyRule) []rbacv1.PolicyRule {
	var out []rbacv1.PolicyRule
	_, uncovered := validation.Covers(held, wanted)
	// Covers varies the resource name faster than the verb; merge needs the verbs adjacent.
	slices.SortStableFunc(uncovered, func(a, b rbacv1.PolicyRule) int { return slices.Compare(a.ResourceNames, b.ResourceNames) })
	for _, one := range uncovered {
		out = merge(out, one)
	}
	return out
}

// merge adds a single permission to the last rule when they differ by the verb
// only.
func merge(rules []rbacv1.PolicyRule, one rbacv1.PolicyRule) []rbacv1.PolicyRule {
	if n := len(rules); n > 0 {
		last := &rules[n-1]
		if slices.Equal(last.APIGroups, one.APIGroups) && slices.Equal(last.Resources, one.Resources) &&
			slices.Equal(last.ResourceNames, one.ResourceNames) && slices.Equal(last.NonResourceURLs, one.NonResourceURLs) {
			last.Verbs = append(last.Verbs, one.Verbs...)
			return rules
		}
	}
	return append(rules, one)
}

// Text words a rule as Kubernetes does in its refusals:
// {APIGroups:["apps"], Resources:["deployments"], Verbs:["get"]}.
func Text(r rbacv1.PolicyRule) string {
	var parts []string
	for _, f := range []struct {
		name string
		list []string
	}{{"NonResourceURLs", r.NonResourceURLs}, {"APIGroups", r.APIGroups}, {"Resources", r.Resources}, {"ResourceNames", r.ResourceNames}, {"Verbs", r.Verbs}} {
		if len(f.list) > 0 {
			parts = append(parts, f.name+`:["`+strings.Join(f.list, `", "`)+`"]`)
		}
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
