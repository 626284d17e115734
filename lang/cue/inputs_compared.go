package cue

import (
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
)

// findComparisons lists where a package compares a tagged field with a constant string.
func findComparisons(files []*ast.File) (found []lang.InputComparison) {
	r := newStaticResolver(files)
	compare := func(operand, constant ast.Expr) {
		input := r.resolve(operand)
		if input.tag == nil || input.tag.kind != "string" {
			return
		}

		other := r.resolve(constant)
		if other.text != "" && other.tag == nil && other.text != input.defaultText {
			found = append(found, lang.InputComparison{Input: input.tag.name, Shorts: input.tag.shorts, Text: other.text, Pos: position(constant.Pos())})
		}
	}

	for _, f := range files {
		ast.Walk(f, nil, func(n ast.Node) {
			switch x := n.(type) {
			case *ast.BinaryExpr:
				if x.Op == token.EQL || x.Op == token.NEQ {
					compare(x.X, x.Y)
					compare(x.Y, x.X)
				}
			case *ast.CallExpr:
				for _, item := range listSearchedItems(x) {
					compare(x.Args[1], item)
				}
			}
		})
	}
	return found
}

// listSearchedItems returns a and b of list.Contains([a, b], x).
func listSearchedItems(call *ast.CallExpr) []ast.Expr {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) != 2 {
		return nil
	}

	name, _, _ := ast.LabelName(function.Sel)
	if list, ok := call.Args[0].(*ast.ListLit); ok && name == "Contains" {
		return list.Elts
	}
	return nil
}
