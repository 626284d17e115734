package follow

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// Attempt is one build of an entry point, or stands for those that it could not start.
type Attempt struct {
	// Rendering has no Entry in the second case.
	why.Rendering
	Failed     bool
	EntryPoint render.Document
	// LacksValues means that some inputs are not in the repository.
	LacksValues bool
	// Lineage is the root's name, followed by the entry points that lead here.
	Lineage []string
	// Paths are the files and directories that a failed entry point names.
	Paths []string
}

// listAttempts takes the result of nameBuilds.
func (t *tree) listAttempts(named []why.Rendering) (attempts []Attempt) {
	renderings := map[*build]why.Rendering{}
	for i, b := range t.builds {
		renderings[b] = named[i]
	}

	for _, r := range t.resolved {
		whole := Attempt{Failed: true, EntryPoint: r.doc, Lineage: t.traceLineage(r.entry), Paths: slices.Concat(r.accounted, r.skipped, r.read)}
		whole.Target = render.Target{Unit: t.name, Environment: t.root.target.Environment}
		if r.isIncomplete() {
			attempts = append(attempts, whole)
		}

		for _, b := range r.builds {
			a := whole
			a.Failed = b.bundle == nil || len(b.problems) > 0 || len(r.errors) > 0 && r.kind != applicationSet
			a.LacksValues = len(b.lacks) > 0
			a.Target.Entry = b.target.Entry
			a.Target.Settings = b.target.Settings
			if !a.Failed {
				a.Rendering = renderings[b]
			}
			attempts = append(attempts, a)
		}
	}
	return attempts
}

// isIncomplete reports whether the entry point deploys more than its builds.
func (r *resolution) isIncomplete() bool {
	switch {
	case r.kind == applicationSet:
		return r.isPartial
	case len(r.skipped) > 0:
		return true
	case len(r.builds) == 0:
		return len(r.errors)+len(r.warnings) > 0
	}
	return r.kind == application && r.hasSkipped // one of its sources
}

func (t *tree) traceLineage(e *entry) []string {
	if e == nil {
		return []string{t.root.target.Unit}
	}
	return append(t.traceLineage(e.parent), e.String())
}

// ListEntryFiles returns the files in which the entry point's fields are written.
func (a Attempt) ListEntryFiles() []string {
	files := map[string]bool{a.EntryPoint.Origin.Pos.File: true}
	for _, v := range a.EntryPoint.Origin.Value().All() {
		files[v.Pos.File] = true
	}

	delete(files, "")
	return slices.Sorted(maps.Keys(files))
}
