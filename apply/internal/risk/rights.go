package risk

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/rbac"
)

// DescribeNewRights lists what a role or binding grants that it did not before.
// Each text continues a sentence that starts with the object's name.
func DescribeNewRights(old, new object.Object) []string {
	if new.IsZero() || new.Group() != rbacv1.GroupName {
		return nil
	}
	switch new.Kind() {
	case "Role", "ClusterRole":
		return compareAs(old, new, compareRoles)
	case "RoleBinding", "ClusterRoleBinding":
		return compareAs(old, new, func(old, new *rbacv1.RoleBinding) []string { return findAdded(listGrants(old), listGrants(new)) })
	}
	return nil
}

func compareRoles(old, new *rbacv1.ClusterRole) []string {
	rules := new.Rules
	if len(old.Rules) > 0 && rbac.Combinations(rules) <= rbac.MaxCombinations {
		rules = rbac.Missing(old.Rules, rules)
	}
	return slices.Concat(findAdded(describeRules(old.Rules), describeRules(rules)), findAdded(listAggregations(old), listAggregations(new)))
}

func describeRules(rules []rbacv1.PolicyRule) []string {
	var out []string
	for _, r := range rules {
		targets := slices.Clone(r.NonResourceURLs)
		for _, group := range r.APIGroups {
			for _, resource := range r.Resources {
				targets = append(targets, strings.TrimSuffix(resource+"."+group, "."))
			}
		}
		text := fmt.Sprintf("allows %s on %s", strings.Join(r.Verbs, ", "), strings.Join(targets, ", "))
		if len(r.ResourceNames) > 0 {
			text += " named " + strings.Join(r.ResourceNames, ", ")
		}
		out = append(out, text)
	}
	return out
}

func listAggregations(role *rbacv1.ClusterRole) []string {
	var out []string
	if role.AggregationRule != nil {
		for _, s := range role.AggregationRule.ClusterRoleSelectors {
			out = append(out, "includes the rules of "+describeSelector("ClusterRoles", &s))
		}
	}
	for _, label := range slices.Sorted(maps.Keys(role.Labels)) {
		if _, to, ok := strings.Cut(label, "aggregate-to-"); ok && role.Kind == "ClusterRole" && role.Labels[label] == "true" {
			out = append(out, "adds its rules to the aggregated role "+to)
		}
	}
	return out
}

func describeSelector(things string, s *metav1.LabelSelector) string {
	if s == nil || len(s.MatchLabels)+len(s.MatchExpressions) == 0 {
		return "all " + things
	}
	return things + " with " + metav1.FormatLabelSelector(s)
}

func listGrants(b *rbacv1.RoleBinding) []string {
	var out []string
	for _, s := range b.Subjects {
		if s.Kind == rbacv1.ServiceAccountKind {
			s.Name = path.Join(cmp.Or(s.Namespace, b.Namespace), s.Name)
		}
		text := fmt.Sprintf("grants %s %s to %s %s", b.RoleRef.Kind, b.RoleRef.Name, s.Kind, s.Name)
		if b.Kind == "ClusterRoleBinding" {
			text += " in the whole cluster"
		}
		out = append(out, text)
	}
	return out
}
