package admission

import (
	"regexp"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// findStoredProblems returns the problems of an object that may have been
// stored under less strict rules.
func findStoredProblems(k api.Kind, stored object.Object) []Problem {
	p := &problems{unlimited: true}
	p.validateObject(k, stored, stored.Tree())
	return p.list
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// dropExisting removes one problem from list for each existing one. It ignores
// list indexes, which shift when an element such as a finalizer is removed.
func dropExisting(list, existing []Problem) []Problem {
	key := func(p Problem) string { return listIndex.ReplaceAllString(p.Code+p.Path+" "+p.Message, "[]") }
	remaining := map[string]int{}
	for _, p := range existing {
		remaining[key(p)]++
	}
	return slices.DeleteFunc(list, func(p Problem) bool {
		remaining[key(p)]--
		return remaining[key(p)] >= 0
	})
}

// DropInherited removes the problems that an object created by a controller has
// in common with its stored owner. A workload that an older server accepted can
// then still replace its pods.
func DropInherited(list []Problem, owner object.Object) []Problem {
	k, ok := api.Lookup(owner.Group(), owner.Kind())
	if !ok {
		return list
	}
	existing := findStoredProblems(k, owner)
	return slices.DeleteFunc(list, func(p Problem) bool {
		return slices.ContainsFunc(existing, func(e Problem) bool { return e.Code == p.Code && e.Message == p.Message })
	})
}
