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
	if failure := o.findError(); failure != nil {
		if _, name, ok := strings.Cut(failure.Error(), undefinedField); ok {
			d.Notes = []diag.Note{{Pos: position(failure.Position()), Text: undefinedField + name}}
			d.Cause = diag.NoEffect
		}
	}
	return diag.List{d}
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
