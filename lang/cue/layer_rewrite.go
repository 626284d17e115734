package cue

import (
	"strconv"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// This file gives one disjunction the priority of its layer, and has CUE apply it after the
// disjunctions of lower layers.

// delayPerRank is the number of references before a disjunction for each rank. A lower
// layer's default may be behind fewer references than that, and is still applied first.
const delayPerRank = 6

// delayPrefix starts the names of those references.
const delayPrefix = "writDelay"

// raisedDefault is a disjunction in a syntax tree, with the two contents that it can have.
type raisedDefault struct {
	node               *ast.BinaryExpr
	written, rewritten ast.BinaryExpr
}

// raiseDefault prepares the rewrite of a disjunction D to {d0: D, d1: d0, d2: d1}.d2 & _.
// The operator keeps the type of the node, so that it can be replaced in place.
func raiseDefault(disjunction *ast.BinaryExpr, rank int) raisedDefault {
	start := disjunction.Pos()
	chain := &ast.StructLit{Lbrace: start}
	link := moveStart(disjunction, withPriority(start, int8(rank)))

	var name string
	for i := range rank * delayPerRank {
		name = delayPrefix + strconv.Itoa(i)
		chain.Elts = append(chain.Elts, &ast.Field{Label: ast.NewIdent(name), Value: link})
		link = &ast.Ident{Name: name, Scope: chain, Node: link}
	}

	return raisedDefault{
		node:      disjunction,
		written:   *disjunction,
		rewritten: ast.BinaryExpr{X: ast.NewSel(chain, name), Op: token.AND, Y: ast.NewIdent("_")},
	}
}

// withPriority returns the same position in a twin of its file. CUE takes the priority of a
// disjunction from the file of its first token.
func withPriority(pos token.Pos, priority int8) token.Pos {
	file := pos.File()
	if file == nil {
		return pos
	}

	twin := token.NewFile(file.Name(), -1, file.Size())
	twin.SetLines(file.Lines())
	setPriority(twin, priority)
	return twin.Pos(pos.Offset(), pos.RelPos())
}

// moveStart returns a copy of a disjunction that starts at pos, and shares its alternatives.
func moveStart(x ast.Expr, pos token.Pos) ast.Expr {
	if isDisjunction(x) {
		moved := *x.(*ast.BinaryExpr)
		moved.X = moveStart(moved.X, pos)
		return &moved
	}

	if mark, ok := x.(*ast.UnaryExpr); ok && mark.Op == token.MUL {
		return &ast.UnaryExpr{OpPos: pos, Op: token.MUL, X: mark.X}
	}
	return &ast.ParenExpr{Lparen: pos, X: x}
}

func isDisjunction(n ast.Node) bool {
	binary, ok := n.(*ast.BinaryExpr)
	return ok && binary.Op == token.OR
}

// skipDelay returns the disjunction if v is a reference that delays one, and otherwise v.
func skipDelay(v cue.Value) cue.Value {
	for isDelay(expression(v)) {
		inner := dereference(v)
		if findNode(inner) == nil || findNode(inner) == findNode(v) {
			break
		}
		v = inner
	}
	return v
}

func isDelay(n ast.Node) bool {
	if selection, ok := n.(*ast.SelectorExpr); ok {
		n = selection.Sel
	}

	name, ok := n.(*ast.Ident)
	return ok && strings.HasPrefix(name.Name, delayPrefix) && !name.Pos().IsValid()
}
