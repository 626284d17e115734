package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/internal/spelling"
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

	selection, _ := findFailedSelection(field, name)
	return selection.findNearest()
}

// failedSelection is a selector or an index whose operand has no field of that name.
type failedSelection struct {
	name       string
	expression cue.Value
	operand    cue.Value
	// selectable are the names that the operand has.
	selectable []string
}

// findNearest returns "" for a name of one letter, to which every other letter is equally near.
func (s failedSelection) findNearest() string {
	if len(s.name) < 2 {
		return ""
	}
	return spelling.Nearest(s.name, s.selectable)
}

// findFailedSelection returns where the expressions of a field fail to select name, which may
// be quoted.
func findFailedSelection(field vertex, name string) (failedSelection, bool) {
	for conjunct := range field.userConjuncts() {
		if selection, ok := searchSelection(conjunct, strings.Trim(name, `"`), maxExpansions); ok {
			return selection, true
		}
	}
	return failedSelection{}, false
}

func searchSelection(expression cue.Value, name string, limit int) (failedSelection, bool) {
	op, operands := expression.Expr()
	if op == cue.NoOp || limit == 0 {
		return failedSelection{}, false
	}

	isSelection := op == cue.SelectorOp || op == cue.IndexOp
	if isSelection && sketchScalar(operands[1]).Text == name {
		var names []string
		for child := range newVertex(operands[0]).children() {
			if child.isData() || strings.HasPrefix(child.name(), "#") {
				names = append(names, child.name())
			}
		}

		if !slices.Contains(names, name) {
			slices.Sort(names)
			return failedSelection{name, expression, operands[0], names}, true
		}
	}

	for _, operand := range operands {
		if selection, ok := searchSelection(operand, name, limit-1); ok {
			return selection, true
		}
	}
	return failedSelection{}, false
}
