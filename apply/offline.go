package apply

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/reach"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// The functions in this file need no cluster. Reviews and exports use them.

// CompareAccess returns the connections that only after allows (opened) and those that
// only before allows (closed). The documents may contain either Dependencies or the
// policies compiled from them.
func CompareAccess(before, after []render.Document) (opened, closed []Access, err error) {
	return reach.CompareDocuments(before, after)
}

// ExportForKubernetes compiles a release's Dependencies with the settings in
// b.Kubernetes, and returns documents that any tool can apply to Kubernetes.
//
// Generated credentials are derived from seed. If there are any, seed must be at least 32 bytes
// long, secret, and the same in every call. The seed also keys the digests by which pods restart
// for new Secret values.
func ExportForKubernetes(b *render.Bundle, release, seed string) (_ *render.Bundle, warnings []string, err error) {
	return desired.ExportForKubernetes(b, release, seed)
}

// Precompiled is a prediction of the documents that a plan for Kubernetes would contain, with the
// problems that would make the plan fail on any cluster. The documents must not be applied: they
// have no credentials, and no rules for Services that are known only to the cluster.
type Precompiled desired.Precompiled

// Precompile compiles a release for Kubernetes with the settings in b.Kubernetes. A nil b yields
// the zero Precompiled.
func Precompile(b *render.Bundle, release string) Precompiled {
	return Precompiled(desired.Precompile(b, release))
}

// CompareAccess lists the connections that open and close when after replaces p.
func (p Precompiled) CompareAccess(after Precompiled) (opened, closed []Access) {
	return reach.ComparePolicies(p.Documents, after.Documents)
}

// KubernetesAccess describes the connections that a compiled release's policies allow.
type KubernetesAccess struct {
	// Policies evaluates the generated and the custom NetworkPolicies together.
	Policies *access.AdditivePolicies
	// declared has the connections of each generated policy.
	declared map[object.Key][]access.Connection
}

// ResolveAccess returns the connections that p's policies allow. These are what
// [Precompiled.CompareAccess] and plans compare.
func (p Precompiled) ResolveAccess() KubernetesAccess {
	s := reach.ResolveDocuments(p.Documents)
	a := KubernetesAccess{Policies: s.Policies, declared: map[object.Key][]access.Connection{}}
	for _, connection := range s.Connections {
		a.declared[connection.Source] = append(a.declared[connection.Source], connection)
	}
	return a
}

// ListDeclared returns the connections that a Dependency is compiled to.
func (a KubernetesAccess) ListDeclared(dependency object.Key) (all []access.Connection) {
	for _, k := range lower.ListEgressPolicyKeys(dependency) {
		all = slices.Concat(all, a.declared[k])
	}
	return all
}
