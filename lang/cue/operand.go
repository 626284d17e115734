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
// & and through references.
func (v vertex) listOperands() []cue.Value {
	c := operandCollector{visited: map[coreNode]bool{}}
	c.addField(v, maxExpansions)
	return c.operands
}

type operandCollector struct {
	visited  map[coreNode]bool
	operands []cue.Value
}

func (c *operandCollector) addField(field vertex, limit int) {
	if c.visited[field.node] {
		return
	}
	c.visited[field.node] = true

	for _, conjunct := range field.evaluateConjuncts(func(ast.Node) bool { return true }) {
		c.addExpression(conjunct, limit)
	}
}

func (c *operandCollector) addExpression(v cue.Value, limit int) {
	v = skipDelay(v)
	if limit == 0 {
		c.operands = append(c.operands, v)
		return
	}

	if target := dereference(v); findNode(target) != nil && findNode(target) != findNode(v) && newVertex(target).hasSources() {
		c.addField(newVertex(target), limit-1)
		return
	}

	op, operands := v.Expr()
	if op != cue.AndOp {
		c.operands = append(c.operands, v)
		return
	}
	for _, operand := range operands {
		c.addExpression(operand, limit-1)
	}
}

func (v vertex) hasSources() bool {
	for range v.sources() {
		return true
	}
	return false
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
