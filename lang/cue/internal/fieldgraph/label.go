package fieldgraph

import (
	"regexp"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
	"cuelang.org/go/cue/token"
	"golang.org/x/text/unicode/norm"
)

// label names a field. The hidden field _a differs from the regular field "_a".
type label struct {
	name string
	// isRegular is false for hidden fields and definitions.
	isRegular bool
}

func newIdentLabel(name string) label {
	return label{name, !strings.HasPrefix(name, "_") && !strings.HasPrefix(name, "#")}
}

// parseLabel returns the name that a label, selector or index spells out.
func parseLabel(n ast.Node) (label, bool) {
	switch n := n.(type) {
	case *ast.Alias:
		return parseLabel(n.Expr)
	case *ast.Ident:
		return newIdentLabel(n.Name), norm.NFC.IsNormalString(n.Name)
	case *ast.BasicLit:
		name, ok := unquote(n)
		// CUE normalizes some labels, so two spellings may name one field.
		return label{name, true}, ok && norm.NFC.IsNormalString(name)
	}
	return label{}, false
}

func unquote(e ast.Expr) (string, bool) {
	text, ok := e.(*ast.BasicLit)
	if !ok || text.Kind != token.STRING {
		return "", false
	}

	value, err := literal.Unquote(text.Value)
	return value, err == nil
}

// trimFragment returns the text of an interpolation between two of its expressions. It fails
// for other quotes than a single ", and for escapes.
func trimFragment(e ast.Expr, isFirst, isLast bool) (string, bool) {
	fragment, ok := e.(*ast.BasicLit)
	if !ok {
		return "", false
	}

	prefix, suffix := ")", `\(`
	if isFirst {
		prefix = `"`
	}
	if isLast {
		suffix = `"`
	}

	text, hasPrefix := strings.CutPrefix(fragment.Value, prefix)
	text, hasSuffix := strings.CutSuffix(text, suffix)
	return text, hasPrefix && hasSuffix && !strings.ContainsAny(text, "\"\\\n")
}

func (l label) isDefinition() bool {
	return !l.isRegular && strings.HasPrefix(strings.TrimPrefix(l.name, "_"), "#")
}

func (l label) String() string {
	if l.isRegular && ast.StringLabelNeedsQuoting(l.name) {
		return strconv.Quote(l.name)
	}
	return l.name
}

func isAliased(f *ast.Field) bool {
	_, ok := f.Label.(*ast.Alias)
	return ok
}

func unwrapAlias(n ast.Node) ast.Node {
	if alias, ok := n.(*ast.Alias); ok {
		return alias.Expr
	}
	return n
}

func isPattern(f *ast.Field) bool {
	_, ok := unwrapAlias(f.Label).(*ast.ListLit)
	return ok
}

// isLabelAlias reports whether a name in the scope of a pattern is the N of [N=string].
func isLabelAlias(pattern *ast.Field, name *ast.Ident) bool {
	list, ok := unwrapAlias(pattern.Label).(*ast.ListLit)
	if !ok || len(list.Elts) != 1 {
		return false
	}

	alias, ok := list.Elts[0].(*ast.Alias)
	return ok && alias.Expr == name.Node
}

// matchesAll reports whether a field is the pattern [string] or [_].
func matchesAll(f *ast.Field) bool {
	list, ok := unwrapAlias(f.Label).(*ast.ListLit)
	if !ok || len(list.Elts) != 1 {
		return false
	}

	name, ok := unwrapAlias(list.Elts[0]).(*ast.Ident)
	return ok && name.Node == nil && (name.Name == "string" || name.Name == "_")
}

func isDynamic(f *ast.Field) bool {
	switch f.Label.(type) {
	case *ast.ParenExpr, *ast.Interpolation:
		return true
	}
	return false
}

// mayMatch reports whether a pattern or a dynamic field may apply to a label.
func mayMatch(f *ast.Field, l label) bool {
	if !l.isRegular {
		return false
	}

	pattern, ok := unwrapAlias(f.Label).(*ast.ListLit)
	if !ok || len(pattern.Elts) != 1 {
		return true
	}
	bound, ok := unwrapAlias(pattern.Elts[0]).(*ast.UnaryExpr)
	if !ok || bound.Op != token.MAT {
		return true
	}

	expression, ok := unquote(bound.X)
	matches, err := regexp.MatchString(expression, l.name)
	return matches || !ok || err != nil
}
