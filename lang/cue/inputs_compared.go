package cue

import (
	"slices"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"

	"github.com/writ-dev/writ/lang"
)

// findComparisons lists where a package compares a tagged field with a constant string.
// It also reports the given strings that the package compares only with booleans or numbers.
func findComparisons(files []*ast.File, given map[string]string) (found []lang.InputComparison, mistyped []lang.MissedInput) {
	r := newStaticResolver(files)
	acceptsString := map[string]bool{}
	compare := func(operand, constant ast.Expr) {
		input := r.resolve(operand)
		if input.tag == nil || input.tag.kind != "string" {
			return
		}

		name := input.tag.name
		if text, kind := readConstant(constant); kind != "" && isMistyped(given[name], text, kind) {
			hint := "declare its type, as in @tag(" + name + ",type=" + kind + "), or compare with a string"
			mistyped = append(mistyped, lang.DescribeMistypedInput(name, position(constant.Pos()), "so it never equals "+text, hint))
		}

		other := r.resolve(constant)
		acceptsString[name] = acceptsString[name] || other.text != ""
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
	return found, slices.DeleteFunc(mistyped, func(m lang.MissedInput) bool { return acceptsString[m.Input] })
}

// readConstant returns the text of a boolean or a number, and its type as in @tag.
func readConstant(e ast.Expr) (text, kind string) {
	lit, ok := e.(*ast.BasicLit)
	if !ok {
		return "", ""
	}

	kinds := map[token.Token]string{token.TRUE: "bool", token.FALSE: "bool", token.INT: "int", token.FLOAT: "number"}
	return lit.Value, kinds[lit.Kind]
}

// isMistyped reports whether a string was meant to have the type of a constant. The
// constants false and 0 may instead stand for an input that is not given.
func isMistyped(value, constant, kind string) bool {
	_, err := inputLiteral(value, kind)
	mayBeSentinel := constant == "false" || constant == "0"
	return err == nil && (!mayBeSentinel || value == constant)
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
