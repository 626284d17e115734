package cue

import (
	"iter"
	"slices"
	"strconv"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"
	cueerrors "cuelang.org/go/cue/errors"
	"cuelang.org/go/cue/token"
)

// This file has all use of CUE's private API, which Value.Core and File.SetLayer expose without
// a promise of compatibility. upstream_test.go and layer_test.go pin the behavior that it needs.

// vertex is a read-only view of a node of an evaluated value. Unlike a cue.Value, it
// costs no allocation, keeps its fields if it is an error, and knows the scopes that
// it was computed in.
type vertex struct {
	// root is any value of the same program.
	root *cue.Value
	node coreNode
}

// coreNode holds an *adt.Vertex, whose type cannot be named outside of CUE. Two are equal if
// they are the same node.
type coreNode interface{ IsList() bool }

// unwrapNode returns the *adt.Vertex in a coreNode.
var unwrapNode = newUnwrapper(cue.Value{}.Core().V)

func newUnwrapper[T coreNode](T) func(coreNode) T {
	return func(node coreNode) T { return node.(T) }
}

// newLike allocates a zero value of a type that cannot be named.
func newLike[T any](*T) *T { return new(T) }

// findNode returns the node of a value, or nil for the zero value.
func findNode(v cue.Value) coreNode {
	if node := v.Core().V; node != nil {
		return node
	}
	return nil
}

func newVertex(v cue.Value) vertex { return vertex{&v, v.Core().V} }

// wrapNode makes a value of a node from the same program as v.
func wrapNode(v cue.Value, node coreNode) cue.Value {
	//lint:ignore SA1019 all values of a program are of one context, so this is it
	return v.Context().Encode(node)
}

// compile reports the errors of a package that need no evaluation, such as an unknown name.
// CUE's API has no other way to compile without evaluating.
func compile(c *cue.Context, inst *build.Instance) error {
	own := *inst
	defer forgetInstance(c, &own)

	if _, err := c.Encode(true).Core().R.Build(nil, &own); err != nil {
		return err
	}
	return nil
}

// forgetInstance frees the syntax and value of an instance, which a context keeps forever.
func forgetInstance(c *cue.Context, inst *build.Instance) {
	small := c.Encode(true).Core()
	if root := small.R.LoadInstance(inst); root != nil {
		*root = *small.V
	}
	*inst = build.Instance{}
}

// setPriority lets the defaults in a file override those of files with a lower priority.
func setPriority(file *token.File, priority int8) { file.SetLayer(priority, false) }

// resolve follows a shared value, and selects the default among structs.
func (v vertex) resolve() vertex {
	node := unwrapNode(v.node).DerefValue()
	if node.BaseValue != nil && node.Kind()&cue.StructKind != 0 {
		node = node.Default()
	}
	return vertex{v.root, node}
}

func (v vertex) kind() cue.Kind { return unwrapNode(v.node).Kind() }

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

// hasLabel excludes the root, and a value that exists only in an expression.
func (v vertex) hasLabel() bool     { return unwrapNode(v.node).Label != 0 }
func (v vertex) isRoot() bool       { return unwrapNode(v.node).Parent == nil }
func (v vertex) isItem() bool       { return unwrapNode(v.node).Label.IsInt() }
func (v vertex) isDefinition() bool { return unwrapNode(v.node).Label.IsDef() }

// isRegular excludes hidden fields, definitions and let clauses.
func (v vertex) isRegular() bool { return v.isItem() || unwrapNode(v.node).Label.IsString() }

// isSet excludes optional and required fields without a value, and fields whose
// condition does not hold.
func (v vertex) isSet() bool { return unwrapNode(v.node).ArcType == 0 }

// isMissing reports whether v is a required field without a value.
func (v vertex) isMissing() bool { return unwrapNode(v.node).ArcType.Token() == token.NOT }

// isUnresolved reports whether v itself, and not only a field of it, is incomplete.
func (v vertex) isUnresolved() bool {
	node := unwrapNode(v.node).DerefValue()
	if node.BaseValue == nil {
		return false
	}
	if failure := node.Bottom(); failure != nil {
		return !failure.ChildError
	}
	return !node.Default().IsConcrete()
}

// hasAlternatives reports whether v is a disjunction with a default.
func (v vertex) hasAlternatives() bool {
	node := unwrapNode(v.node).DerefValue()
	return node.BaseValue != nil && !node.IsList() && node.Default() != node
}

