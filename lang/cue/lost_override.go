package cue

import (
	"slices"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
)

// This file restores the positions that the fields of pod and container lose when the
// library merges them into a document, so that a schema's finding is at the user's line.

// placeOverrides gives the copies of the fields of override the positions of their labels.
func placeOverrides(exported lang.Value, override vertex) {
	for child := range override.children() {
		for declaration := range child.declarations() {
			if child.isData() && !foreign(declaration.Pos().Filename()) {
				placeOverride(exported, child.name(), declaration)
			}
		}
	}
}

func placeOverride(v lang.Value, name string, declaration *ast.Field) {
	for _, item := range v.Items {
		placeOverride(item, name, declaration)
	}

	for i := range v.Fields {
		field := &v.Fields[i]
		if field.Name == name && field.Pos == v.Pos && isWrittenIn(field.Value, declaration) {
			field.Pos = position(declaration.Pos())
			if field.Value.Pos == v.Pos {
				field.Value.Pos = field.Pos
			}
		}
		placeOverride(field.Value, name, declaration)
	}
}

// isWrittenIn reports whether all scalars of v are on the lines of a declaration.
func isWrittenIn(v lang.Value, declaration *ast.Field) bool {
	if len(v.Items)+len(v.Fields) == 0 {
		start := position(declaration.Pos())
		return v.Pos.File == start.File && v.Pos.Line >= start.Line && v.Pos.Line <= declaration.End().Line()
	}

	isElsewhere := func(part lang.Value) bool { return !isWrittenIn(part, declaration) }
	return !slices.ContainsFunc(v.Items, isElsewhere) &&
		!slices.ContainsFunc(v.Fields, func(f lang.Field) bool { return isElsewhere(f.Value) })
}
