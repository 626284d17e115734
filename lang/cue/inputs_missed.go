package cue

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// fieldAttribute is an attribute with its field.
type fieldAttribute struct {
	*ast.Attribute
	field *ast.Field
}

// describeInputUsage serves both a whole evaluation and one in parts.
func (l *loader) describeInputUsage() lang.InputUsage {
	if len(l.inputs.values) == 0 || l.entryPackage == nil {
		return lang.InputUsage{}
	}

	usage := lang.InputUsage{Missed: l.findMissedInputs()}
	if len(l.inputs.known) > 0 {
		comparisons, mistyped := findComparisons(l.entryPackage.Files, l.inputs.values)
		usage.Comparisons = comparisons
		usage.Missed = append(usage.Missed, mistyped...)
		usage.Unused = l.listUnusedInputs()
		usage.Declared = slices.Sorted(maps.Keys(l.inputs.known))
	}
	return usage
}

// reportUnknownInputs returns an error for each of the names, with the attributes that
// seem meant for it.
func (l *loader) reportUnknownInputs(names []string) (problems diag.List) {
	missed := l.findMissedInputs()
	for _, name := range names {
		d := lang.UnknownInput(name, l.inputs.known, "declare it: "+name+": string @tag("+name+")")
		for _, m := range missed {
			if m.Input == name && m.Misspelling == "" { // the error lists the declared names
				m.Annotate(&d)
			}
		}
		problems = append(problems, d)
	}
	return problems
}

func (l *loader) findMissedInputs() (missed []lang.MissedInput) {
	for _, a := range l.inputs.attributes {
		missed = append(missed, l.inputs.findMisspelling(a)...)
	}

	for _, name := range slices.Sorted(maps.Keys(l.importedSyntax)) {
		missed = append(missed, l.findImportedCondition(l.importedSyntax[name])...)
		missed = append(missed, l.findImportedTags(l.importedSyntax[name])...)
	}
	return missed
}

// findGiven returns the name of the input that sets a tag, or "".
func (in *inputs) findGiven(t tag) string {
	if _, ok := in.values[t.name]; ok {
		return t.name
	}

	for _, short := range t.shorts {
		if in.values[short] == "true" {
			return short
		}
	}
	return ""
}

// findMisspelling reports an attribute that misses an input because of a typo.
func (in *inputs) findMisspelling(a fieldAttribute) []lang.MissedInput {
	key, body := a.Split()
	t, err := parseTag(body)
	if err != nil || !spelling.IsNearMiss(key, "tag") {
		return nil
	}

	missed := lang.MissedInput{Input: in.findGiven(t)}
	hint := "write @tag(" + body + ")"
	if missed.Input == "" {
		missed.Input, missed.Misspelling = in.findNearMiss(t, readLabel(a.field))
		hint = fmt.Sprintf("did you mean %q?", missed.Input)
	}

	isSet := slices.ContainsFunc(listTags(a.field), func(t tag) bool { return in.findGiven(t) != "" })
	if missed.Input == "" || isSet {
		return nil
	}

	missed.Warning = diag.Diagnostic{
		Code: lang.CodeMissedInput, Pos: position(a.Pos()), Hint: hint,
		Message: fmt.Sprintf("the input %q does not reach %s, which looks misspelt", missed.Input, a.Text),
	}
	return []lang.MissedInput{missed}
}

// findNearMiss returns a given input and the tag's misspelling of it, if there is one.
func (in *inputs) findNearMiss(t tag, label string) (input, misspelling string) {
	for _, input := range slices.Sorted(maps.Keys(in.values)) {
		names := []string{t.name}
		if in.values[input] == "true" {
			names = append(names, t.shorts...)
		}

		for _, name := range names {
			if spelling.IsNearMiss(name, input) && !isSeparateName(name, input, label) {
				return input, name
			}
		}
	}
	return "", ""
}

// isSeparateName reports whether a tag's name differs from a similar input on purpose: by a
// number, as in zone1 and zone2, or as another word that the field's label confirms, as in
// state and stage, or ports and port.
func isSeparateName(name, input, label string) bool {
	const digits = "0123456789"
	if strings.TrimRight(name, digits) == strings.TrimRight(input, digits) {
		return true
	}

	name = strings.ToLower(name)
	input = strings.ToLower(input)
	label = strings.ToLower(strings.TrimLeft(label, "_#"))
	isConfirmed := strings.HasSuffix(name, label) && !strings.HasSuffix(input, label)
	if !isConfirmed {
		return false
	}
	if len(name) != len(input) {
		return name == input+"s" || input == name+"s"
	}

	isTransposed := slices.Equal(slices.Sorted(slices.Values([]byte(name))), slices.Sorted(slices.Values([]byte(input))))
	return !isTransposed
}

// listTags returns the valid tags of a field.
func listTags(f *ast.Field) (tags []tag) {
	for _, a := range f.Attrs {
		key, body := a.Split()
		if t, err := parseTag(body); err == nil && key == "tag" {
			tags = append(tags, t)
		}
	}
	return tags
}

// readLabel returns "" for a computed label or a pattern.
func readLabel(f *ast.Field) string {
	name, _, _ := ast.LabelName(f.Label)
	return name
}
