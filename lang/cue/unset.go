package cue

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// unset is a field of the package that was not given its input.
type unset struct {
	input string
	label string
	pos   diag.Position // of the field's value
}

// blameInputs tells of inputs that were not given and without which fields have no
// value, in place of the errors that come of it: those that involve such a field, and
// what the library says of values that it cannot know yet.
func (l *loader) blameInputs(list diag.List, v cue.Value) diag.List {
	var problems diag.List
	missing := map[diag.Position]bool{}
	for _, u := range l.inputs.unset {
		if !incomplete(v, u.label) {
			continue
		}
		missing[u.pos] = true
		hint := "set it with --input " + shellword.Quote(u.input) + "=VALUE"
		if l.program.Tests {
			hint = "give the test an env, or the input: inputs: " + u.input + ": VALUE"
		}
		problems = append(problems, diag.Diagnostic{
			Code: "LANG005", Pos: u.pos, Message: "the input " + u.input + " has no value", Hint: hint,
		})
	}
	if len(problems) == 0 {
		return list
	}
	follows := func(d diag.Diagnostic) bool {
		if missing[d.Pos] || d.Code == "CUE011" && len(d.Notes) == 0 {
			return true
		}
		return slices.ContainsFunc(d.Notes, func(n diag.Note) bool {
			return missing[n.Pos] || lang.IsLibrary(n.Pos.File) && (d.Code == "CUE001" || d.Code == "CUE003" || d.Code == "CUE011")
		})
	}
	others := slices.DeleteFunc(slices.Clone(list), follows)
	if len(others) == len(list) {
		return list
	}
	return append(problems, others...)
}

// incomplete says that a field of a package has no concrete value.
func incomplete(v cue.Value, label string) bool {
	for iter, err := v.Fields(cue.Hidden(true), cue.Definitions(true)); err == nil && iter.Next(); {
		if name, _, _ := strings.Cut(iter.Selector().String(), "$"); strings.Trim(name, `"`) == label {
			return valid(iter.Value()) != nil
		}
	}
	return false
}
