package cue

import (
	"cmp"
	"fmt"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file finds a team's defaults that the library rejects. CUE discards such a default
// and continues with the other alternatives.

// checkDefault reports the rejected default of o, if it has one.
func (f *lostFinder) checkDefault(o option, steps []vertex) diag.List {
	if f.hasOnlyValidDefaults(o) {
		return nil
	}

	rejected, pos := findRejectedDefault(o.vertex)
	if !pos.IsValid() {
		return nil
	}

	return diag.List{{
		Code:    lang.CodeDropped,
		Cause:   diag.NoEffect,
		Pos:     pos,
		Message: fmt.Sprintf("%s: %s, so it has no effect", formatOption(steps), describeRejectedDefault(rejected)),
		Hint:    rejectedDefaultHint,
	}}
}

// defaultKey pairs a declaration of the user's with the library's for the same option.
type defaultKey struct{ own, library *ast.Field }

// hasOnlyValidDefaults is the fast path of checkDefault. It evaluates a template's default
// once for all apps, and returns false if the answer may differ between them.
func (f *lostFinder) hasOnlyValidDefaults(o option) bool {
	var library *ast.Field
	for field := range o.declarations() {
		if !isInLibrary(field) || isTop(field.Value) {
			continue
		}
		if library != nil {
			return false
		}
		library = field
	}
	if library == nil {
		return false
	}

	for own := range o.declarations() {
		if !mayHaveDefault(own) {
			continue
		}

		key := defaultKey{own, library}
		if _, ok := f.validDefaults[key]; !ok {
			f.validDefaults[key] = isConstant(own.Value) && declaresValidDefault(o.vertex, own)
		}
		if !f.validDefaults[key] {
			return false
		}
	}
	return true
}

// isConstant reports whether x refers only to predeclared and top-level names.
func isConstant(x ast.Expr) bool {
	constant := true
	ast.Walk(x, nil, func(n ast.Node) {
		if name, ok := n.(*ast.Ident); ok && name.Scope != nil {
			_, isTopLevel := name.Scope.(*ast.File)
			constant = constant && isTopLevel
		}
	})
	return constant
}

// declaresValidDefault is also true for a declaration without a default.
func declaresValidDefault(field vertex, declaration ast.Node) bool {
	for _, conjunct := range field.evaluateConjuncts(func(source ast.Node) bool { return source == declaration }) {
		if preferred, ok := selectDefault(conjunct); ok && !isAcceptedByLibrary(field, preferred) {
			return false
		}
	}
	return true
}

const rejectedDefaultHint = "correct the default; to see why it is rejected, set it as the option's value"

func describeRejectedDefault(rejected cue.Value) string {
	if rejected.Kind()&scalarKinds == 0 {
		return "the library rejects the default"
	}
	return "the library rejects the default " + summarizeValue(rejected)
}

// findRejectedDefault returns the user's default that the library rejects for a field, and
// where it is written. The position is invalid if there is none.
func findRejectedDefault(field vertex) (cue.Value, diag.Position) {
	for source, conjunct := range field.evaluateConjuncts(mayHaveDefault) {
		preferred, ok := selectDefault(conjunct)
		if !ok || !preferred.IsConcrete() || field.includes(newVertex(preferred)) {
			continue
		}

		if !isOverridden(field, preferred) && !isAcceptedByLibrary(field, preferred) {
			return preferred, cmp.Or(findLiteralPosition(preferred), position(source.Pos()))
		}
	}
	return cue.Value{}, diag.Position{}
}

// mayHaveDefault excludes literals and the library's declarations without evaluating them.
func mayHaveDefault(source ast.Node) bool {
	if field, ok := source.(*ast.Field); ok {
		source = field.Value
	}

	switch source.(type) {
	case *ast.BasicLit, *ast.Interpolation, *ast.StructLit, *ast.ListLit:
		return false
	}
	return !foreign(source.Pos().Filename())
}

// isOverridden reports whether a scalar default, which may be a placeholder such as ""
// or null, gives way to a value of the user's.
func isOverridden(field vertex, preferred cue.Value) bool {
	if preferred.Kind()&scalarKinds == 0 {
		return false
	}

	for conjunct := range field.userConjuncts() {
		if conjunct.IsConcrete() {
			return true
		}
	}
	return false
}

func isAcceptedByLibrary(field vertex, value cue.Value) bool {
	for _, constraint := range field.evaluateConjuncts(isInLibrary) {
		if constraint.Validate() == nil && constraint.Unify(value).Validate() != nil {
			return false
		}
	}
	return true
}

// includes reports whether v has all the data of part.
func (v vertex) includes(part vertex) bool {
	want, _ := part.toValue().Default()
	if want.Kind()&scalarKinds != 0 {
		got, _ := v.toValue().Default()
		return got.Equals(want)
	}
	if v.resolve().kind()&want.IncompleteKind() == 0 {
		return false
	}

	for child := range part.children() {
		if !child.isData() {
			continue
		}
		if own, ok := v.findChild(child.name()); !ok || !own.includes(child) {
			return false
		}
	}
	return true
}
