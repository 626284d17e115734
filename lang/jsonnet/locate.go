package jsonnet

import (
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// locate infers the positions of v, which is go-jsonnet's value of node.
func (r *resolver) locate(v *lang.Value, node ast.Node, entry string) {
	r.place(v, r.result(node), diag.Position{File: entry})
}

// result finds the expressions that may make a program's result, which may be a
// function's.
func (r *resolver) result(node ast.Node) []thunk {
	candidates := r.follow(thunk{node: node}, 0)
	var bodies []thunk
	for _, c := range candidates {
		if f, ok := c.node.(*ast.Function); ok {
			body := thunk{f.Body, arguments(f, c.env, ast.Arguments{}, nil)}
			bodies = append(bodies, r.follow(body, 0)...)
		}
	}
	return append(bodies, candidates...)
}

// place gives v and all inside it the positions of the first candidate that
// fits, or else the one around it.
func (r *resolver) place(v *lang.Value, candidates []thunk, around diag.Position) {
	v.Pos = around
	for _, c := range candidates {
		if p := syntax.Position(c.node.Loc()); fits(v.Kind, c.node) && p.IsValid() && !lang.IsLibrary(p.File) {
			v.Pos = p
			break
		}
	}
	switch v.Kind {
	case lang.Object:
		for i := range v.Fields {
			r.placeField(&v.Fields[i], candidates, v.Pos)
		}
	case lang.List:
		r.placeItems(v, candidates)
	}
}

func (r *resolver) placeField(f *lang.Field, objects []thunk, around diag.Position) {
	f.Pos = around
	var bodies []thunk
	for i, member := range r.fields(objects, f.Name) {
		p := syntax.Position(&member.loc)
		if i == 0 && p.IsValid() && !lang.IsLibrary(p.File) {
			f.Pos = p
		}
		bodies = append(bodies, r.follow(member.body, 0)...)
	}
	r.place(&f.Value, bodies, f.Pos)
}

func (r *resolver) placeItems(v *lang.Value, candidates []thunk) {
	for i, found := range r.followItems(len(v.Items), candidates) {
		r.place(&v.Items[i], found, v.Pos)
	}
}

// followItems returns the candidates for each of n elements, given those for the list.
func (r *resolver) followItems(n int, candidates []thunk) [][]thunk {
	var items []thunk
	every := false
	for _, c := range candidates {
		items, every = r.elements(c, 0)
		if every || len(items) == n {
			break
		}
		items = nil
	}
	found := make([][]thunk, n)
	for i := range found {
		switch {
		case every && len(items) > 0:
			found[i] = r.follow(items[0], 0)
		case i < len(items):
			found[i] = r.follow(items[i], 0)
		}
	}
	return found
}

// fits reports whether an expression may have made a value of this kind.
func fits(k lang.Kind, n ast.Node) bool {
	switch n.(type) {
	case *ast.DesugaredObject:
		return k == lang.Object
	case *ast.Array:
		return k == lang.List
	case *ast.LiteralString:
		return k == lang.String
	case *ast.LiteralNumber:
		return k == lang.Number
	case *ast.LiteralBoolean:
		return k == lang.Bool
	case *ast.LiteralNull:
		return k == lang.Null
	case *ast.Function, *ast.Error:
		return false
	}
	return true
}
