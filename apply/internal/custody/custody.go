// Package custody compares two versions of a release, and says what becomes of the data behind
// its Dependencies on classes. Plans, sync and reviews share these rules.
//
// A store is a place with data: a provisioned instance, an operator's instance or an existing
// service. Its data is left behind if a consumer moves to another store, or if the release
// removes the instance and retains its claims. The package reads no cluster, and understands
// both declarations and the objects that they are compiled to for Kubernetes.
package custody

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
)

// Departure says that the application stops seeing the data of a store.
type Departure struct {
	Store *Store
	// IsRenamed says that the store is removed, and that its first successor uses a new
	// instance of the same class and namespace.
	IsRenamed bool
	// Successors are the uses of other stores that take the place of its uses. There are none
	// if the store is only removed.
	Successors []Use
}

// Compare returns the departures between two versions, in the order of their stores' IDs.
func Compare(before, after []object.Object) (departures []Departure) {
	old := readVersion(before)
	if len(old.stores) == 0 {
		return nil
	}

	next := readVersion(after)
	m := matchUses(old, next)
	for _, id := range slices.Sorted(maps.Keys(old.stores)) {
		store := old.stores[id]
		isRemoved := next.stores[id] == nil
		d := Departure{Store: store, Successors: m.listSuccessors(store)}
		if isRemoved && len(d.Successors) > 0 {
			successor := d.Successors[0].Store
			d.IsRenamed = old.stores[successor.id] == nil && isAlike(store.Instance, successor.Instance)
		}

		isAbandoned := isRemoved && store.isDeclared && !store.deletesData
		if store.mayHaveData && (len(d.Successors) > 0 || isAbandoned) {
			departures = append(departures, d)
		}
	}
	return departures
}

func isAlike(a, b *access.Declaration) bool {
	return a != nil && b != nil && a.Namespace == b.Namespace && a.Spec.Class == b.Spec.Class
}
