package admission

import (
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var roleStrategy = strategy{
	kind:      api.Role,
	name:      pathSegment,
	validate:  typed((*problems).validateRole),
	supported: allFields,
	restrict:  (*problems).restrictRuleSize,
}

var clusterRoleStrategy = strategy{
	kind:      api.ClusterRole,
	name:      pathSegment,
	validate:  typed((*problems).validateClusterRole),
	supported: allFields,
	restrict:  (*problems).restrictRuleSize,
}

// maxRoleList bounds each list of a rule, and maxSubjects the subjects of a
// binding: requests are judged by walking them.
const (
	maxRoleList = 1000
	maxSubjects = 5000
)

func (p *problems) validateRole(r *rbacv1.Role) { p.validatePolicyRules(r.Rules, false) }

// validatePolicyRules checks the rules of a role; only cluster roles may speak of URLs.
func (p *problems) validatePolicyRules(list []rbacv1.PolicyRule, cluster bool) {
	for i, rule := range list {
		at := api.IndexPath(".rules", i)
		if len(rule.Verbs) == 0 {
			p.add(api.CodeRequired, at+".verbs", "", "verbs must contain at least one value")
		}
		switch {
		case len(rule.NonResourceURLs) > 0 && !cluster:
			p.add(api.CodeInvalid, at+".nonResourceURLs", "use a ClusterRole", "namespaced rules cannot apply to non-resource URLs")
		case len(rule.NonResourceURLs) > 0 && (len(rule.APIGroups) > 0 || len(rule.Resources) > 0 || len(rule.ResourceNames) > 0):
			p.add(api.CodeInvalid, at+".nonResourceURLs", "split it into two rules", "rules cannot apply to both regular resources and non-resource URLs")
		case len(rule.NonResourceURLs) > 0:
		case len(rule.APIGroups) == 0:
			p.add(api.CodeRequired, at+".apiGroups", `write [""] for the core group`, "resource rules must supply at least one api group")
		case len(rule.Resources) == 0:
			p.add(api.CodeRequired, at+".resources", "", "resource rules must supply at least one resource")
		}
	}
}

func (p *problems) validateClusterRole(c *rbacv1.ClusterRole) {
	p.validatePolicyRules(c.Rules, true)
	if a := c.AggregationRule; a != nil {
		if len(a.ClusterRoleSelectors) == 0 {
			p.required(".aggregationRule.clusterRoleSelectors", "select the ClusterRoles to aggregate")
		}
		for i := range a.ClusterRoleSelectors {
			p.validateLabelSelector(api.IndexPath(".aggregationRule.clusterRoleSelectors", i), &a.ClusterRoleSelectors[i])
		}
	}
}

func (p *problems) restrictRuleSize(_ object.Object, t tree) {
	for i, r := range t.list("rules") {
		for _, name := range sortedKeys(r) {
			if entries, _ := r[name].([]any); len(entries) > maxRoleList {
				p.invalid(api.IndexPath(".rules", i)+"."+name, "has %d entries; the limit is %d", len(entries), maxRoleList)
			}
		}
	}
}
