package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
	"cuelang.org/go/cue/token"
)

// This file finds the defaults in a package, and decides which can override other defaults.

// markedDisjunction is a disjunction that has a default.
type markedDisjunction struct {
	node *ast.BinaryExpr
	// label is the name of the innermost field around node, or "" if it is computed.
	label string
}

func listMarkedDisjunctions(root ast.Node, label string) (found []markedDisjunction) {
	ast.Walk(root, func(n ast.Node) bool {
		if field, ok := n.(*ast.Field); ok {
			name, _, _ := ast.LabelName(field.Label)
			found = append(found, listMarkedDisjunctions(field.Value, name)...)
			return false
		}
		if !isDisjunction(n) {
			return true
		}

		disjunction := n.(*ast.BinaryExpr)
		if len(preferred(disjunction)) > 0 {
			found = append(found, markedDisjunction{disjunction, label})
		}
		for _, alternative := range alternatives(disjunction) {
			found = append(found, listMarkedDisjunctions(alternative, label)...)
		}
		return false
	}, nil)
	return found
}

// canOverride reports whether the default of d either equals or conflicts with the defaults
// of lower layers. CUE merges two structs that agree, and takes the common one of several
// defaults. A priority would make these results ambiguous.
func (own *layer) canOverride(d markedDisjunction) bool {
	defaults := preferred(d.node)
	if len(defaults) != 1 {
		return false
	}
	if !d.mayMerge() {
		return true
	}

	hasConflict := false
	for lower := range own.below {
		for _, other := range lower.defaults[d.label] {
			if !areExclusive(defaults[0], other) {
				return false
			}
			hasConflict = true
		}
	}
	return hasConflict
}

// mayMerge reports whether the syntax suggests that the only default of d is or holds a struct.
func (d markedDisjunction) mayMerge() bool {
	value := resolveName(preferred(d.node)[0])
	switch value.(type) {
	case *ast.Ident, *ast.SelectorExpr, *ast.IndexExpr, *ast.CallExpr:
		// The other alternatives are evidence of what the default computes.
		if !isWritten(value) && slices.ContainsFunc(alternatives(d.node), isStructLiteral) {
			return true
		}
	}
	return isOpenEnded(value)
}

func isStructLiteral(x ast.Expr) bool {
	_, ok := unparen(x).(*ast.StructLit)
	return ok
}

// isOpenEnded reports whether x is or holds a struct, an imported definition or an open list.
func isOpenEnded(x ast.Expr) bool {
	switch x := unparen(x).(type) {
	case *ast.StructLit, *ast.Ellipsis:
		return true
	case *ast.ListLit:
		return slices.ContainsFunc(x.Elts, isOpenEnded)
	case *ast.BinaryExpr:
		return x.Op == token.AND && (isOpenEnded(x.X) || isOpenEnded(x.Y))
	case *ast.SelectorExpr:
		name, _, _ := ast.LabelName(x.Sel)
		return strings.HasPrefix(name, "#")
	}
	return false
}

// resolveName returns the expression of the field that x names, or x.
func resolveName(x ast.Expr) ast.Expr {
	x = unparen(x)
	if name, ok := x.(*ast.Ident); ok {
		if target, ok := name.Node.(ast.Expr); ok {
			return unparen(target)
		}
	}
	return x
}

// areExclusive reports whether the literals in two expressions show that they conflict.
func areExclusive(a, b ast.Expr) bool {
	a = unparen(a)
	b = unparen(b)
	if isWritten(a) && isWritten(b) {
		return readScalar(a) != readScalar(b)
	}

	switch a := a.(type) {
	case *ast.StructLit:
		if b, ok := b.(*ast.StructLit); ok {
			return haveExclusiveFields(a, b)
		}
		return isWritten(b)
	case *ast.ListLit:
		if b, ok := b.(*ast.ListLit); ok {
			return haveExclusiveItems(a, b)
		}
		return isWritten(b)
	}
	return isWritten(a) && isStructLiteral(b)
}

func readScalar(x ast.Expr) string {
	text := sourceText(x)
	if unquoted, err := literal.Unquote(text); err == nil {
		return `"` + unquoted
	}
	return text
}

func haveExclusiveFields(a, b *ast.StructLit) bool {
	others := indexRegularFields(b)
	for name, value := range indexRegularFields(a) {
		if other, ok := others[name]; ok && areExclusive(value, other) {
			return true
		}
	}
	return false
}

func indexRegularFields(s *ast.StructLit) map[string]ast.Expr {
	values := map[string]ast.Expr{}
	for _, declaration := range s.Elts {
		field, ok := declaration.(*ast.Field)
		if !ok || field.Constraint != token.ILLEGAL {
			continue
		}
		if name, _, err := ast.LabelName(field.Label); err == nil {
			values[name] = field.Value
		}
	}
	return values
}

func haveExclusiveItems(a, b *ast.ListLit) bool {
	for i := range max(len(a.Elts), len(b.Elts)) {
		if hasVariableLength(a, i) || hasVariableLength(b, i) {
			return false
		}
		if i >= len(a.Elts) || i >= len(b.Elts) || areExclusive(a.Elts[i], b.Elts[i]) {
			return true
		}
	}
	return false
}

// hasVariableLength reports whether item i of a list stands for any number of items.
func hasVariableLength(list *ast.ListLit, i int) bool {
	if i >= len(list.Elts) {
		return false
	}

	switch list.Elts[i].(type) {
	case *ast.Ellipsis, *ast.Comprehension:
		return true
	}
	return false
}
