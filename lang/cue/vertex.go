package cue

import (
	"iter"
	"strconv"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// toValue evaluates v, if that has not happened yet.
func (v vertex) toValue() cue.Value { return wrapNode(*v.root, v.node) }

func (v vertex) isData() bool { return v.isRegular() && v.isSet() }

// joinPath returns the path of v, given that of its parent.
func (v vertex) joinPath(parent string) string {
	if v.isItem() {
		return parent + "[" + v.name() + "]"
	}
	return lang.JoinField(parent, v.name())
}

// findChild accepts a name or an element of an error's path, which may be quoted.
func (v vertex) findChild(name string) (vertex, bool) {
	if unquoted, err := strconv.Unquote(name); err == nil {
		name = unquoted
	}

	for child := range v.children() {
		if child.name() == name {
			return child, true
		}
	}
	return vertex{}, false
}

func (v vertex) findPath(path []string) (_ vertex, ok bool) {
	for _, name := range path {
		if v, ok = v.findChild(name); !ok {
			return vertex{}, false
		}
	}
	return v, true
}

// declarations yields the fields in the source that v was unified from.
func (v vertex) declarations() iter.Seq[*ast.Field] {
	return func(yield func(*ast.Field) bool) {
		for source := range v.sources() {
			if field, ok := source.(*ast.Field); ok && field != nil && !yield(field) {
				return
			}
		}
	}
}

// libraryLiterals yields the library's struct literals that v was unified from.
func (v vertex) libraryLiterals() iter.Seq[*ast.StructLit] {
	return func(yield func(*ast.StructLit) bool) {
		for literal := range v.literals() {
			if isInLibrary(literal) && !yield(literal) {
				return
			}
		}
	}
}

func isInLibrary(n ast.Node) bool { return lang.IsLibrary(n.Pos().Filename()) }

func (v vertex) isDeclaredByLibrary() bool {
	for field := range v.declarations() {
		if isInLibrary(field) {
			return true
		}
	}
	return false
}

// findUserPosition returns where the user's files first declare v, if they do.
func (v vertex) findUserPosition() diag.Position {
	for field := range v.declarations() {
		if !allowsAnyName(field) && !foreign(field.Pos().Filename()) {
			return position(field.Pos())
		}
	}

	for source := range v.sources() {
		if source.Pos().IsValid() && !foreign(source.Pos().Filename()) {
			return position(source.Pos())
		}
	}
	return diag.Position{}
}

// sketch returns v with the positions of its fields. What is not concrete is a null without text.
func (v vertex) sketch(depth int) (out lang.Value) {
	if depth == 0 {
		return out
	}
	switch v.resolve().kind() {
	case cue.StructKind:
		out.Kind = lang.Object
	case cue.ListKind:
		out.Kind = lang.List
	case cue.StringKind, cue.IntKind, cue.BoolKind, cue.StringKind | cue.IntKind:
		return sketchScalar(v.toValue())
	case cue.NullKind:
		return lang.Value{Kind: lang.Null, Text: "null"}
	}

	for child := range v.children() {
		switch {
		case child.isItem():
			out.Kind = lang.List
			out.Items = append(out.Items, child.sketch(depth-1))
		case child.isData():
			out.Fields = append(out.Fields, lang.Field{Name: child.name(), Pos: child.findUserPosition(), Value: child.sketch(depth - 1)})
		}
	}
	return out
}

func sketchScalar(v cue.Value) lang.Value {
	v, _ = v.Default()
	switch v.Kind() {
	case cue.StringKind:
		text, _ := v.String()
		return lang.Value{Kind: lang.String, Text: text}
	case cue.IntKind:
		number, _ := v.Int(nil)
		return lang.Value{Kind: lang.Number, Text: number.String()}
	case cue.BoolKind:
		truth, _ := v.Bool()
		return lang.Value{Kind: lang.Bool, Text: strconv.FormatBool(truth)}
	}
	return lang.Value{}
}

// formatPath returns the path of v, or "" if it is part of an expression.
func (v vertex) formatPath() string { return jsonPath(v.listPath()) }

// userConjuncts evaluates, each on its own, the expressions of v that are not the library's.
func (v vertex) userConjuncts() iter.Seq[cue.Value] {
	return func(yield func(cue.Value) bool) {
		for _, value := range v.evaluateConjuncts(func(source ast.Node) bool { return !isInLibrary(source) }) {
			if !yield(value) {
				return
			}
		}
	}
}
