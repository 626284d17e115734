package fieldgraph

import (
	"slices"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
	"cuelang.org/go/cue/token"
	"golang.org/x/text/unicode/norm"
)

// maxKeySteps bounds the search for one key, whose references may form a cycle.
const maxKeySteps = 2000

// binding tells what the names in a piece stand for in one use of the piece. The zero value
// knows only constants.
type binding struct {
	// matches are the patterns that are being applied, from the outermost to the innermost.
	matches []match

	// loop is in its iteration for entry.
	loop  *loop
	entry *field

	// target is the struct that the piece is unified into, and origin is the declaration that
	// unifies it. The fields of the literals among conjuncts are members of target.
	target    *field
	origin    *declaration
	conjuncts []ast.Node
}

// match is a pattern with the member that it is applied to.
type match struct {
	pattern *ast.Field
	member  *field
}

// findLabel returns the label that a key denotes, if the syntax decides it.
//
// It looks for a conjunct that is a string. Whatever else is unified with that conjunct, the
// key is that string or an error, and an error does not depend on the table.
func (b binding) findLabel(key ast.Expr) (label, bool) {
	search := keySearch{stepsLeft: maxKeySteps}
	text, ok := search.findText(b, key, nil)
	return label{text, true}, ok && norm.NFC.IsNormalString(text)
}

// keySearch evaluates a key. Its methods return the string at a path inside of a value.
type keySearch struct{ stepsLeft int }

func (s *keySearch) findText(b binding, e ast.Expr, path []label) (string, bool) {
	s.stepsLeft--
	if s.stepsLeft < 0 {
		return "", false
	}

	for _, operand := range splitConjunction(e) {
		if text, ok := s.findText(b, operand, path); ok {
			return text, true
		}
	}

	switch e := e.(type) {
	case *ast.Ident:
		return s.findInName(b, e, path)
	case *ast.StructLit:
		return s.findInLiteral(b, e, path)

	case *ast.SelectorExpr:
		if l, ok := parseLabel(e.Sel); ok {
			return s.findText(b, e.X, slices.Concat([]label{l}, path))
		}
	}

	if len(path) > 0 {
		return "", false
	}
	return s.computeText(b, e)
}

// computeText evaluates a string literal, a concatenation or an interpolation.
func (s *keySearch) computeText(b binding, e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		quotes, _, _, err := literal.ParseQuotes(e.Value, e.Value)
		if err != nil || !quotes.IsDouble() {
			return "", false
		}
		return unquote(e)

	case *ast.BinaryExpr:
		if e.Op != token.ADD {
			return "", false
		}
		left, hasLeft := s.findText(b, e.X, nil)
		right, hasRight := s.findText(b, e.Y, nil)
		return left + right, hasLeft && hasRight

	case *ast.Interpolation:
		return s.interpolate(b, e)
	}
	return "", false
}

// interpolate understands only "a\(b)c" without other escapes.
func (s *keySearch) interpolate(b binding, e *ast.Interpolation) (string, bool) {
	var text []byte
	for i, element := range e.Elts {
		var piece string
		var ok bool
		if i%2 == 0 {
			piece, ok = trimFragment(element, i == 0, i == len(e.Elts)-1)
		} else {
			piece, ok = s.findText(b, element, nil)
		}

		if !ok {
			return "", false
		}
		text = append(text, piece...)
	}
	return string(text), true
}

func (s *keySearch) findInLiteral(b binding, e *ast.StructLit, path []label) (string, bool) {
	if len(path) == 0 {
		return "", false
	}

	for _, d := range e.Elts {
		f, ok := d.(*ast.Field)
		if !ok || f.Constraint != token.ILLEGAL {
			continue
		}
		if l, ok := parseLabel(f.Label); !ok || l != path[0] {
			continue
		}

		if text, ok := s.findText(b, f.Value, path[1:]); ok {
			return text, true
		}
	}
	return "", false
}

func (s *keySearch) findInName(b binding, name *ast.Ident, path []label) (string, bool) {
	switch scope := name.Scope.(type) {
	case *ast.Field:
		i := slices.IndexFunc(b.matches, func(m match) bool { return m.pattern == scope })
		if i < 0 || len(path) > 0 || !isLabelAlias(scope, name) {
			return "", false
		}
		return b.matches[i].member.label.name, true

	case *ast.ForClause:
		return s.findInVariable(b, name, path)
	case *ast.LetClause:
		return s.findInOther(b, scope.Expr, path)
	}

	var value ast.Expr
	switch declared := name.Node.(type) {
	case *ast.LetClause:
		return s.findInOther(b, declared.Expr, path)
	case ast.Expr:
		value = declared
	default:
		return "", false
	}

	if text, ok := s.findInOther(b, value, path); ok {
		return text, true
	}
	if b.target == nil || !slices.Contains(b.conjuncts, name.Scope) {
		return "", false
	}
	return s.findInTarget(b, slices.Concat([]label{newIdentLabel(name.Name)}, path))
}

// findInOther searches the value that a name refers to. If that is a struct, it is not
// unified into the target, even if the piece declares it.
func (s *keySearch) findInOther(b binding, value ast.Expr, path []label) (string, bool) {
	if len(path) > 0 {
		b.target = nil
	}
	return s.findText(b, value, path)
}

func (s *keySearch) findInVariable(b binding, name *ast.Ident, path []label) (string, bool) {
	if b.loop == nil || name.Scope != b.loop.clause {
		return "", false
	}
	if name.Node == b.loop.clause.Value {
		return s.findInDeclarations(b.entry, path)
	}
	return b.entry.label.name, len(path) == 0 && b.entry.label.isRegular
}

// findInTarget searches the declarations that are certain to apply to the target.
func (s *keySearch) findInTarget(b binding, path []label) (string, bool) {
	f := b.target
	b.target = nil

	if text, ok := s.findText(b, b.origin.findValue(), path); ok {
		return text, true
	}
	if text, ok := s.findInDeclarations(f, path); ok {
		return text, true
	}
	if !f.label.isRegular {
		return "", false
	}

	for _, d := range f.parent.wildcards {
		syntax := d.node.(*ast.Field)
		if d.isGuarded() || !matchesAll(syntax) {
			continue
		}
		if text, ok := s.findText(binding{matches: []match{{syntax, f}}}, syntax.Value, path); ok {
			return text, true
		}
	}

	// A member that only one iteration declares does not exist without it.
	if len(f.declarations) == 0 && len(f.generators) == 1 && f.parent.hasKnownMembers {
		only := f.generators[0]
		return s.findText(binding{loop: only.generator, entry: only.entry}, only.findValue(), path)
	}
	return "", false
}

func (s *keySearch) findInDeclarations(f *field, path []label) (string, bool) {
	for _, d := range f.declarations {
		if d.isGuarded() {
			continue
		}
		if text, ok := s.findText(binding{}, d.findValue(), path); ok {
			return text, true
		}
	}
	return "", false
}
