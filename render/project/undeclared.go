package project

import (
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/internal/follow"
)

// markUndeclared sets IsUndeclared for the discovered units, and for what they build.
func (l *loader) markUndeclared(r *Result) {
	if len(l.declared) == 0 || slices.ContainsFunc(r.builds, isFailedGenerator) {
		return
	}

	mayNamePaths := func(name string) bool { return follow.MayNamePaths(l.root.FS(), name) }
	undeclared := map[Part]bool{}
	for i := range r.builds { // a unit precedes what it builds
		b := &r.builds[i]
		root := Part{b.Target.Environment, b.Lineage[0]}
		if b.EntryPoint.IsZero() && !l.discovery.declared[root.Unit] {
			mayBeRoot := slices.Contains(r.followed.deployed, root.Unit) || slices.ContainsFunc(b.listReads(), mayNamePaths)
			undeclared[root] = !mayBeRoot
		}
		b.IsUndeclared = undeclared[root]
	}
}

// isFailedGenerator reports whether b stands for entry points that may deploy any directory.
func isFailedGenerator(b Build) bool {
	return b.Failed && isGenerator(b.EntryPoint)
}

func isGenerator(o object.Object) bool {
	return !o.IsZero() && (o.Kind() == "ApplicationSet" || o.Kind() == "ResourceSet")
}
