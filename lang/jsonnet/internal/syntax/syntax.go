// Package syntax reads positions and literals from go-jsonnet's desugared AST.
package syntax

import (
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang/diag"
)

// Position converts a location. It is invalid for generated code and for std.
func Position(l *ast.LocationRange) diag.Position {
	if l == nil || l.FileName == "" || strings.HasPrefix(l.FileName, "<") || !l.IsSet() {
		return diag.Position{}
	}
	return diag.Position{File: l.FileName, Line: l.Begin.Line, Column: max(l.Begin.Column, 1)}
}

// Locate returns where an expression is written. A desugared construct has no
// location of its own, but a part of it does.
func Locate(n ast.Node) ast.LocationRange {
	for range 10 {
		if n == nil || n.Loc().IsSet() {
			break
		}
		switch x := n.(type) {
		case *ast.Conditional:
			n = x.BranchTrue
		case *ast.Local:
			n = x.Body
		default:
			return *n.Loc()
		}
	}
	if n == nil {
		return ast.LocationRange{}
	}
	return *n.Loc()
}

// ReadString returns the content of a string literal, or "".
func ReadString(n ast.Node) string {
	if s, ok := n.(*ast.LiteralString); ok {
		return s.Value
	}
	return ""
}

// Text returns the source at a location.
func Text(l *ast.LocationRange) string {
	if l == nil || !l.IsSet() || l.File == nil {
		return ""
	}
	var b strings.Builder
	for n := l.Begin.Line; n <= l.End.Line && n <= len(l.File.Lines); n++ {
		line := l.File.Lines[n-1]
		from, to := 0, len(line)
		if n == l.Begin.Line {
			from = min(max(l.Begin.Column-1, 0), len(line))
		}
		if n == l.End.Line {
			to = min(max(l.End.Column-1, from), len(line))
		}
		b.WriteString(line[from:to])
	}
	return b.String()
}
