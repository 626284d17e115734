package api

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

const (
	// LoginUserPrefix and the name of a [Login] make its user name. The prefix keeps
	// people apart from system users and from the holders of certificates.
	LoginUserPrefix = "login:"
	// PathRotateAdmin is where a POST revokes all administrator's kubeconfigs, which
	// the servers then replace.
	PathRotateAdmin = "/writ/v1/rotate-admin"
)

// Login gives one person a credential and a role until it expires. It is
// cluster-scoped, has the person's name, and is written by 'writ login create'. The
// person's user name is login:NAME. Deleting a Login revokes it.
type Login struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec holds the rights and identifies the credential. Any change of it requires a
	// new tokenHash.
	Spec LoginSpec `json:"spec"`
}

// LoginSpec defines what a person may do, where, and until when.
type LoginSpec struct {
	// Role is the name of a ClusterRole, such as view, edit or admin. Required.
	Role string `json:"role"`
	// Namespaces are where the role applies. They are required unless allNamespaces is
	// true.
	// They match by name, also after a namespace is deleted and created again.
	Namespaces []string `json:"namespaces,omitempty"`
	// AllNamespaces applies the role to every namespace and to cluster-scoped objects.
	AllNamespaces bool `json:"allNamespaces,omitempty"`
	// Expires is when the credential and the rights end. Required.
	Expires metav1.Time `json:"expires"`
	// TokenHash is the SHA-256 digest of the credential's secret, in hexadecimal.
	// Required.
	TokenHash string `json:"tokenHash"`
	// KeepBindings accepts the RoleBindings and ClusterRoleBindings that already name
	// the user. Without it, such a binding prevents the creation of the Login.
	KeepBindings bool `json:"keepBindings,omitempty"`
}

// Username returns the name by which roles, history and the audit log know the person.
func (l *Login) Username() string { return LoginUserPrefix + l.Name }

// IsValid reports whether the Login has neither expired nor been deleted.
func (l *Login) IsValid(now time.Time) bool {
	return l.DeletionTimestamp == nil && now.Before(l.Spec.Expires.Time)
}

// DescribeStatus returns "valid", "expired", or "revoked" while a finalizer delays the
// Login's deletion.
func (l *Login) DescribeStatus(now time.Time) string {
	switch {
	case l.IsValid(now):
		return "valid"
	case l.DeletionTimestamp != nil:
		return "revoked"
	}
	return "expired"
}

// DescribeNamespaces returns the namespaces for a table: a list with commas, or "*".
func (s LoginSpec) DescribeNamespaces() string {
	if s.AllNamespaces {
		return "*"
	}
	return strings.Join(s.Namespaces, ",")
}

// ListValidLogins returns the Logins among objects that are valid at a time, sorted by
// name. It ignores other kinds, and Logins that a server could not decode either. The
// results are shared, like those of [Decode].
func ListValidLogins(objects []object.Object, now time.Time) []*Login {
	var valid []*Login
	for _, o := range objects {
		if !LoginKind.Is(o) {
			continue
		}
		if login, err := Decode[Login](o); err == nil && login.IsValid(now) {
			valid = append(valid, login)
		}
	}

	slices.SortFunc(valid, func(a, b *Login) int { return strings.Compare(a.Name, b.Name) })
	return valid
}

// DeepCopyObject implements runtime.Object.
func (l *Login) DeepCopyObject() runtime.Object {
	out := *l
	l.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Spec.Namespaces = slices.Clone(l.Spec.Namespaces)
	return &out
}