// findError returns the error that v is, or nil.
func (v vertex) findError() cueerrors.Error {
	if failure := unwrapNode(v.node).DerefValue().Bottom(); failure != nil {
		return failure.Err
	}
	return nil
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

// sources yields the fields and expressions that v was unified from.
func (v vertex) sources() iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) {
		for conjunct := range unwrapNode(v.node).LeafConjuncts() {
			if source := conjunct.Source(); source != nil && !yield(source) {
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

// literals yields the struct literals that v was unified from.
func (v vertex) literals() iter.Seq[*ast.StructLit] {
	return func(yield func(*ast.StructLit) bool) {
		for _, info := range unwrapNode(v.resolve().node).Structs {
			if literal, ok := info.Src.(*ast.StructLit); ok && literal != nil && !yield(literal) {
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
			if !yield(source, wrapNode(*v.root, alone)) {
				return
			}
		}
	}
}

// listExpressions yields the expressions that v was unified from, without evaluating them.
func listExpressions(v cue.Value) iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) {
		for conjunct := range v.Core().V.LeafConjuncts() {
			if source := conjunct.Elem().Source(); source != nil && !yield(source) {
				return
			}
		}
	}
}

// findScalarSource returns the literal or expression that made a scalar, however it was passed on.
// It may return nil.
func findScalarSource(v cue.Value) ast.Node { return v.Core().V.DerefValue().Value().Source() }

// countArcs returns the number of items, fields of every sort and let clauses of v.
func countArcs(v cue.Value) int { return len(v.Core().V.Arcs) }

// measureDepth returns the length of the path of v, as an error inside of v has it.
func measureDepth(v cue.Value) int { return len(v.Core().V.Path()) }

// countNodes returns the number of fields and items in a value, without shared ones.
func countNodes(v cue.Value) int {
	count := 1
	for pending := slices.Clone(v.Core().V.Arcs); len(pending) > 0; count++ {
		last := len(pending) - 1
		pending = append(pending[:last], pending[last].Arcs...)
	}
	return count
}

// listClosedFailures yields the errors of fields in v that a closed struct outside of v raised.
func listClosedFailures(v cue.Value) iter.Seq[cueerrors.Error] {
	return func(yield func(cueerrors.Error) bool) {
		nodes := slices.Clone(v.Core().V.Arcs)
		for i := 0; i < len(nodes); i++ {
			nodes = append(nodes, nodes[i].Arcs...)
		}

		for _, node := range nodes {
			failure := node.Bottom()
			if failure == nil || failure.Node == nil || failure.Err == nil || node.IsConstraint() {
				continue
			}

			isOutside := !failure.Node.IsOpenStruct() && !slices.Contains(nodes, failure.Node)
			if isOutside && !yield(failure.Err) {
				return
			}
		}
	}
}

// filterFields returns a shallow copy of an evaluated struct. It has the node that choose
// returns for each field, and lacks the field if that is nil.
func filterFields(v cue.Value, choose func(field vertex) coreNode) cue.Value {
	core := v.Core()
	original := core.V.DerefValue()

	filtered := *original
	filtered.Label = core.V.Label
	filtered.Arcs = nil

	for _, arc := range original.Arcs {
		if arc.Label.IsLet() {
			continue
		}
		if chosen := choose(vertex{&v, arc}); chosen != nil {
			filtered.Arcs = append(filtered.Arcs, unwrapNode(chosen))
		}
	}
	return wrapNode(v, &filtered)
}

// parts yields the elements or fields of a value, and the default of each.
//
// Value.Fields sorts the fields as they were written, which takes a fifth of the time of a
// program, and Context.Encode allocates an evaluator for each value, which takes a third of
// its memory. So parts reuses one value, whose vertex stands for each field in turn.
func (e *exporter) parts(v cue.Value) iter.Seq2[part, cue.Value] {
	return func(yield func(part, cue.Value) bool) {
		inner := v.Core()
		if !e.window.Exists() {
			own := *inner.V
			e.window = wrapNode(v, &own)
		}

		at := e.window.Core().V
		for _, arc := range inner.V.Arcs {
			p := part{item: arc.Label.IsInt()}
			if !p.item && (!arc.Label.IsString() || arc.IsConstraint()) {
				continue // a definition, hidden, a let clause, or an optional field
			}
			if arc.Status() != inner.V.Status() {
				wrapNode(v, arc) // evaluates it
			}

			if !p.item {
				*at = *arc
				p.name = arc.Label.StringValue(inner.R)
				p.key = labelPlace(e.window)
			}

			at.BaseValue = arc // the window shares the value of the field
			value, _ := e.window.Default()
			if !yield(p, value) {
				return
			}
		}
	}
}
