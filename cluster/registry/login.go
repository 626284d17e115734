package registry

import (
	"fmt"
	"slices"
	"strings"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/store"
)

// loginRoles caches the index of roles together with the valid Logins.
type loginRoles struct {
	base  *rbac.Index
	mark  store.Mark
	index *rbac.Index
	// firstExpiry is zero if there is no valid Login.
	firstExpiry time.Time
}

func (c *loginRoles) hasExpired(now func() time.Time) bool {
	return !c.firstExpiry.IsZero() && !now().Before(c.firstExpiry)
}

// addLogins extends the index of a snapshot's roles with its Logins that are valid now.
func (r *Registry) addLogins(base *rbac.Index, s store.Snapshot) *rbac.Index {
	mark := s.Mark(api.Group, api.LoginKind.Kind)
	if last := r.logins.Load(); last != nil && last.base == base && last.mark == mark && !last.hasExpired(r.o.Now) {
		return last.index
	}

	next := &loginRoles{base: base, mark: mark, index: base}
	if stored := slices.Collect(s.List(api.Group, api.LoginKind.Kind, "")); len(stored) > 0 {
		valid := api.ListValidLogins(stored, r.o.Now())
		next.index = base.WithLogins(s, valid)
		for _, login := range valid {
			if expires := login.Spec.Expires.Time; next.firstExpiry.IsZero() || expires.Before(next.firstExpiry) {
				next.firstExpiry = expires
			}
		}
	}

	r.logins.Store(next)
	return next.index
}

// loginBinding is a role that a Login's user gets: in one namespace or, if that is
// empty, in the whole cluster.
type loginBinding struct {
	// source names the binding object. It is empty for the Login's own role.
	source    string
	namespace string
	role      rbacv1.RoleRef
}

// authorizeLogin requires that whoever issues a credential holds every right that it
// will have.
func (t *tx) authorizeLogin(o, old object.Object) error {
	login, err := api.Decode[api.Login](o)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	if !old.IsZero() {
		if was, err := api.Decode[api.Login](old); err == nil && equality.Semantic.DeepEqual(was.Spec, login.Spec) {
			return nil
		}
	}

	if _, found := t.get(api.ClusterRole.Key("", login.Spec.Role)); !found {
		return forbidLogin(login, "spec.role: ClusterRole %q does not exist; use view, edit, admin, cluster-admin, or another from 'writ get clusterroles'", login.Spec.Role)
	}

	inherited := t.listBindingsOfUser(login.Username())
	if old.IsZero() && len(inherited) > 0 && !login.Spec.KeepBindings {
		return forbidLogin(login, "%s already gives rights to the user %s; remove the user from all bindings, or accept them with --keep-bindings (spec.keepBindings)",
			inherited[0].source, login.Username())
	}

	if t.hasAllRights() {
		return nil
	}
	for _, binding := range append(listOwnBindings(login), inherited...) {
		if err := t.authorizeLoginBinding(login, binding); err != nil {
			return err
		}
	}
	return t.limitLoginExpiry(login)
}

// authorizeLoginBinding ignores the verb bind: the issuer learns the credential, and
// so gets the rights themselves.
func (t *tx) authorizeLoginBinding(login *api.Login, b loginBinding) error {
	rules, found := rbac.Rules(view{t}, b.role, b.namespace)
	if !found {
		return forbidLogin(login, "%s gives the user %s the %s %q, which does not exist; delete that binding", b.source, login.Username(), b.role.Kind, b.role.Name)
	}

	// The role may not grow before the commit.
	key := api.ClusterRole.Key("", b.role.Name)
	if b.role.Kind == api.Role.Kind {
		key = api.Role.Key(b.namespace, b.role.Name)
	}
	if revision := t.revision(key); revision != 0 {
		t.relied[key] = revision
	}
	return t.mustHold(api.LoginKind, login.Name, b.namespace, rules)
}

// limitLoginExpiry keeps a person from outlasting their own Login by issuing another.
func (t *tx) limitLoginExpiry(login *api.Login) error {
	name, isLogin := strings.CutPrefix(t.u.Name, api.LoginUserPrefix)
	if !isLogin {
		return nil
	}

	stored, found := t.snap.Get(api.LoginKind.Key("", name))
	if !found {
		return forbidLogin(login, "your own login %q was revoked", name)
	}
	own, err := api.Decode[api.Login](stored)
	if err != nil {
		return apierrors.NewInternalError(err)
	}

	if login.Spec.Expires.After(own.Spec.Expires.Time) {
		return forbidLogin(login, "spec.expires: it must not be later than that of your own login, %s", own.Spec.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

func listOwnBindings(login *api.Login) []loginBinding {
	role := rbacv1.RoleRef{Kind: api.ClusterRole.Kind, Name: login.Spec.Role}
	if login.Spec.AllNamespaces {
		return []loginBinding{{role: role}}
	}

	var bindings []loginBinding
	for _, namespace := range login.Spec.Namespaces {
		bindings = append(bindings, loginBinding{namespace: namespace, role: role})
	}
	return bindings
}

func (t *tx) listBindingsOfUser(user string) []loginBinding {
	isUser := func(s rbacv1.Subject) bool { return s.Kind == rbacv1.UserKind && s.Name == user }

	var bindings []loginBinding
	for _, kind := range []string{api.ClusterRoleBinding.Kind, api.RoleBinding.Kind} {
		for o := range t.each(rbacv1.GroupName, kind, "") {
			if role, subjects, err := bindingOf(o); err == nil && slices.ContainsFunc(subjects, isUser) {
				bindings = append(bindings, loginBinding{source: o.Key().String(), namespace: o.Namespace(), role: role})
			}
		}
	}
	return bindings
}

func forbidLogin(login *api.Login, format string, args ...any) error {
	return apierrors.NewForbidden(resourceOf(api.LoginKind), login.Name, fmt.Errorf(format, args...))
}
