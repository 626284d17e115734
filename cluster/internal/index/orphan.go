package index

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A workload and the orphans that it may select are indexed under a common value: one
// label that its selector requires, or the namespace if it has only expressions.

func listOrphanValues(o object.Object) []string {
	return append(labelField.Values(o), o.Namespace())
}

func findSelectorValue(workload object.Object) string {
	selector := api.WorkloadSelector(workload)
	if selector == nil || len(selector.MatchLabels) == 0 {
		return workload.Namespace()
	}
	key := slices.Max(slices.Collect(maps.Keys(selector.MatchLabels)))
	return formatLabel(workload.Namespace(), key, selector.MatchLabels[key])
}

var orphanField = newField(func(o object.Object) []string {
	if o.Controller() != nil {
		return nil
	}
	return listOrphanValues(o)
})

// ByOrphansFor selects objects without a controller, among them all that a workload selects.
func ByOrphansFor(workload object.Object) object.Term {
	return object.Term{Field: orphanField, Value: findSelectorValue(workload)}
}

var selectorField = newField(func(o object.Object) []string { return []string{findSelectorValue(o)} })

// BySelectorOf returns terms that together find all workloads that select o, and others.
func BySelectorOf(o object.Object) (terms []object.Term) {
	for _, value := range listOrphanValues(o) {
		terms = append(terms, object.Term{Field: selectorField, Value: value})
	}
	return terms
}
