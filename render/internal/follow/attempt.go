package follow

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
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
	// LacksPlugin means that it was built without a plugin whose effect is unknown.
	// Plugin is its name, if it has one.
	LacksPlugin bool
	Plugin      string
	// Errors say why it has failed. There are none if it is only not followed.
	Errors diag.List
	// Inputs is a digest of the entry point and of the objects that it refers to. Only a
	// failed attempt has one.
	Inputs string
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
		whole := Attempt{Failed: true, EntryPoint: r.doc, Lineage: t.traceLineage(r.entry), Paths: slices.Concat(r.accounted, r.skipped, r.read),
			Target: render.Target{Unit: t.name, Environment: t.root.target.Environment},
			Errors: r.errors}
		if r.isIncomplete() {
			whole.Inputs = r.digestInputs()
			attempts = append(attempts, whole)
		}

		for _, b := range r.builds {
			a := whole
			a.Failed = b.bundle == nil || len(b.problems) > 0 || len(r.errors) > 0 && r.kind != applicationSet
			a.LacksValues = len(b.lacks) > 0
			if b.plugin != nil {
				a.LacksPlugin = true
				a.Plugin = b.plugin.name
			}
			a.Target.Entry = b.target.Entry
			a.Target.Settings = b.target.Settings
			if !a.Failed {
				a.Rendering = renderings[b]
			} else {
				a.Errors = slices.Concat(r.errors, b.errors)
				a.Inputs = r.digestInputs()
			}
			attempts = append(attempts, a)
		}
	}
	return attempts
}

func (r *resolution) digestInputs() string {
	inputs := slices.Clone(r.doc.Object.JSON())
	for _, ref := range slices.Concat(r.references, r.unrendered) {
		if d, ok := r.lookUp(ref.key); ok {
			inputs = append(inputs, d.Object.JSON()...)
		}
	}
	return lang.Digest(inputs)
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
