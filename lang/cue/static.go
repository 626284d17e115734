package cue

import (
	"cmp"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"
	"cuelang.org/go/cue/token"
)

// staticValue is what the unconditional declarations of a value say about it.
type staticValue struct {
	tag *tag
	// text is the value if it is a constant string, and defaultText its default.
	text, defaultText string
	fields            map[string][]*ast.Field
	// bases are the values that it refers to.
	bases []*staticValue
	// members caches selectMember.
	members map[string]*staticValue
}

// maxSelections bounds the selections inside one another, which a structural cycle makes endless.
const maxSelections = 20

// staticResolver follows references within a package, without evaluating it.
type staticResolver struct {
	root  *staticValue
	known map[ast.Node]*staticValue
	depth int
}

func newStaticResolver(files []*ast.File) *staticResolver {
	r := &staticResolver{root: &staticValue{}, known: map[ast.Node]*staticValue{}}
	for _, f := range files {
		for _, d := range f.Decls {
			r.root.addFields(splitConjuncts(d))
		}
	}
	return r
}

func (s *staticValue) addFields(conjuncts []ast.Node) {
	for _, c := range conjuncts {
		field, ok := c.(*ast.Field)
		if !ok {
			continue
		}

		if s.fields == nil {
			s.fields = map[string][]*ast.Field{}
		}
		name := readLabel(field)
		s.fields[name] = append(s.fields[name], field)
	}
}

func (s *staticValue) addBase(base *staticValue) {
	s.tag = cmp.Or(s.tag, base.tag)
	s.text = cmp.Or(s.text, base.text)
	s.defaultText = cmp.Or(s.defaultText, base.defaultText)
	if len(base.fields)+len(base.bases) > 0 {
		s.bases = append(s.bases, base)
	}
}

func (r *staticResolver) resolve(n ast.Node) *staticValue {
	if s, ok := r.known[n]; ok {
		return s
	}
	s := &staticValue{}
	r.known[n] = s // a cycle ends here

	conjuncts := splitConjuncts(n)
	s.addFields(conjuncts)

	for _, c := range conjuncts {
		switch x := c.(type) {
		case *ast.BasicLit:
			s.text, _ = literal.Unquote(x.Value) // "" unless it is a string
		case *ast.BinaryExpr:
			if x.Op == token.OR {
				s.defaultText = cmp.Or(s.defaultText, r.resolve(x.X).defaultText, r.resolve(x.Y).defaultText)
			}
		case *ast.UnaryExpr:
			if x.Op == token.MUL {
				s.defaultText = r.resolve(x.X).text
			}
		case *ast.Interpolation:
			if inner := unwrapInterpolation(x); inner != nil {
				s.addBase(r.resolve(inner))
			}
		case *ast.Ident:
			s.addBase(r.resolveIdent(x))
		case *ast.SelectorExpr:
			name, _, _ := ast.LabelName(x.Sel)
			s.addBase(r.selectMember(r.resolve(x.X), name))
		case *ast.IndexExpr:
			if index := r.resolve(x.Index); index.tag == nil {
				s.addBase(r.selectMember(r.resolve(x.X), index.text))
			}
		}
	}
	return s
}

// unwrapInterpolation returns x of "\(x)", or nil if the string has more than that.
func unwrapInterpolation(s *ast.Interpolation) ast.Expr {
	opening, closing := s.Quotes()
	if len(s.Elts) == 3 && opening.Value == `"\(` && closing.Value == `)"` {
		return s.Elts[1]
	}
	return nil
}

func (r *staticResolver) resolveIdent(ident *ast.Ident) *staticValue {
	name := ident.Name
	switch declaration := ident.Node.(type) {
	case *ast.ImportSpec:
		return &staticValue{}
	case *ast.LetClause:
		return r.resolve(declaration.Expr)
	case *ast.Field: // an alias
		name = readLabel(declaration)
	}

	if isPackageScope(ident) {
		return r.selectMember(r.root, name)
	}
	if scope, ok := ident.Scope.(*ast.StructLit); ok {
		return r.selectMember(r.resolve(scope), name)
	}
	return &staticValue{}
}

func (r *staticResolver) selectMember(parent *staticValue, name string) *staticValue {
	if s, ok := parent.members[name]; ok {
		return s
	}

	s := &staticValue{}
	if name == "" || r.depth >= maxSelections {
		return s
	}
	r.depth++
	defer func() { r.depth-- }()

	if parent.members == nil {
		parent.members = map[string]*staticValue{}
	}
	parent.members[name] = s

	for _, field := range parent.fields[name] {
		if tags := listTags(field); len(tags) > 0 {
			s.tag = &tags[0]
		}

		// The fields of many declarations share one index.
		conjuncts := splitConjuncts(field.Value)
		s.addFields(conjuncts)
		for _, c := range conjuncts {
			if expr, ok := c.(ast.Expr); ok {
				s.addBase(r.resolve(expr))
			}
		}
	}

	for _, base := range parent.bases {
		s.addBase(r.selectMember(base, name))
	}
	return s
}

// isPackageScope reports whether no struct or clause around an identifier declares it.
func isPackageScope(ident *ast.Ident) bool {
	_, isFile := ident.Scope.(*ast.File)
	return isFile || ident.Scope == nil
}

// splitConjuncts returns the declarations and expressions that n unifies.
func splitConjuncts(n ast.Node) (conjuncts []ast.Node) {
	switch x := n.(type) {
	case *ast.ParenExpr:
		return splitConjuncts(x.X)
	case *ast.EmbedDecl:
		return splitConjuncts(x.Expr)
	case *ast.BinaryExpr:
		if x.Op == token.AND {
			return append(splitConjuncts(x.X), splitConjuncts(x.Y)...)
		}
	case *ast.StructLit:
		for _, d := range x.Elts {
			conjuncts = append(conjuncts, splitConjuncts(d)...)
		}
		return conjuncts
	}
	return []ast.Node{n}
}
