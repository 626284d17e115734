package cue

import (
	"cmp"
	"slices"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang/diag"
)

// This file finds the values and defaults that a field was unified from, and their lines.

// listOperands returns what v was unified from, each evaluated on its own. It looks through
// & and through references, breadth first like CUE.
func (v vertex) listOperands() []cue.Value {
	c := operandCollector{fields: []vertex{v}}
	for i := 0; i < len(c.fields); i++ {
		for _, conjunct := range c.fields[i].evaluateConjuncts(func(ast.Node) bool { return true }) {
			c.addExpression(conjunct)
		}
	}
	return c.operands
}

// maxOperandFields bounds the references that listOperands follows.
const maxOperandFields = 64

type operandCollector struct {
	// fields are the first field and the targets of its references.
	fields   []vertex
	operands []cue.Value
}

func (c *operandCollector) addExpression(v cue.Value) {
	v = skipDelay(v)
	if target, ok := findTarget(v); ok && len(c.fields) < maxOperandFields {
		if !slices.ContainsFunc(c.fields, func(field vertex) bool { return field.node == target.node }) {
			c.fields = append(c.fields, target)
		}
		return
	}

	op, operands := v.Expr()
	if op != cue.AndOp {
		c.operands = append(c.operands, v)
		return
	}
	for _, operand := range operands {
		c.addExpression(operand)
	}
}

// findTarget returns the field that v refers to, if v is a reference.
func findTarget(v cue.Value) (vertex, bool) {
	target := dereference(v)
	if findNode(target) == nil || findNode(target) == findNode(v) {
		return vertex{}, false
	}

	for range newVertex(target).sources() {
		return newVertex(target), true
	}
	return vertex{}, false
}

// placedValue is a concrete value and where it is written.
type placedValue struct {
	value cue.Value
	pos   diag.Position
	// operand is the index of the operand that marks a default.
	operand int
}

// listConcreteScalars returns the operands that allow only one scalar.
func listConcreteScalars(operands []cue.Value) (scalars []placedValue) {
	for _, operand := range operands {
		if _, hasDefault := operand.Default(); hasDefault || operand.Kind()&scalarKinds == 0 || !operand.IsConcrete() {
			continue
		}
		if isDisjunction(expression(operand)) { // as in false | error("..."), which has its own message
			continue
		}
		scalars = append(scalars, placedValue{value: operand, pos: cmp.Or(findLiteralPosition(operand), position(operand.Pos()))})
	}
	return scalars
}

// listDefaults returns the concrete defaults that operands mark outside of the library.
func listDefaults(operands []cue.Value) (defaults []placedValue) {
	for index, operand := range operands {
		source, ok := expression(operand).(ast.Expr)
		if !ok || isInLibrary(source) {
			continue
		}

		chosen, ok := selectDefault(operand)
		if !ok {
			continue
		}

		marked := preferred(source)
		values := []cue.Value{chosen}
		if len(marked) > 1 {
			values = splitOperands(chosen, cue.OrOp, maxExpansions)
		}

		if slices.ContainsFunc(values, func(value cue.Value) bool { return valid(value) != nil }) {
			continue
		}

		for i, value := range values {
			pos := cmp.Or(findLiteralPosition(value), position(source.Pos()))
			if len(marked) == len(values) {
				pos = position(marked[i].Pos())
			}
			defaults = append(defaults, placedValue{value, pos, index})
		}
	}
	return defaults
}

// selectDefault returns the default of v as data. The result of Value.Default is evaluated
// again when it is unified, from expressions that know nothing of layers.
func selectDefault(v cue.Value) (cue.Value, bool) {
	chosen, ok := v.Default()
	if ok && chosen.IsConcrete() {
		chosen = chosen.Eval()
	}
	return chosen, ok
}

// listDistinct keeps the first of equal values.
func listDistinct(all []placedValue) (distinct []placedValue) {
	for _, candidate := range all {
		isEqual := func(other placedValue) bool { return other.value.Equals(candidate.value) }
		if !slices.ContainsFunc(distinct, isEqual) {
			distinct = append(distinct, candidate)
		}
	}
	return distinct
}

// isRejectedDefault reports whether a constraint of a field, and not a value, excludes a default.
func isRejectedDefault(marked, field cue.Value) bool {
	if findNode(field) == nil || !marked.Exists() || marked.Kind()&scalarKinds == 0 {
		return false
	}

	operands := newVertex(field).listOperands()
	rejects := func(operand cue.Value) bool { return operand.Err() == nil && !agree(operand, marked.Eval()) }
	return len(listConcreteScalars(operands)) == 0 && slices.ContainsFunc(operands, rejects)
}
