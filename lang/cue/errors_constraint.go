package cue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/lang/diag"
)

// This file reports an option that the library accepts and a team's template rejects.

var boundNames = map[cue.Op]string{
	cue.LessThanOp:         "less than",
	cue.LessThanEqualOp:    "at most",
	cue.GreaterThanOp:      "more than",
	cue.GreaterThanEqualOp: "at least",
	cue.NotEqualOp:         "other than",
	cue.RegexMatchOp:       "a string that matches",
	cue.NotRegexMatchOp:    "a string that does not match",
}

// diagnoseTeamConstraint returns one error in place of those of each alternative, and of
// the library's rejection, if e is about a failed disjunction.
func (l *loader) diagnoseTeamConstraint(e located) (diag.Diagnostic, bool) {
	field, ok := e.findVertex(0)
	if !ok || !l.isFailedDisjunction(e) || !field.isDeclaredByLibrary() {
		return diag.Diagnostic{}, false
	}

	operands := field.listOperands()
	values := listDistinct(listConcreteScalars(operands))
	if len(values) != 1 || !values[0].pos.IsValid() || !isAcceptedByLibrary(field, values[0].value) {
		return diag.Diagnostic{}, false
	}
	given := values[0]

	for _, constraint := range operands {
		source := constraint.Source()
		if source == nil || isInLibrary(source) {
			continue
		}

		if want := describeViolation(constraint, given.value); want != "" {
			return diag.Diagnostic{
				Code:    "CUE011",
				Pos:     given.pos,
				Path:    jsonPath(e.path),
				Message: fmt.Sprintf("must be %s, not %s", want, summarizeValue(given.value)),
				Notes:   []diag.Note{{Pos: position(source.Pos()), Text: "required here"}},
				Hint:    "change the value, or relax the constraint",
			}, true
		}
	}
	return diag.Diagnostic{}, false
}

// describeViolation returns what a constraint requires of given, or "" if it accepts it.
func describeViolation(constraint, given cue.Value) string {
	if constraint.Unify(given).Err() == nil || constraint.Err() != nil {
		return ""
	}

	var allowed []string
	for _, alternative := range splitOperands(constraint, cue.OrOp, maxExpansions) {
		want := describeAlternative(alternative, given)
		if want == "" {
			return "a value that its constraint allows"
		}
		allowed = append(allowed, want)
	}
	return strings.Join(slices.Compact(allowed), " or ")
}

// describeAlternative returns the value, kind or bound for which an alternative rejects given,
// or "" if it has another reason.
func describeAlternative(alternative, given cue.Value) string {
	// Of a disjunction whose default another alternative admits, only that alternative remains.
	if op, remaining := alternative.Expr(); op == cue.NoOp && len(remaining) == 1 {
		alternative = remaining[0]
	}

	if alternative.IsConcrete() {
		return summarizeValue(alternative)
	}
	if kind := alternative.IncompleteKind(); kind&given.Kind() == 0 {
		return cmp.Or(kindNames[kind.String()], kind.String())
	}

	for _, operand := range splitOperands(alternative, cue.AndOp, maxExpansions) {
		op, limits := operand.Expr()
		if name := boundNames[op]; name != "" && len(limits) == 1 && operand.Unify(given).Err() != nil {
			return name + " " + summarizeValue(limits[0])
		}
	}
	return ""
}
