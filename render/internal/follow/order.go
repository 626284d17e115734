package follow

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/typo"
)

// findRecursion reports an entry point that is built by what it builds, and one past
// the limits. Building only itself is no mistake: flux bootstrap sets that up.
func (t *tree) findRecursion(e *entry) (diag.Diagnostic, bool) {
	if e.parent == nil || e.parent.key() == e.key() {
		return diag.Diagnostic{}, false
	}
	chain := []*entry{e}
	for above := e.parent; above != nil; above = above.parent {
		chain = append(chain, above)
		// With a name prefix, the same document gets a new name in each round.
		isRenamed := above.doc.Origin.Pos == e.doc.Origin.Pos && e.doc.Origin.Pos.Line > 0 && above.spec.Get("path").Text == e.spec.Get("path").Text
		if e.kind == kustomization && above.kind == kustomization && (above.key() == e.key() || isRenamed) {
			slices.Reverse(chain)
			return describeCycle(chain, "builds", "remove one of them from the other's path"), true
		}
	}
	if t.seen[e.key()] == nil && (len(chain) > maxDepth || len(t.entries) >= maxEntries) {
		message := fmt.Sprintf("has more than %d levels or %d entry points below it", maxDepth, maxEntries)
		return chain[len(chain)-1].describe(Code, diag.Position{}, message, "look for an object that builds a renamed copy of itself"), true
	}
	return diag.Diagnostic{}, false
}

// describeCycle takes a cycle whose first and last members are the same.
func describeCycle(cycle []*entry, verb, hint string) diag.Diagnostic {
	names := make([]string, len(cycle))
	for i, e := range cycle {
		names[i] = e.doc.Object.Name()
	}
	d := cycle[0].describe(Code, diag.Position{}, "is in a cycle: "+strings.Join(names, " "+verb+" "), hint)
	for _, e := range cycle[1 : len(cycle)-1] {
		d.Notes = append(d.Notes, diag.Note{Pos: e.doc.Origin.Pos, Text: e.String()})
	}
	return d
}

// checkOrder reports the cycles and the misspelt names under dependsOn, for which Flux
// waits forever. Another missing name is a warning: the object may come from elsewhere.
func (t *tree) checkOrder() (problems, warnings diag.List) {
	done := map[*entry]bool{}
	var visit func(chain []*entry)
	visit = func(chain []*entry) {
		e := chain[len(chain)-1]
		if at := slices.Index(chain, e); at < len(chain)-1 {
			problems = append(problems, describeCycle(chain[at:], "depends on", "remove one of them from dependsOn"))
			return
		}
		if done[e] {
			return
		}
		for _, ref := range e.spec.Get("dependsOn").Items {
			want := e.key()
			want.key.Namespace, want.key.Name = cmp.Or(ref.Get("namespace").Text, want.key.Namespace), ref.Get("name").Text
			if other := t.seen[want]; other != nil {
				visit(append(slices.Clip(chain), other))
			} else if near := t.findMisspelt(e, want); near != "" {
				problems = append(problems, e.describe(Code, ref.Pos, fmt.Sprintf("depends on %s, which does not exist", want.key), fmt.Sprintf("did you mean %q?", near)))
			} else if t.namesPaths() && !t.hasEntryAnywhere(want.key) {
				warnings = append(warnings, e.describe(lang.CodeNotFollowed, ref.Pos, fmt.Sprintf("depends on %s, which is not in the repository", want.key), "Flux waits until it exists"))
			}
		}
		done[e] = true
	}
	for _, e := range t.entries {
		if e.kind == kustomization || e.kind == helmRelease {
			visit([]*entry{e})
		}
	}
	return problems, warnings
}

// hasEntryAnywhere reports whether any tree has an object, or flux bootstrap creates it.
func (f *follower) hasEntryAnywhere(key object.Key) bool {
	return key.Name == bootstrapName || slices.ContainsFunc(f.units, func(u *unit) bool { return u.isFollowed && !u.tree.objects[key].Object.IsZero() })
}

func (t *tree) findMisspelt(from *entry, want entryKey) string {
	for _, e := range t.entries {
		if key := e.doc.Object.Key(); e != from && e.kind == from.kind && key.Namespace == want.key.Namespace && typo.Resembles(want.key.Name, key.Name) {
			return key.Name
		}
	}
	return ""
}
