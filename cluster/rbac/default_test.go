package rbac

import (
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestAdminCanListEveryNamespacedKind(t *testing.T) {
	all := DefaultRoles()
	admin := all[slices.IndexFunc(all, func(r *rbacv1.ClusterRole) bool { return r.Name == "admin" })]
	for _, k := range api.Kinds {
		covers := func(r rbacv1.PolicyRule) bool {
			return slices.Contains(r.Verbs, "list") && slices.Contains(r.APIGroups, k.Group) && slices.Contains(r.Resources, k.Resource)
		}
		if k.Namespaced && !slices.ContainsFunc(admin.Rules, covers) {
			t.Errorf("the default roles do not cover %s", k.Resource)
		}
	}
}
