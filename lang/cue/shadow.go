package cue

import (
	"cmp"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang/diag"
)

// blameScope tells of names that mean a field around them, when another one further out
// was meant: in labels: {name: name} the second name is the first.
func (l *loader) blameScope(list diag.List) {
	var src *sources
	for i := range list {
		d := &list[i]
		itself := d.Code == notAllowed || d.Message == "incomplete value _"
		f := l.files[d.Pos.File]
		if f == nil || !itself && d.Code != structuralCycle && !strings.Contains(d.Message, "undefined field") && !strings.Contains(d.Message, "cycle with field") {
			continue
		}
		if src == nil {
			src = newSources(l)
		}
		if name, meant := src.hidden(f, d.Pos, itself); meant != nil {
			d.Notes = append(d.Notes, diag.Note{Pos: position(meant.Pos()), Text: "this " + name + " is shadowed there by the field " + name + " that encloses it"})
			d.Hint = "to refer to it, write let outer = " + name + " beside it, and use outer"
		}
	}
}

// hidden finds a name in the field at a position that means a field around it, or that
// field itself, and the field further out that it hides.
func (s *sources) hidden(f *ast.File, at diag.Position, itself bool) (name string, meant *ast.Field) {
	ast.Walk(f, func(n ast.Node) bool {
		if field, ok := n.(*ast.Field); ok && !within(at, field) {
			return false
		}
		if ident, ok := n.(*ast.Ident); ok && meant == nil && !s.names(ident) && (!itself || s.findParent(ident) == ast.Node(s.fieldOf(ident))) {
			name, meant = ident.Name, s.beyond(ident)
		}
		return meant == nil
	}, nil)
	return name, meant
}

// beyond is the field that a name would mean if it did not mean one around it.
func (s *sources) beyond(ident *ast.Ident) *ast.Field {
	field, around := s.fieldOf(ident), false
	for p := range s.outer(ident) {
		around = around || p == ast.Node(field)
	}
	if field == nil || !around {
		return nil
	}
	for p := range s.outer(s.findParent(field)) {
		switch x := p.(type) {
		case *ast.StructLit:
			if f := declared(x.Elts, ident.Name); f != nil {
				return f
			}
		case *ast.File:
			return s.topField(x, ident.Name)
		}
	}
	return nil
}

// names reports whether an identifier is the name of a field, and no reference.
func (s *sources) names(ident *ast.Ident) bool {
	switch x := s.findParent(ident).(type) {
	case *ast.Field:
		return x.Label == ast.Label(ident)
	case *ast.SelectorExpr:
		return x.Sel == ast.Label(ident)
	}
	return false
}

// within reports whether a position is in a field.
func within(at diag.Position, f *ast.Field) bool {
	before := func(p token.Pos) bool {
		begin := position(p)
		return cmp.Or(cmp.Compare(begin.Line, at.Line), cmp.Compare(begin.Column, at.Column)) <= 0
	}
	return before(f.Pos()) && !before(end(f))
}

// end is where a field ends, without the attributes that a meter added.
func end(n ast.Node) token.Pos {
	switch x := n.(type) {
	case *ast.Field:
		return end(x.Value)
	case *ast.StructLit:
		if !x.Rbrace.IsValid() && len(x.Elts) > 0 { // as in a: b: 1
			return end(x.Elts[0])
		}
	}
	return n.End()
}
