package rbac

import (
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// loginGrant is the role of a Login, with the places where it applies.
type loginGrant struct {
	grant
	spec api.LoginSpec
}

func (g *loginGrant) appliesTo(namespace string) bool {
	return g.spec.AllNamespaces || slices.Contains(g.spec.Namespaces, namespace)
}

// WithLogins returns an Index in which the given Logins, and no others, have their
// roles and the bindings that name their users. s is the state that i was compiled from.
func (i *Index) WithLogins(s State, logins []*api.Login) *Index {
	out := *i
	out.logins = make(map[string]*loginGrant, len(logins))

	for _, login := range logins {
		role := login.Spec.Role
		rules, found := Rules(s, rbacv1.RoleRef{Kind: api.ClusterRole.Kind, Name: role}, "")
		g := grant{rules: rules, why: fmt.Sprintf("RBAC: allowed by Login %q of ClusterRole %q", login.Name, role)}
		if !found {
			g.missing = fmt.Sprintf("clusterrole.%s %q not found", rbacv1.GroupName, role)
		}
		out.logins[login.Username()] = &loginGrant{grant: g, spec: login.Spec}
	}
	return &out
}

// resolveLogin returns what a user's Login gives in a namespace, or nil, and the user
// whose bindings count. The user of an invalid Login keeps only those of its groups.
func (i *Index) resolveLogin(u User, namespace string) (*grant, User) {
	name, isLogin := strings.CutPrefix(u.Name, api.LoginUserPrefix)
	if !isLogin {
		return nil, u
	}

	login := i.logins[u.Name]
	switch {
	case login == nil:
		return &grant{missing: fmt.Sprintf("login %q was revoked or has expired", name)}, User{Groups: u.Groups}
	case login.appliesTo(namespace):
		return &login.grant, u
	}
	return nil, u
}
