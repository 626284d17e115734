// Package risk finds the changes to an object that a reviewer must see first:
// new RBAC rights, opened network access and changed immutable fields. It needs
// no cluster. A zero object means that the object does not exist on that side.
package risk

import (
	"slices"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// compareAs defaults and decodes both versions and passes them to describe. A
// missing version is the zero value of T.
func compareAs[T any](old, new object.Object, describe func(old, new *T) []string) []string {
	versions := make([]T, 2)
	for i, o := range []object.Object{old, new} {
		if o.IsZero() {
			continue
		}
		var err error
		if kind, ok := api.Lookup(o.Group(), o.Kind()); ok {
			o, err = admission.Default(kind, o)
		}
		if err == nil {
			err = object.Decode(o.JSON(), &versions[i])
		}
		if err != nil {
			return []string{"cannot be analyzed: " + err.Error()}
		}
	}
	return describe(&versions[0], &versions[1])
}

// findAdded returns the elements that only new has.
func findAdded(old, new []string) []string {
	var added []string
	for _, s := range new {
		if !slices.Contains(old, s) && !slices.Contains(added, s) {
			added = append(added, s)
		}
	}
	return added
}
