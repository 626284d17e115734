package cue

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	cueerrors "cuelang.org/go/cue/errors"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// This file reports conflicting values and conflicting defaults. The messages come from the
// operands of a field, so they do not depend on which error CUE met first.

const (
	conflictCode = "CUE002"
	otherSide    = "the other side of the conflict"
)

// extractConflicts returns the conflicts that cause errors, and the errors that have other
// causes. All that the library computes for an app follows from a conflict in its options.
func (l *loader) extractConflicts(all []located, root cue.Value) (conflicts diag.List, others []located) {
	byApp := map[coreNode]diag.List{}
	isExplained := map[string]bool{}
	for _, e := range all {
		app, isDerived := findApp(root, e.path)
		if _, ok := byApp[app.node]; !ok && app.node != nil {
			byApp[app.node] = l.findOptionConflicts(app)
			for _, d := range byApp[app.node] {
				isExplained[d.Path] = true
				conflicts = append(conflicts, d)
			}
		}

		path := jsonPath(e.path)
		if isExplained[path] || isDerived && len(byApp[app.node]) > 0 {
			continue
		}

		d, ok := l.findConflictAt(e)
		if !ok {
			others = append(others, e)
			continue
		}
		d.Path = path
		moveToUse(&d, e)
		isExplained[path] = path != ""
		conflicts = append(conflicts, d)
	}
	return dropRepeatedConflicts(conflicts), others
}

// moveToUse moves a conflict of values in a template to the file that uses the template.
func moveToUse(d *diag.Diagnostic, e located) {
	if d.Code != conflictCode {
		return
	}

	notes := d.Notes
	if len(notes) == 1 {
		notes = []diag.Note{{Pos: d.Pos, Text: otherSide}, notes[0]}
	}

	for _, p := range cueerrors.Positions(e) {
		pos := position(p)
		isInFile := func(n diag.Note) bool { return n.Pos.File == pos.File }
		if pos.IsValid() && !foreign(pos.File) && !slices.ContainsFunc(notes, isInFile) {
			d.Pos = pos
			d.Notes = notes
			return
		}
	}
}

func (l *loader) findConflictAt(e located) (diag.Diagnostic, bool) {
	field, ok := e.findVertex(0)
	if !ok {
		return diag.Diagnostic{}, false
	}
	return l.findConflict(field, maxComputedDepth)
}

// maxComputedDepth bounds the search for a conflict in what a field is computed from.
const maxComputedDepth = 3

// findConflict also searches the values that an unresolved field is computed from.
func (l *loader) findConflict(field vertex, depth int) (diag.Diagnostic, bool) {
	if !field.isUnresolved() {
		return diag.Diagnostic{}, false
	}

	operands := field.listOperands()
	if d, ok := l.layers.describeConflictingValues(operands); ok {
		return d, true
	}
	if d, ok := l.layers.describeConflictingLists(operands); ok {
		return d, true
	}
	if d, ok := l.describeConflictingDefaults(field, operands); ok || depth == 0 {
		return d, ok
	}

	for _, argument := range listArguments(operands) {
		if d, ok := l.findConflict(newVertex(argument), depth-1); ok {
			return d, true
		}
	}
	return diag.Diagnostic{}, false
}

// listArguments returns the values that operators, interpolations and calls compute with.
func listArguments(operands []cue.Value) (all []cue.Value) {
	for _, operand := range operands {
		if operand.Err() == nil {
			continue
		}

		switch op, arguments := operand.Expr(); op {
		case cue.NoOp, cue.OrOp, cue.SelectorOp, cue.IndexOp:
		default:
			all = append(all, arguments...)
		}
	}
	return all
}

func (all *layers) describeConflictingValues(operands []cue.Value) (diag.Diagnostic, bool) {
	values := listDistinct(listConcreteScalars(operands))
	isOwn := func(v placedValue) bool { return v.pos.IsValid() && !lang.IsLibrary(v.pos.File) }
	if len(values) < 2 || !slices.ContainsFunc(values, isOwn) {
		return diag.Diagnostic{}, false
	}

	d := describeValues("conflicting values", "is set here", values)
	d.Code = conflictCode
	d.Hint = all.adviseOnConflict(values, "two values", "*value | type")
	if len(values) == 2 && len(d.Notes) == 2 {
		d.Notes = []diag.Note{{Pos: d.Notes[1].Pos, Text: otherSide}}
	}
	return d, true
}

