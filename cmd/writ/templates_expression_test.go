package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// ciContext evaluates the expressions of GitHub's workflows and GitLab's rules, as far as the
// templates use them. It maps names and calls to their values. False and null are "".
type ciContext map[string]string

var (
	ciPlaceholder = regexp.MustCompile(`\$\{\{.*?\}\}`)
	// ciToGo rewrites an expression in Go's syntax, where select is a keyword.
	ciToGo = strings.NewReplacer("${{", "", "}}", "", "$", "", "'", `"`, ".select.", ".select_.")
)

// expand replaces each ${{ EXPRESSION }} in text.
func (c ciContext) expand(t *testing.T, text string) string {
	t.Helper()
	return ciPlaceholder.ReplaceAllStringFunc(text, func(expression string) string { return c.evaluate(t, expression) })
}

func (c ciContext) evaluate(t *testing.T, expression string) string {
	t.Helper()
	node, err := parser.ParseExpr(ciToGo.Replace(expression))
	if err != nil {
		t.Fatalf("parse %s: %v", expression, err)
	}
	return c.evaluateNode(t, node)
}

func (c ciContext) evaluateNode(t *testing.T, node ast.Expr) string {
	t.Helper()
	switch node := node.(type) {
	case *ast.BasicLit:
		return strings.Trim(node.Value, `"`)
	case *ast.Ident, *ast.SelectorExpr, *ast.CallExpr:
		return c[strings.ReplaceAll(types.ExprString(node), ".select_.", ".select.")]
	case *ast.ParenExpr:
		return c.evaluateNode(t, node.X)
	case *ast.UnaryExpr:
		return formatCondition(c.evaluateNode(t, node.X) == "")
	case *ast.BinaryExpr:
		left := c.evaluateNode(t, node.X)
		right := c.evaluateNode(t, node.Y)
		switch node.Op {
		case token.EQL, token.NEQ:
			return formatCondition((left == right) == (node.Op == token.EQL))
		case token.LAND, token.LOR:
			if (left != "") == (node.Op == token.LAND) {
				return right
			}
			return left
		}
	}

	t.Fatalf("unsupported expression %s", types.ExprString(node))
	return ""
}

func formatCondition(holds bool) string {
	if holds {
		return "true"
	}
	return ""
}
