// Package custody compares two versions of a release, and says what becomes of the data behind
// its Dependencies on classes and on its claims. Plans, sync and reviews share these rules.
//
// A store is a place with data: a provisioned instance, an operator's instance or an existing
// service. Its data is left behind if a consumer moves to another store. The package reads no
// cluster, and understands both declarations and the objects that they are compiled to for Kubernetes.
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
	// Successors are the uses of other stores that take the place of its uses.
	Successors []Use
}

// Compare returns the departures between two versions, in the order of their stores' IDs.
// early are the objects of before that an unfinished apply has added.
func Compare(before, after, early []object.Object) (departures []Departure) {
	old := readVersion(before)
	if len(old.stores) == 0 {
		return nil
	}

	next := readVersion(after)
	m := matchUses(old, next, readVersion(early))
	for _, id := range slices.Sorted(maps.Keys(old.stores)) {
		store := old.stores[id]
		successors := m.listSuccessors(store)
		if !store.mayHaveData || len(successors) == 0 {
			continue
		}

		first := successors[0].Store
		isRenamed := next.stores[id] == nil && old.stores[first.id] == nil && isAlike(store.Instance, first.Instance)
		departures = append(departures, Departure{Store: store, IsRenamed: isRenamed, Successors: successors})
	}
	return departures
}

func isAlike(a, b *access.Declaration) bool {
	return a != nil && b != nil && a.Namespace == b.Namespace && a.Spec.Class == b.Spec.Class
}
