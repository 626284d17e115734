package fieldgraph

import (
	"fmt"
	"slices"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// place is a position in any file.
type place struct {
	filename     string
	line, column int
}

func newPlace(pos token.Pos) place {
	p := pos.Position()
	return place{p.Filename, p.Line, p.Column}
}

// isPlainData reports whether an embedded value is free of references.
func isPlainData(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return true
	case *ast.UnaryExpr:
		return isPlainData(e.X)
	case *ast.ListLit:
		return !slices.ContainsFunc(e.Elts, func(item ast.Expr) bool { return !isPlainData(item) })

	case *ast.StructLit:
		return !slices.ContainsFunc(e.Elts, func(d ast.Decl) bool {
			f, ok := d.(*ast.Field)
			return !isInert(d) && (!ok || !isPlainData(f.Value))
		})
	}
	return false
}

// newDataDeclaration returns a field or an item of embedded data. It has no text in the
// embedding file, and is sorted to the end of the declaration that embeds it.
func newDataDeclaration(at site, n ast.Node, index int) *declaration {
	order := slices.Concat(at.parent.order, []int{index})
	return &declaration{site: at, node: n, start: at.parent.end, end: at.parent.end, order: order}
}

// addDataNode adds a node of embedded data to the digest. The syntax tree stands in for the
// text, because a YAML alias repeats nodes from anywhere in its file.
func (s *scanner) addDataNode(n ast.Node) {
	s.addText(fmt.Sprintf("%T", n))
	switch n := n.(type) {
	case *ast.Ident:
		s.addText(n.Name)
	case *ast.BasicLit:
		s.addText(n.Value)
	case *ast.UnaryExpr:
		s.addText(n.Op.String())
	}

	at := newPlace(n.Pos())
	s.addText(at.filename)
	s.addNumber(at.column)
	if at.line > 0 {
		s.addNumber(at.line - s.piece.node.Pos().Line())
	}

	if s.piece.places == nil {
		s.piece.places = map[place]bool{}
	}
	s.piece.places[at] = true
}

// addData adds a node of embedded data with all that is in it, except for comments.
func (s *scanner) addData(n ast.Node) {
	enter := func(n ast.Node) bool {
		if _, isComment := n.(*ast.CommentGroup); isComment {
			return false
		}
		s.addDataNode(n)
		return true
	}
	ast.Walk(n, enter, func(ast.Node) { s.addText("end") })
}
