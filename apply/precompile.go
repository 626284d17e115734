package apply

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Precompiled predicts, without a cluster, what a plan for Kubernetes compiles. Its
// documents are for analysis and must not be applied: they have no credentials, and
// no rule for a Service that only the cluster knows.
type Precompiled struct {
	// Documents lack whatever Errors are about.
	Documents []render.Document
	// Errors would make the plan fail on any cluster.
	Errors diag.List
}

// Precompile compiles a release as b.Kubernetes says. b may be nil.
func Precompile(b *render.Bundle, release string) (p Precompiled) {
	if b == nil {
		return p
	}
	p.Documents, p.Errors = lower.Predict(b.Documents, addSettings(lower.Options{Release: release}, b))
	for _, d := range b.Documents {
		if k := d.Object.Key(); record.IsReserved(k) {
			p.Errors = append(p.Errors, diag.Diagnostic{Code: codeRecord, Pos: d.Origin.Pos, Object: k.String(), Message: reservedMessage, Hint: reservedHint})
		}
	}
	return p
}

// CompareAccess lists the connections that open and close when after replaces p.
func (p Precompiled) CompareAccess(after Precompiled) (opened, closed []Access) {
	return newAccessComparison(p.Documents, after.Documents).compareCompiled()
}

// KubernetesAccess is what the policies of a compiled release allow.
type KubernetesAccess struct {
	// Policies evaluates the generated and the custom NetworkPolicies together.
	Policies *access.AdditivePolicies
	// declared has the connections of each generated policy.
	declared map[object.Key][]access.Connection
}

// ResolveAccess returns the connections that CompareAccess and plans compare.
func (p Precompiled) ResolveAccess() KubernetesAccess {
	c := newAccessComparison(nil, p.Documents)
	s, policies := c.resolveCompiled(c.after)
	a := KubernetesAccess{Policies: policies, declared: map[object.Key][]access.Connection{}}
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
