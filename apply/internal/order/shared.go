package order

import (
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// handOverDeclarations keeps the shorthands of a shared instance equal, as Writ's server requires.
// A pruned shorthand that old pods still need stops declaring the instance when its settings change.
func (g *graph) handOverDeclarations() {
	for _, old := range g.nodes {
		if !old.isDeleted() || !old.IsDeferred {
			continue
		}

		live := access.ReadDeclaration(old.Live)
		if live == nil || live.Shorthand == nil {
			continue
		}

		for _, n := range g.nodes {
			next := access.ReadDeclaration(n.Desired)
			if next != nil && next.Shorthand != nil && next.Key() == live.Key() && !declaresSame(live.Shorthand, next.Shorthand) {
				old.stopsDeclaring = true
				old.goWith(n)
			}
		}
	}
}

// declaresSame reports whether two Dependencies say the same about their instance.
func declaresSame(a, b *api.Dependency) bool {
	return reflect.DeepEqual(a.Spec.Target, b.Spec.Target) && a.Spec.DeletionPolicy == b.Spec.DeletionPolicy
}

// RemoveDeclaration turns the document of a shorthand into a use of the same instance.
func RemoveDeclaration(doc map[string]any, d *access.Declaration) error {
	unstructured.RemoveNestedField(doc, "spec", "deletionPolicy")
	return unstructured.SetNestedStringMap(doc, map[string]string{"class": d.Spec.Class, "use": d.Name}, "spec", "target")
}
