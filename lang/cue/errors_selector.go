package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/lang/spelling"
)

// This file finds the field that a misspelt selector, such as web.address.htp, stands for.

// undefinedField precedes the name in CUE's error about a selector or an index.
const undefinedField = "undefined field: "

// findNearestSelected returns the name that is nearest to the undefined one in e, or "".
func findNearestSelected(e located, name string) string {
	field, ok := e.findVertex(0)
	if !ok {
		return ""
	}

	name = strings.Trim(name, `"`)
	for conjunct := range field.userConjuncts() {
		if names := listSelectable(conjunct, name, maxExpansions); len(names) > 0 {
			slices.Sort(names)
			return spelling.Nearest(name, names)
		}
	}
	return ""
}

// listSelectable returns the fields of the value from which an expression fails to select name.
func listSelectable(expression cue.Value, name string, limit int) (names []string) {
	op, operands := expression.Expr()
	if op == cue.NoOp || limit == 0 {
		return nil
	}

	isSelection := op == cue.SelectorOp || op == cue.IndexOp
	if isSelection && sketchScalar(operands[1]).Text == name {
		for child := range newVertex(operands[0]).children() {
			if child.isData() || strings.HasPrefix(child.name(), "#") {
				names = append(names, child.name())
			}
		}
		if !slices.Contains(names, name) {
			return names
		}
	}

	for _, operand := range operands {
		if names := listSelectable(operand, name, limit-1); len(names) > 0 {
			return names
		}
	}
	return nil
}
