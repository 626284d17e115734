package cue

import (
	"fmt"
	"regexp"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang/diag"
)

// This file reports an option that the library accepts and a team's template rejects.

var (
	violatedBound = regexp.MustCompile(`\(out of bound ([<>]=?|!=)(.+)\)$`)
	boundNames    = map[string]string{"<": "less than", "<=": "at most", ">": "more than", ">=": "at least", "!=": "other than"}
)

// diagnoseTeamConstraint returns one error in place of those of each alternative, if e is
// the summary of a failed disjunction.
func diagnoseTeamConstraint(e located) (diag.Diagnostic, bool) {
	format, _ := e.Msg()
	field, ok := e.findVertex(0)
	if !ok || !strings.Contains(format, "empty disjunction") || !field.isDeclaredByLibrary() {
		return diag.Diagnostic{}, false
	}

	given, ok := findGivenValue(field)
	if !ok || !findLiteralPosition(given).IsValid() || !isAcceptedByLibrary(field, given) {
		return diag.Diagnostic{}, false
	}

	isOwn := func(source ast.Node) bool { return !isInLibrary(source) }
	for source, constraint := range field.evaluateConjuncts(isOwn) {
		if want := describeViolation(constraint, given); want != "" {
			return diag.Diagnostic{
				Code:    "CUE011",
				Pos:     findLiteralPosition(given),
				Path:    jsonPath(e.path),
				Message: fmt.Sprintf("must be %s, not %s", want, summarizeValue(given)),
				Notes:   []diag.Note{{Pos: position(source.Pos()), Text: "required here"}},
				Hint:    "change the value, or relax the constraint",
			}, true
		}
	}
	return diag.Diagnostic{}, false
}

// describeViolation returns what a constraint requires of given, or "" if it accepts it.
func describeViolation(constraint, given cue.Value) string {
	err := constraint.Unify(given).Err()
	if err == nil || constraint.Err() != nil {
		return ""
	}

	var allowed []string
	for _, alternative := range splitOperands(constraint, cue.OrOp, maxExpansions) {
		bound := violatedBound.FindStringSubmatch(fmt.Sprint(alternative.Unify(given).Err()))
		switch {
		case alternative.IsConcrete():
			allowed = append(allowed, summarizeValue(alternative))
		case bound != nil:
			allowed = append(allowed, boundNames[bound[1]]+" "+bound[2])
		default:
			return "a value that its constraint allows"
		}
	}
	return strings.Join(allowed, " or ")
}
