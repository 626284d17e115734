package cue

import (
	"cmp"
	"fmt"
	"slices"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds a default that never applies, because an imported package fixes the value.

// checkFixedValue reports the default of o that a concrete value of a lower layer overrides.
func (all *layers) checkFixedValue(o option, steps []vertex) diag.List {
	if !all.mayBeFixedBelow(o.vertex) {
		return nil
	}

	// A value belongs to the package that declares the field, wherever its literal is.
	var values, defaults []placedValue
	for source, conjunct := range o.evaluateConjuncts(func(source ast.Node) bool { return !isInLibrary(source) }) {
		pos := position(source.Pos())
		chosen, hasDefault := selectDefault(conjunct)

		switch {
		case chosen.Kind()&(scalarKinds|cue.ListKind) == 0 || valid(chosen) != nil:
		case !hasDefault && all.isConditional(source):
			return nil
		case !hasDefault:
			values = append(values, placedValue{value: chosen, pos: pos})
		case mayHaveDefault(source):
			defaults = append(defaults, placedValue{value: chosen, pos: cmp.Or(findLiteralPosition(chosen), pos)})
		}
	}
	if len(values) == 0 {
		return nil
	}

	fixed := values[0]
	for _, lost := range all.selectHighest(defaults) {
		isDeliberate := func(v placedValue) bool { return !all.isAbove(lost.pos.File, v.pos.File) }
		if slices.ContainsFunc(values, isDeliberate) || agree(lost.value, fixed.value) {
			continue
		}

		return diag.List{{
			Code:    lang.CodeDropped,
			Pos:     lost.pos,
			Message: fmt.Sprintf("%s: an imported package fixes the value, so the default %s has no effect", formatOption(steps), abbreviateValue(lost.value)),
			Notes:   []diag.Note{{Pos: fixed.pos, Text: abbreviateValue(fixed.value) + " is set here"}},
			Hint:    "remove the default, or have the imported package mark its value as a default",
		}}
	}
	return nil
}

// mayBeFixedBelow reports whether one layer may declare a default for a field, and a lower
// layer a concrete value. It evaluates nothing.
func (all *layers) mayBeFixedBelow(field vertex) bool {
	for lower := range field.declarations() {
		if isInLibrary(lower) || !mayBeConcrete(lower.Value) {
			continue
		}

		for upper := range field.sources() {
			if mayHaveDefault(upper) && all.isAbove(upper.Pos().Filename(), lower.Pos().Filename()) {
				return true
			}
		}
	}
	return false
}

// mayBeConcrete excludes structs, disjunctions and the common types.
func mayBeConcrete(x ast.Expr) bool {
	switch x := unparen(x).(type) {
	case *ast.StructLit:
		return false
	case *ast.Ident:
		return !slices.Contains([]string{"_", "bool", "int", "number", "string"}, x.Name)
	}
	return !isDisjunction(unparen(x))
}

// isConditional reports whether a declaration is in a comprehension or in an alternative. It
// then fixes the value for only some uses of its package.
func (all *layers) isConditional(source ast.Node) (isInside bool) {
	own := all.byFile[source.Pos().Filename()]
	if own == nil {
		return false
	}

	for _, f := range own.files {
		if f.Filename != source.Pos().Filename() {
			continue
		}

		ast.Walk(f, func(n ast.Node) bool {
			_, isComprehension := n.(*ast.Comprehension)
			if !isComprehension && !isDisjunction(n) {
				return true
			}

			ast.Walk(n, nil, func(inner ast.Node) { isInside = isInside || inner == source })
			return false
		}, nil)
	}
	return isInside
}
