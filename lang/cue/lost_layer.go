package cue

import (
	"fmt"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds a default that the constraint of an imported package rejects. The default
// of a lower layer then applies.

// checkLayeredDefault reports the default of o that a lower layer rejects, if it has one.
func (all *layers) checkLayeredDefault(o option, steps []vertex) diag.List {
	if !all.isOutranked(o.vertex) {
		return nil
	}

	operands := o.listOperands()
	if len(listConcreteScalars(operands)) > 0 {
		return nil
	}

	for _, rejected := range all.selectHighest(listDefaults(operands)) {
		for _, constraint := range operands {
			pos := position(constraint.Pos())
			if !all.isAbove(rejected.pos.File, pos.File) || constraint.Unify(rejected.value).Validate() == nil {
				continue
			}

			return diag.List{{
				Code:    lang.CodeDropped,
				Cause:   diag.NoEffect,
				Pos:     rejected.pos,
				Message: fmt.Sprintf("%s: an imported package rejects the default %s, so it has no effect", formatOption(steps), abbreviateValue(rejected.value)),
				Notes:   []diag.Note{{Pos: pos, Text: "required here"}},
				Hint:    rejectedDefaultHint,
			}}
		}
	}
	return nil
}

// isOutranked reports whether a scalar has the default of one layer, although a higher layer
// may declare a default for it too. It evaluates nothing.
func (all *layers) isOutranked(field vertex) bool {
	if (len(all.raised) == 0 && !all.hasUnraised) || !field.hasAlternatives() {
		return false
	}

	chosen, _ := field.toValue().Default()
	file := findLiteralPosition(chosen).File
	for source := range field.sources() {
		if mayHaveDefault(source) && all.isAbove(source.Pos().Filename(), file) {
			return true
		}
	}
	return false
}
