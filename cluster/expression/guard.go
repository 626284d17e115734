package expression

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// findOperandKinds returns the kinds of objects for which operand i of a call affects
// its result, or nil if that may be any kind.
func findOperandKinds(function string, args []ast.Expr, i int, scope bindings) []string {
	switch {
	case function == operators.LogicalAnd, function == operators.LogicalOr:
		return inferKinds(args[1-i], function == operators.LogicalAnd, scope)
	case function == operators.Conditional && i > 0:
		return inferKinds(args[0], i == 1, scope)
	}
	return nil
}

// inferKinds returns the kinds of objects for which a condition can have a result, or
// nil if that may be any kind.
func inferKinds(condition ast.Expr, result bool, scope bindings) []string {
	args := condition.AsCall().Args()
	switch function := condition.AsCall().FunctionName(); function {
	case operators.LogicalNot:
		return inferKinds(args[0], !result, scope)
	case operators.Equals, operators.In, operators.NotEquals:
		if result == (function == operators.NotEquals) {
			return nil
		}
		if isKindField(args[0], scope) {
			return readStrings(args[1])
		}
		if function != operators.In && isKindField(args[1], scope) {
			return readStrings(args[0])
		}
	case operators.LogicalAnd, operators.LogicalOr:
		left, right := inferKinds(args[0], result, scope), inferKinds(args[1], result, scope)
		if bothHold := result == (function == operators.LogicalAnd); bothHold || left != nil && right != nil {
			return slices.Concat(left, right)
		}
	}
	return nil
}

// isKindField reports whether e is the field kind of the variable itself.
func isKindField(e ast.Expr, scope bindings) bool {
	if e.Kind() != ast.SelectKind || e.AsSelect().FieldName() != "kind" {
		return false
	}
	paths := scope[e.AsSelect().Operand().AsIdent()]
	return len(paths) == 1 && len(paths[0]) == 0
}

// readStrings returns a string literal, or the items of a list that has only those.
func readStrings(e ast.Expr) (texts []string) {
	if text, ok := readString(e); ok {
		return []string{text}
	}
	for _, item := range e.AsList().Elements() {
		text, ok := readString(item)
		if !ok {
			return nil
		}
		texts = append(texts, text)
	}
	return texts
}
