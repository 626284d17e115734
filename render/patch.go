package render

import (
	"cmp"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/patch"
)

// DeletedObject is an object that a patch removes from a unit.
type DeletedObject struct {
	APIVersion string
	Key        object.Key
	// Patch is the position of the patch.
	Patch diag.Position
}

// addPatched adds a document after applying the unit's patches to it.
func (c *collector) addPatched(v lang.Value, path string, near diag.Position, apiVersion, kind string) {
	if c.patches == nil {
		c.addCached(v, path, near, apiVersion, kind)
		return
	}
	if c.history != nil {
		c.recordHistory(v, path)
		return
	}

	stages, err := c.patches.Apply(v, c.findNamespace)
	c.errs = append(c.errs, diag.From(err)...)
	if len(stages) == 0 {
		c.addCached(v, path, near, apiVersion, kind)
		return
	}

	c.unpatched = append(c.unpatched, Document{Origin: NewOrigin(near, path, v)})
	last := stages[len(stages)-1]
	if last.Value.Kind == lang.Null {
		key := object.Key{Group: splitGroup(apiVersion), Kind: kind, Namespace: c.findNamespace(v), Name: v.Get("metadata", "name").Text}
		c.deleted = append(c.deleted, DeletedObject{APIVersion: apiVersion, Key: key, Patch: last.Pos})
		return
	}

	apiVersion, hasVersion := stringField(last.Value, "apiVersion")
	kind, hasKind := stringField(last.Value, "kind")
	if !hasVersion || !hasKind {
		c.errs = append(c.errs, diag.Diagnostic{
			Code: patch.CodeInapplicable, Pos: last.Pos,
			Message: "the patched object has no apiVersion or no kind", Hint: "to remove the object, use $patch: delete",
		})
		return
	}

	index := len(c.docs)
	c.add(last.Value, path, near, apiVersion, kind)
	if len(c.docs) > index {
		c.docs[index].Origin.value.added = collectAddedItems(stages)
	}
}

// findNamespace returns the namespace that a document will be in, or "" if it is cluster-scoped.
func (c *collector) findNamespace(document lang.Value) string {
	group := splitGroup(document.Get("apiVersion").Text)
	if namespaced, known := scope(group, document.Get("kind").Text); known && !namespaced {
		return ""
	}
	return cmp.Or(document.Get("metadata", "namespace").Text, c.namespace, defaultNamespace)
}

// reportPatches adds the findings about patches that have missed their objects.
func (c *collector) reportPatches() {
	if c.patches == nil {
		return
	}

	problems, warnings := c.patches.Report()
	c.errs = append(c.errs, problems...)
	c.warnings = append(c.warnings, warnings...)
}

// checkSharedPatches decides on the patches of units that have several programs. It removes
// each program's warning of an unmatched patch, and adds an error to problems if all programs
// of the unit have that warning. It returns the number of errors.
func checkSharedPatches(targets []Target, bundles []*Bundle, problems []diag.List) (count int) {
	type patchInUnit struct {
		environment, unit string
		pos               diag.Position
	}
	misses := map[patchInUnit][]diag.Diagnostic{}
	isUnmatched := func(d diag.Diagnostic) bool { return d.Code == patch.CodeUnmatched }

	for i, b := range bundles {
		if b == nil || !slices.ContainsFunc(b.Warnings, isUnmatched) {
			continue
		}

		t := targets[i]
		for _, d := range diag.Deduplicate(slices.Clone(b.Warnings)) {
			if !isUnmatched(d) {
				continue
			}

			key := patchInUnit{t.Environment, t.Of, d.Pos}
			misses[key] = append(misses[key], d)
			if len(misses[key]) == t.Settings.Patches[0].Programs {
				problems[i] = append(problems[i], mergeNotes(misses[key]))
				count++
			}
		}

		bundles[i] = new(*b) // AllOptions.Render may share it
		bundles[i].Warnings = slices.DeleteFunc(slices.Clone(b.Warnings), isUnmatched)
	}
	return count
}

// maxMergedNotes bounds the programs whose similar objects an error lists.
const maxMergedNotes = 5

// mergeNotes returns the first diagnostic, with the notes of all.
func mergeNotes(all []diag.Diagnostic) diag.Diagnostic {
	merged := all[0]
	merged.Notes = nil
	for _, d := range all {
		merged.Notes = append(merged.Notes, d.Notes...)
	}

	merged.Notes = merged.Notes[:min(len(merged.Notes), maxMergedNotes)]
	return merged
}