// describeConflictingLists reports two lists of different lengths. Lists of one length
// conflict in an item.
func (all *layers) describeConflictingLists(operands []cue.Value) (diag.Diagnostic, bool) {
	var lists []placedValue
	var lengths []int64
	for _, operand := range operands {
		length, err := operand.Len().Int64()
		_, isDisjunction := expression(operand).(*ast.BinaryExpr)
		if err != nil || isDisjunction || operand.Kind() != cue.ListKind || slices.Contains(lengths, length) {
			continue
		}
		lists = append(lists, placedValue{value: operand, pos: position(operand.Pos())})
		lengths = append(lengths, length)
	}
	if len(lists) < 2 {
		return diag.Diagnostic{}, false
	}

	d := describeValues("incompatible list lengths:", "is set here", lists)
	d.Code = "CUE001"
	d.Hint = all.adviseOnConflict(lists, "lists", "*[items] | [...]")
	return d, true
}

// adviseOnConflict returns the hint for conflicting values. If they are in different layers,
// it names the lowest one, because a default above a concrete value has no effect.
func (all *layers) adviseOnConflict(values []placedValue, noun, form string) string {
	lowest := values[0].pos
	for _, v := range values {
		if all.isAbove(lowest.File, v.pos.File) {
			lowest = v.pos
		}
	}

	isImported := slices.ContainsFunc(values, func(v placedValue) bool { return all.isAbove(v.pos.File, lowest.File) })

	switch {
	case !isImported:
		return formatConflictHint(noun, "one", form)
	case foreign(lowest.File):
		return "the owner of another module fixed the value in " + path.Base(lowest.File) + ": remove yours, or ask the owner to mark it as a default"
	}
	return formatConflictHint(noun, "the imported one in "+path.Base(lowest.File), form)
}

func formatConflictHint(noun, which, form string) string {
	return fmt.Sprintf("keep one of the %s, or mark %s as a default: %s", noun, which, form)
}

// describeConflictingDefaults reports the defaults of a field, unless the field has a value on
// which the highest layers agree.
func (l *loader) describeConflictingDefaults(field vertex, operands []cue.Value) (diag.Diagnostic, bool) {
	defaults := listDefaults(operands)
	if len(listDistinct(defaults)) < 2 || len(listConcreteScalars(operands)) > 0 {
		return diag.Diagnostic{}, false
	}

	value := field.toValue()
	allowed := slices.DeleteFunc(defaults, func(d placedValue) bool { return !agree(value, d.value) })
	highest := l.layers.selectHighest(allowed)
	if chosen, _ := selectDefault(value); !field.isUnresolved() && l.layers.allowChoice(highest, chosen) {
		return diag.Diagnostic{}, false
	}

	named := listDistinct(highest)
	hint := l.layers.adviseOnDefaults(named)
	if len(named) < 2 {
		named = listDistinct(allowed)
	}
	if len(named) < 2 {
		return diag.Diagnostic{}, false
	}

	slices.SortStableFunc(named, func(a, b placedValue) int { return comparePlaces(a.pos, b.pos) })
	d := describeValues("conflicting defaults", "is the default here", named)
	d.Code = "CUE003"
	d.Hint = hint
	return d, true
}

func agree(a, b cue.Value) bool { return a.Unify(b).Validate() == nil }

// allowChoice reports whether each of the highest disjunctions has a default that agrees with
// the chosen value. Within a package of rank 0, which is not rewritten, CUE's choice stands.
func (all *layers) allowChoice(highest []placedValue, chosen cue.Value) bool {
	for _, d := range highest {
		own := all.byFile[d.pos.File]
		supportsChoice := func(other placedValue) bool {
			isSameSource := other.operand == d.operand || (own != nil && own.rank == 0 && own == all.byFile[other.pos.File])
			return isSameSource && agree(other.value, chosen)
		}
		if !slices.ContainsFunc(highest, supportsChoice) {
			return false
		}
	}
	return true
}

