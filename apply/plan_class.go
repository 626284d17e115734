package apply

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// moveClassesFirst puts the changes and deletions of classes before the first
// claim or Ingress. Those get the default class when they are created, and a
// claim can grow only if its class already allows it.
func moveClassesFirst(items []*item) {
	first := slices.IndexFunc(items, func(it *item) bool {
		return it.kind.GVK() == api.PersistentVolumeClaim.GVK() || it.kind.GVK() == api.Ingress.GVK()
	})
	if first < 0 {
		return
	}
	rank := func(it *item) int {
		if it.kind.GVK() == api.StorageClass.GVK() || it.kind.GVK() == api.IngressClass.GVK() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(items[first:], func(a, b *item) int { return rank(a) - rank(b) })
}
