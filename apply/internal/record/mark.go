package record

import (
	"slices"
	"strings"
	"sync"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/rbac"
)

// editableKinds are those that the default role "edit" can write, as keys without a name.
var editableKinds = sync.OnceValue(func() map[object.Key]bool {
	roles := rbac.DefaultRoles()
	edit := roles[slices.IndexFunc(roles, func(r *rbacv1.ClusterRole) bool { return r.Name == "edit" })]
	kinds := map[object.Key]bool{}
	for _, k := range api.Kinds {
		write := []rbacv1.PolicyRule{{Verbs: []string{"create", "patch", "delete"}, APIGroups: []string{k.Group}, Resources: []string{k.Resource}}}
		kinds[k.Key("", "")] = k.Namespaced && len(rbac.Missing(edit.Rules, write)) == 0
	}
	return kinds
})

// IsEditable reports whether the role "edit" in a namespace can change an object.
// On Kubernetes, a user who can write a release's record is taken to have that role.
func IsEditable(k object.Key, namespace string) bool {
	return k.Namespace == namespace && editableKinds()[object.Key{Group: k.Group, Kind: k.Kind}]
}

// ReadMark returns the parts of an object's api.AnnotationRelease. o may be zero.
func ReadMark(o object.Object) (release string, digests []string) {
	if o.IsZero() {
		return "", nil
	}
	release, rest, _ := strings.Cut(o.Meta().Annotations[api.AnnotationRelease], " ")
	return release, strings.Fields(rest)
}

// IsMarkedBy reports whether an object's mark names a release, as NAMESPACE/NAME.
func IsMarkedBy(o object.Object, release string) bool {
	marked, _ := ReadMark(o)
	return marked == release
}

// PredatesMarks reports whether Writ has applied an object without marking it. An
// object with nothing but a name has no field manager at all, so it may have.
func PredatesMarks(o object.Object) bool {
	if o.IsZero() || !IsMarkedBy(o, "") {
		return false
	}
	entries, err := ownership.ReadEntries(o)
	return err == nil && (len(entries) == 0 || slices.ContainsFunc(entries, func(e ownership.Entry) bool { return e.Manager == api.ManagerApply }))
}
