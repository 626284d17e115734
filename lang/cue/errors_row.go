package cue

import (
	"fmt"
	"slices"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang/diag"
)

// This file adds notes at the rows of a table. CUE places an error in a computed value at
// the expression, which all rows share.

// maxRowNotes bounds the notes that one error gets.
const maxRowNotes = 4

// noteRows runs after repeated errors are dropped, because their notes would differ.
func noteRows(list diag.List, root cue.Value) {
	if findNode(root) == nil {
		return
	}

	for i := range list {
		d := &list[i]
		field, ok := findDescendant(newVertex(root), "", d.Path)
		if !ok || !field.isUnresolved() || isIncomplete(*d) {
			continue
		}

		var notes []diag.Note
		if _, name, isUndefined := strings.Cut(d.Message, undefinedField); isUndefined {
			notes = listSelectionNotes(field, name)
		} else {
			for _, operand := range field.listOperands() {
				notes = append(notes, listArgumentNotes(operand, maxComputedDepth)...)
			}
		}

		for _, note := range notes[:min(len(notes), maxRowNotes)] {
			if note.Pos.IsValid() && !foreign(note.Pos.File) && !mentionsLine(*d, note.Pos) {
				d.Notes = append(slices.Clip(d.Notes), note)
			}
		}
	}
}

// findDescendant returns the value at a diagnostic's path, starting from v at the path from.
func findDescendant(v vertex, from, path string) (vertex, bool) {
	if from == path {
		return v, true
	}

	for child := range v.children() {
		if !child.hasLabel() {
			continue
		}

		next := child.joinPath(from)
		if rest, ok := strings.CutPrefix(path, next); ok && (rest == "" || rest[0] == '.' || rest[0] == '[') {
			return findDescendant(child, next, path)
		}
	}
	return vertex{}, false
}

func mentionsLine(d diag.Diagnostic, pos diag.Position) bool {
	isOnLine := func(other diag.Position) bool { return other.File == pos.File && other.Line == pos.Line }
	return isOnLine(d.Pos) || slices.ContainsFunc(d.Notes, func(n diag.Note) bool { return isOnLine(n.Pos) })
}

// listArgumentNotes returns a note for each literal that v is computed from by reference.
func listArgumentNotes(v cue.Value, depth int) (notes []diag.Note) {
	source := expression(v)
	if depth == 0 || source == nil || isInLibrary(source) {
		return nil
	}

	switch op, arguments := v.Expr(); op {
	case cue.NoOp, cue.OrOp:
	case cue.SelectorOp, cue.IndexOp:
		notes = append(notes, noteLiteral(v)...)
	default:
		for _, argument := range arguments {
			notes = append(notes, listArgumentNotes(argument, depth-1)...)
		}
	}
	return notes
}

// noteLiteral returns a note at the literal of a scalar, if it has one.
func noteLiteral(v cue.Value) []diag.Note {
	if v.Kind()&scalarKinds == 0 {
		return nil
	}

	literal, ok := findScalarSource(v).(*ast.BasicLit)
	if !ok || literal == nil {
		return nil
	}
	return []diag.Note{{Pos: position(literal.Pos()), Text: abbreviateValue(v) + " comes from here"}}
}

// listSelectionNotes returns the places that may cause a failed lookup: where its key is
// written, and either a similar key or the entry of a loop that lacks the field.
func listSelectionNotes(field vertex, name string) (notes []diag.Note) {
	selection, ok := findFailedSelection(field, name)
	if !ok {
		return nil
	}

	op, operands := selection.expression.Expr()
	if op == cue.IndexOp {
		notes = noteLiteral(operands[1])
	}

	table := newVertex(dereference(selection.operand))
	isEntry := startsAtLoopVariable(expression(selection.expression))
	near, hasNear := table.findChild(selection.findNearest())

	switch {
	case hasNear && (op == cue.IndexOp || isEntry):
		notes = append(notes, diag.Note{Pos: near.findUserPosition(), Text: fmt.Sprintf("the similar key %q may be the typo", near.name())})
	case isEntry:
		notes = append(notes, diag.Note{Pos: table.findUserPosition(), Text: fmt.Sprintf("this entry has no field %q", selection.name)})
	}
	return notes
}

// startsAtLoopVariable reports whether a chain of selectors and indexes starts at the variable
// of a for clause.
func startsAtLoopVariable(n ast.Node) bool {
	switch x := n.(type) {
	case *ast.SelectorExpr:
		return startsAtLoopVariable(x.X)
	case *ast.IndexExpr:
		return startsAtLoopVariable(x.X)
	case *ast.Ident:
		_, isLoop := x.Scope.(*ast.ForClause)
		return isLoop
	}
	return false
}
