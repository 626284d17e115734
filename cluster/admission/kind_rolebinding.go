package admission

import (
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var roleBindingStrategy = strategy{
	kind:      api.RoleBinding,
	name:      pathSegment,
	defaults:  defaultBinding,
	validate:  typed(func(p *problems, b *rbacv1.RoleBinding) { p.validateBinding(b.RoleRef, b.Subjects, true) }),
	update:    typedUpdate(func(p *problems, n, o *rbacv1.RoleBinding) { p.fixed(".roleRef", n.RoleRef, o.RoleRef) }),
	supported: allFields,
	restrict:  (*problems).restrictSubjectCount,
}

var clusterRoleBindingStrategy = strategy{
	kind:      api.ClusterRoleBinding,
	name:      pathSegment,
	defaults:  defaultBinding,
	validate:  typed(func(p *problems, b *rbacv1.ClusterRoleBinding) { p.validateBinding(b.RoleRef, b.Subjects, false) }),
	update:    typedUpdate(func(p *problems, n, o *rbacv1.ClusterRoleBinding) { p.fixed(".roleRef", n.RoleRef, o.RoleRef) }),
	supported: allFields,
	restrict:  (*problems).restrictSubjectCount,
}

// defaultBinding fills in the API groups of the role and the subjects.
func defaultBinding(t tree) {
	if ref := t.sub("roleRef"); ref != nil {
		ref.fill("apiGroup", rbacv1.GroupName)
	}
	for _, s := range t.list("subjects") {
		switch s["kind"] {
		case rbacv1.UserKind, rbacv1.GroupKind:
			s.fill("apiGroup", rbacv1.GroupName)
		}
	}
}

// validateBinding checks whom a role is given to. It has its defaults.
func (p *problems) validateBinding(ref rbacv1.RoleRef, subjects []rbacv1.Subject, namespaced bool) {
	if ref.APIGroup != rbacv1.GroupName {
		p.add(api.CodeUnsupported, ".roleRef.apiGroup", "use "+rbacv1.GroupName, "unsupported roleRef API group %q", ref.APIGroup)
	}
	switch {
	case ref.Kind == api.ClusterRole.Kind, ref.Kind == api.Role.Kind && namespaced:
	case ref.Kind == api.Role.Kind:
		p.add(api.CodeUnsupported, ".roleRef.kind", "use ClusterRole", "a ClusterRoleBinding cannot reference a Role")
	default:
		p.add(api.CodeUnsupported, ".roleRef.kind", "use Role or ClusterRole", "unsupported roleRef kind %q", ref.Kind)
	}
	p.requireName(".roleRef.name", ref.Name, pathSegment)
	for i, s := range subjects {
		p.validateSubject(api.IndexPath(".subjects", i), s, namespaced)
	}
}

func (p *problems) validateSubject(at string, s rbacv1.Subject, namespaced bool) {
	if s.Name == "" {
		p.required(at+".name", "")
	}
	switch s.Kind {
	case rbacv1.ServiceAccountKind:
		if s.Name != "" {
			p.check(at+".name", s.Name, validation.IsDNS1123Subdomain(s.Name))
		}
		if s.APIGroup != "" {
			p.add(api.CodeUnsupported, at+".apiGroup", "remove it", "a ServiceAccount is in the core group, not %q", s.APIGroup)
		}
		// A RoleBinding without it means its own namespace.
		if s.Namespace == "" && !namespaced {
			p.add(api.CodeRequired, at+".namespace", "", "is required for a ServiceAccount")
		}
	case rbacv1.UserKind, rbacv1.GroupKind:
		if s.APIGroup != rbacv1.GroupName {
			p.add(api.CodeUnsupported, at+".apiGroup", "use "+rbacv1.GroupName, "%q is not the API group of a %s", s.APIGroup, s.Kind)
		}
	default:
		p.add(api.CodeUnsupported, at+".kind", "use User, Group or ServiceAccount", "unsupported subject kind %q", s.Kind)
	}
}

func (p *problems) restrictSubjectCount(_ object.Object, t tree) {
	if n := len(t.list("subjects")); n > maxSubjects {
		p.invalid(".subjects", "has %d entries; the limit is %d", n, maxSubjects)
	}
}
