package cue

import (
	"iter"
	"strconv"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// vertex is a read-only view of a node of an evaluated value. Unlike a cue.Value, it
// costs no allocation, keeps its fields if it is an error, and knows the scopes that
// it was computed in.
type vertex struct {
	// root is any value of the same program.
	root *cue.Value
	node coreNode
}

// coreNode holds an *adt.Vertex, whose type cannot be named outside of CUE.
type coreNode interface{ IsList() bool }

// unwrapNode returns the *adt.Vertex in a coreNode.
var unwrapNode = newUnwrapper(cue.Value{}.Core().V)

func newUnwrapper[T coreNode](T) func(coreNode) T {
	return func(node coreNode) T { return node.(T) }
}

func newVertex(v cue.Value) vertex { return vertex{&v, v.Core().V} }

// toValue evaluates v, if that has not happened yet.
func (v vertex) toValue() cue.Value { return exposed(*v.root, v.node) }

// resolve follows a shared value, and selects the default among structs.
func (v vertex) resolve() vertex {
	node := unwrapNode(v.node).DerefValue()
	if node.BaseValue != nil && node.Kind()&cue.StructKind != 0 {
		node = node.Default()
	}
	return vertex{v.root, node}
}

// name returns the unquoted label or the index of v.
func (v vertex) name() string {
	label := unwrapNode(v.node).Label
	switch {
	case label.IsInt():
		return strconv.Itoa(label.Index())
	case label.IsString():
		return label.StringValue(v.root.Core().R)
	}
	return label.IdentString(v.root.Core().R)
}

func (v vertex) isItem() bool       { return unwrapNode(v.node).Label.IsInt() }
func (v vertex) isDefinition() bool { return unwrapNode(v.node).Label.IsDef() }

// isRegular excludes hidden fields, definitions and let clauses.
func (v vertex) isRegular() bool { return v.isItem() || unwrapNode(v.node).Label.IsString() }

// isSet excludes optional and required fields without a value, and fields whose
// condition does not hold.
func (v vertex) isSet() bool { return unwrapNode(v.node).ArcType == 0 }

func (v vertex) isData() bool { return v.isRegular() && v.isSet() }

// isMissing reports whether v is a required field without a value.
func (v vertex) isMissing() bool { return unwrapNode(v.node).ArcType.Token() == token.NOT }

// joinPath returns the path of v, given that of its parent.
func (v vertex) joinPath(parent string) string {
	if v.isItem() {
		return parent + "[" + v.name() + "]"
	}
	return lang.JoinField(parent, v.name())
}

// children yields the items, the fields of every sort and the let clauses of v.
func (v vertex) children() iter.Seq[vertex] {
	return func(yield func(vertex) bool) {
		for _, arc := range unwrapNode(v.resolve().node).Arcs {
			if !yield(vertex{v.root, arc}) {
				return
			}
		}
	}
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

// ancestors yields v and the values around it, innermost first.
func (v vertex) ancestors() iter.Seq[vertex] {
	return func(yield func(vertex) bool) {
		for node := unwrapNode(v.node); node != nil; node = node.Parent {
			if !yield(vertex{v.root, node}) {
				return
			}
		}
	}
}

// declarations yields the fields in the source that v was unified from.
func (v vertex) declarations() iter.Seq[*ast.Field] {
	return func(yield func(*ast.Field) bool) {
		for conjunct := range unwrapNode(v.node).LeafConjuncts() {
			if field, ok := conjunct.Source().(*ast.Field); ok && field != nil && !yield(field) {
				return
			}
		}
	}
}

// scopes yields the values that enclose the expressions of v, innermost first.
func (v vertex) scopes() iter.Seq[vertex] {
	return func(yield func(vertex) bool) {
		for conjunct := range unwrapNode(v.node).LeafConjuncts() {
			for env := conjunct.Env; env != nil; env = env.Up {
				if env.Vertex != nil && !yield(vertex{v.root, env.Vertex}) {
					return
				}
			}
		}
	}
}

// libraryLiterals yields the library's struct literals that v was unified from.
func (v vertex) libraryLiterals() iter.Seq[*ast.StructLit] {
	return func(yield func(*ast.StructLit) bool) {
		for _, info := range unwrapNode(v.resolve().node).Structs {
			literal, ok := info.Src.(*ast.StructLit)
			if ok && literal != nil && isInLibrary(literal) && !yield(literal) {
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

	for conjunct := range unwrapNode(v.node).LeafConjuncts() {
		source := conjunct.Source()
		if source != nil && source.Pos().IsValid() && !foreign(source.Pos().Filename()) {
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
	switch unwrapNode(v.resolve().node).Kind() {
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

// listPath returns the elements of the path of v, or nil if it is part of an expression.
func (v vertex) listPath() (names []string) {
	for _, label := range unwrapNode(v.node).Path() {
		if label.IsLet() {
			return nil
		}
		names = append(names, label.SelectorString(v.root.Core().R))
	}
	return names
}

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

// evaluateConjuncts evaluates, each on its own, the expressions of v whose source matches.
func (v vertex) evaluateConjuncts(matches func(source ast.Node) bool) iter.Seq2[ast.Node, cue.Value] {
	return func(yield func(ast.Node, cue.Value) bool) {
		node := unwrapNode(v.node)
		for conjunct := range node.LeafConjuncts() {
			source := conjunct.Source()
			if source == nil || !matches(source) {
				continue
			}

			alone := newLike(node)
			conjunct.CloseInfo = *newLike(&conjunct.CloseInfo)
			alone.AddConjunct(conjunct)
			if !yield(source, exposed(*v.root, alone)) {
				return
			}
		}
	}
}

// newLike allocates a zero value of a type that cannot be named.
func newLike[T any](*T) *T { return new(T) }