// selectHighest removes the defaults that a default of an importing package overrides.
func (all *layers) selectHighest(defaults []placedValue) []placedValue {
	return slices.DeleteFunc(slices.Clone(defaults), func(lower placedValue) bool {
		return slices.ContainsFunc(defaults, func(upper placedValue) bool { return all.isAbove(upper.pos.File, lower.pos.File) })
	})
}

// adviseOnDefaults returns the hint for defaults of which none overrides another.
func (all *layers) adviseOnDefaults(highest []placedValue) string {
	if len(highest) < 2 {
		return "set a concrete value; or mark a default on each scalar instead of on a struct, without a long chain of references"
	}

	isElsewhere := func(d placedValue) bool { return all.byFile[d.pos.File] != all.byFile[highest[0].pos.File] }
	if slices.ContainsFunc(highest, isElsewhere) {
		return "neither package imports the other: set a value or a default in a package that imports both"
	}
	return "a package can give a field only one default: remove one, set a concrete value, or move the general default to an imported package"
}

// describeValues names values in a message, and gives the line of each in a note. The error
// is at the first value in the user's files.
func describeValues(subject, predicate string, values []placedValue) (d diag.Diagnostic) {
	var names []string
	for _, v := range values {
		name := abbreviateValue(v.value)
		names = append(names, name)
		if v.pos.IsValid() {
			d.Notes = append(d.Notes, diag.Note{Pos: v.pos, Text: name + " " + predicate})
		}
	}

	// Like CUE, the message starts with the operand that comes last.
	slices.Reverse(names)
	d.Message = subject + " " + phrase.JoinAnd(names)

	slices.SortStableFunc(d.Notes, func(a, b diag.Note) int { return comparePlaces(a.Pos, b.Pos) })
	d.Pos = slices.MinFunc(values, func(a, b placedValue) int { return comparePlaces(a.pos, b.pos) }).pos
	return d
}

// comparePlaces puts the user's files before vendored packages and the library.
func comparePlaces(a, b diag.Position) int {
	rank := func(p diag.Position) int {
		switch {
		case !p.IsValid():
			return 2
		case foreign(p.File):
			return 1
		}
		return 0
	}
	return cmp.Or(rank(a)-rank(b), strings.Compare(a.File, b.File), a.Line-b.Line, a.Column-b.Column)
}

// abbreviateValue returns a concrete value on one line of a bounded length.
func abbreviateValue(v cue.Value) string {
	text := fmt.Sprint(v)
	if data, err := v.MarshalJSON(); err == nil && (v.Kind()&scalarKinds == 0 || strings.Contains(text, "\n")) {
		text = string(data)
	}

	text = strings.ReplaceAll(text, "\n", " ")
	if runes := []rune(text); len(runes) > maxRejected {
		return string(runes[:maxRejected]) + "..."
	}
	return text
}

// findOptionConflicts reports the options of an app that have no value because of a conflict.
func (l *loader) findOptionConflicts(app vertex) (conflicts diag.List) {
	walkOptions(app, func(o option, steps []vertex) {
		if !o.isSet() {
			return
		}
		if d, ok := l.findConflict(o.vertex, maxComputedDepth); ok {
			d.Path = joinVertices(app.formatPath(), steps)
			conflicts = append(conflicts, d)
		}
	})
	return conflicts
}

// dropRepeatedConflicts keeps one error for each conflict, which also fails every field
// that refers to it. It prefers the shortest path.
func dropRepeatedConflicts(all diag.List) (kept diag.List) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b diag.Diagnostic) int {
		return cmp.Or(strings.Count(a.Path, ".")-strings.Count(b.Path, "."), strings.Compare(a.Path, b.Path))
	})

	for _, d := range all {
		isSame := func(other diag.Diagnostic) bool {
			return other.Pos == d.Pos && other.Message == d.Message && slices.Equal(other.Notes, d.Notes)
		}
		if !slices.ContainsFunc(kept, isSame) {
			kept = append(kept, d)
		}
	}
	return kept
}
