package cue

import (
	"strings"

	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds the options of a hidden app that have no concrete value. CUE does not
// require one there, and the library cannot tell such an option from an absent one.

// checkResolved reports o if the library omits it because it is not concrete.
func checkResolved(o option, steps []vertex) diag.List {
	if !o.isUnresolved() || !mayBeOmitted(steps) || isCopied(o) {
		return nil
	}

	d := diag.Diagnostic{
		Code:    lang.CodeDropped,
		Pos:     o.findUserPosition(),
		Message: formatOption(steps) + " has no concrete value, and reaches no document",
		Hint:    "give the option a value, or remove it",
	}
	if failure := unwrapNode(o.node).DerefValue().Bottom(); failure != nil && failure.Err != nil {
		if _, name, ok := strings.Cut(failure.Err.Error(), undefinedField); ok {
			d.Notes = []diag.Note{{Pos: position(failure.Err.Position()), Text: undefinedField + name}}
		}
	}
	return diag.List{d}
}

// isUnresolved reports whether v itself, and not only a field of it, is incomplete.
func (v vertex) isUnresolved() bool {
	node := unwrapNode(v.node).DerefValue()
	if node.BaseValue == nil {
		return false
	}
	if failure := node.Bottom(); failure != nil {
		return !failure.ChildError
	}
	return !node.Default().IsConcrete()
}

// mayBeOmitted reports whether the library renders without the option at a path.
func mayBeOmitted(steps []vertex) bool {
	for _, step := range steps {
		for field := range step.declarations() {
			if isInLibrary(field) && (field.Constraint == token.OPTION || step.name() == "env") {
				return true
			}
		}
	}
	return false
}
