package fieldgraph

import (
	"cuelang.org/go/cue/ast"
)

// step is a selector or an index of a reference.
type step struct {
	label label
	// key is an index that is not a string literal. The label is then empty.
	key ast.Expr
}

// lookup is a reference with a computed index, such as images[name].tag.
type lookup struct {
	// table is the opened struct that the first step indexes.
	table *field
	steps []step
}

// splitReference takes apart an expression such as a.b[c]. It returns nil for others.
func splitReference(e ast.Expr) (*ast.Ident, []step) {
	var operand ast.Expr
	var last step

	switch e := e.(type) {
	case *ast.Ident:
		return e, nil

	case *ast.SelectorExpr:
		l, ok := parseLabel(e.Sel)
		if !ok {
			return nil, nil
		}
		operand = e.X
		last.label = l

	case *ast.IndexExpr:
		operand = e.X
		last = parseIndex(e.Index)

	default:
		return nil, nil
	}

	name, steps := splitReference(operand)
	return name, append(steps, last)
}

func parseIndex(index ast.Expr) step {
	if text, ok := index.(*ast.BasicLit); ok {
		if l, ok := parseLabel(text); ok {
			return step{label: l}
		}
	}
	return step{key: index}
}

// descend follows steps for as long as it can see inside the struct and knows the key.
// It returns the field that it has reached, and the steps that remain.
func (g *Graph) descend(f *field, steps []step, b binding) (*field, []step) {
	for ; len(steps) > 0 && g.open(f); steps = steps[1:] {
		l := steps[0].label
		if key := steps[0].key; key != nil {
			var isKnown bool
			l, isKnown = b.findLabel(key)
			if !isKnown {
				break
			}
		}
		f = f.ensureMember(l)
	}
	return f, steps
}

// findOwner returns the struct around a declaration that declares a name. It returns nil for
// labels, predeclared names, loop variables and names inside of the declaration.
func (g *Graph) findOwner(d *declaration, name *ast.Ident) *field {
	if name.Scope == nil {
		// Only the compiler resolves an aliased field of another file.
		f := g.root.members[newIdentLabel(name.Name)]
		if f != nil && f.hasAlias {
			return g.root
		}
		return nil
	}

	for ; d != nil; d = d.parent {
		if d.scope == name.Scope {
			return d.owner
		}
	}
	return nil
}

// appendConjuncts appends the expressions that are unified into the struct that e denotes:
// its operands, and what its literals embed.
func appendConjuncts(all []ast.Node, e ast.Expr) []ast.Node {
	if operands := splitConjunction(e); operands != nil {
		for _, operand := range operands {
			all = appendConjuncts(all, operand)
		}
		return all
	}

	all = append(all, e)
	literal, ok := e.(*ast.StructLit)
	if !ok {
		return all
	}

	for _, d := range literal.Elts {
		switch d := d.(type) {
		case *ast.EmbedDecl:
			all = appendConjuncts(all, d.Expr)
		case *ast.Comprehension:
			all = appendConjuncts(all, d.Value)
		}
	}
	return all
}
