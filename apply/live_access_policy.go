package apply

import (
	"cmp"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindUnenforcedRelease returns the release whose isolation a policy suspends for a rollout,
// as "namespace/name", or "" for any other object.
func (a *LiveAccess) FindUnenforcedRelease(policy object.Object) string {
	if !lower.IsOpenPolicy(policy) {
		return ""
	}

	isolation := a.Objects[lower.FindDefaultPolicyKey(policy)]
	if isolation.IsZero() {
		return ""
	}

	// An object outside its release's namespace has a mark, and so has this policy after a rename.
	marked, _ := record.ReadMark(isolation)
	return cmp.Or(marked, policy.Namespace()+"/"+lower.FindPolicyRelease(policy))
}

// ListRolloutPolicies returns those that an apply has left in a release.
func ListRolloutPolicies(r *api.Release) (keys []object.Key) {
	for _, item := range r.Spec.Inventory {
		if k := record.ItemKey(item); lower.IsRolloutPolicyKey(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// IsCallerPolicy reports whether a policy admits one of kubernetes.callers, or the scrapes of a Monitor.
func IsCallerPolicy(policy object.Object) bool {
	audience := lower.FindAudience(policy)
	return audience == lower.Routers || audience == lower.Callers || audience == lower.Scrapers
}

// OpensPods reports whether a Dependency's policy selects its target's pods, and not addresses.
func OpensPods(policy object.Object) bool { return lower.FindBackendNamespace(policy) != "" }
