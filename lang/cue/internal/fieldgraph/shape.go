package fieldgraph

import (
	"slices"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/build"
)

// shape tells how a struct literal that is written elsewhere, such as in a definition,
// connects the members of the structs that it is unified with.
type shape struct {
	literal *ast.StructLit
	// links has, for each field and let clause, the siblings that it refers to.
	links map[label][]label
	// shared are the siblings that comprehension clauses and wildcards refer to.
	shared    []label
	wildcards []wildcard
}

// wildcard is a pattern or a dynamic field, with its package.
type wildcard struct {
	syntax   *ast.Field
	instance *build.Instance
}

// hasOnlyPatterns reports whether the shape constrains each member alone, and adds none.
func (s *shape) hasOnlyPatterns() bool {
	hasDynamic := slices.ContainsFunc(s.wildcards, func(w wildcard) bool { return !isPattern(w.syntax) })
	return len(s.links) == 0 && !hasDynamic
}

// shapeIndex resolves expressions to shapes.
type shapeIndex struct {
	// resolved has nil for a literal that cannot be resolved, or is being resolved.
	resolved map[*ast.StructLit][]*shape
	packages map[*build.Instance]*topLevel
}

// topLevel has the top-level declarations of a package.
type topLevel struct {
	values    map[label][]ast.Expr
	wildcards []*ast.Field
	// isOpaque means that any field may have more conjuncts.
	isOpaque bool
	resolved map[label]resolution
}

type resolution struct {
	shapes []*shape
	ok     bool
}

func newShapeIndex() shapeIndex {
	return shapeIndex{resolved: map[*ast.StructLit][]*shape{}, packages: map[*build.Instance]*topLevel{}}
}

// resolve returns all struct literals that an expression of a package unifies. It fails
// for anything but literals, top-level fields, errors and conjunctions of those.
func (x shapeIndex) resolve(e ast.Expr, in *build.Instance) ([]*shape, bool) {
	if operands := splitConjunction(e); operands != nil {
		return x.resolveAll(operands, in)
	}

	switch e := e.(type) {
	case *ast.StructLit:
		return x.resolveLiteral(e, in)

	case *ast.Ident:
		if isTopLevelField(e) {
			return x.resolveField(newIdentLabel(e.Name), in)
		}
		return nil, e.Name == "_"

	case *ast.SelectorExpr:
		l, ok := parseLabel(e.Sel)
		if imported := findImport(e.X, in); ok && imported != nil {
			return x.resolveField(l, imported)
		}
	}
	return nil, isError(e)
}

func isError(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok {
		name, ok := call.Fun.(*ast.Ident)
		return ok && name.Name == "error" && name.Node == nil
	}

	_, isBottom := e.(*ast.BottomLit)
	return isBottom
}

func isTopLevelField(name *ast.Ident) bool {
	switch name.Node.(type) {
	case *ast.LetClause, *ast.Field:
		return false
	}

	_, ok := name.Scope.(*ast.File)
	return ok
}

// findImport returns the package that an expression names, unless it is built in.
func findImport(e ast.Expr, in *build.Instance) *build.Instance {
	name, ok := e.(*ast.Ident)
	if !ok {
		return nil
	}
	spec, ok := name.Node.(*ast.ImportSpec)
	if !ok {
		return nil
	}

	path, _ := unquote(spec.Path)
	return in.LookupImport(path)
}

func (x shapeIndex) resolveAll(all []ast.Expr, in *build.Instance) ([]*shape, bool) {
	var shapes []*shape
	for _, e := range all {
		more, ok := x.resolve(e, in)
		if !ok {
			return nil, false
		}
		shapes = appendNew(shapes, more)
	}
	return shapes, true
}

func appendNew(shapes, more []*shape) []*shape {
	for _, s := range more {
		if !slices.Contains(shapes, s) {
			shapes = append(shapes, s)
		}
	}
	return shapes
}

func (x shapeIndex) resolveField(l label, in *build.Instance) ([]*shape, bool) {
	top := x.indexPackage(in)
	r, isKnown := top.resolved[l]
	if isKnown {
		return r.shapes, r.ok
	}
	top.resolved[l] = resolution{} // for a cycle

	hasWildcard := slices.ContainsFunc(top.wildcards, func(f *ast.Field) bool { return mayMatch(f, l) })
	if top.isOpaque || hasWildcard {
		return nil, false
	}

	r.shapes, r.ok = x.resolveAll(top.values[l], in)
	top.resolved[l] = r
	return r.shapes, r.ok
}

func (x shapeIndex) indexPackage(in *build.Instance) *topLevel {
	if top := x.packages[in]; top != nil {
		return top
	}

	top := &topLevel{values: map[label][]ast.Expr{}, resolved: map[label]resolution{}}
	for _, f := range in.Files {
		top.isOpaque = top.isOpaque || findExperiment(f) != nil
		top.add(f.Decls)
	}

	x.packages[in] = top
	return top
}

func (t *topLevel) add(all []ast.Decl) {
	for _, d := range all {
		switch d := d.(type) {
		case *ast.Field:
			if l, ok := parseLabel(d.Label); ok {
				t.values[l] = append(t.values[l], d.Value)
			} else {
				t.wildcards = append(t.wildcards, d)
			}

		case *ast.Comprehension:
			t.addEmbedded(d.Value)
			t.isOpaque = t.isOpaque || d.Fallback != nil

		case *ast.EmbedDecl:
			t.addEmbedded(d.Expr)
		case *ast.LetClause, *ast.Ellipsis:
		default:
			t.isOpaque = t.isOpaque || !isInert(d)
		}
	}
}

func (t *topLevel) addEmbedded(e ast.Expr) {
	if literal, ok := e.(*ast.StructLit); ok {
		t.add(literal.Elts)
	} else if !isError(e) {
		t.isOpaque = true
	}
}

func (x shapeIndex) resolveLiteral(literal *ast.StructLit, in *build.Instance) ([]*shape, bool) {
	if shapes, ok := x.resolved[literal]; ok {
		return shapes, shapes != nil
	}
	x.resolved[literal] = nil

	b := shapeBuilder{index: x, instance: in, own: &shape{literal: literal, links: map[label][]label{}}}
	if !b.addConjunct(literal) {
		return nil, false
	}

	x.resolved[literal] = append(b.embedded, b.own)
	return x.resolved[literal], true
}

// shapeBuilder reads one struct literal. Its methods report whether they understood it.
type shapeBuilder struct {
	index    shapeIndex
	instance *build.Instance
	own      *shape
	embedded []*shape
	// scopes are the literal, and those in it that declare fields of the same struct.
	scopes []ast.Node
}

func (b *shapeBuilder) addConjunct(e ast.Expr) bool {
	if operands := splitConjunction(e); operands != nil {
		return !slices.ContainsFunc(operands, func(operand ast.Expr) bool { return !b.addConjunct(operand) })
	}

	if literal, ok := e.(*ast.StructLit); ok {
		b.scopes = append(b.scopes, literal)
		return !slices.ContainsFunc(literal.Elts, func(d ast.Decl) bool { return !b.addDeclaration(d) })
	}

	shapes, ok := b.index.resolve(e, b.instance)
	b.embedded = appendNew(b.embedded, shapes)
	return ok
}

func (b *shapeBuilder) addDeclaration(d ast.Decl) bool {
	switch d := d.(type) {
	case *ast.Field:
		return b.addField(d)
	case *ast.EmbedDecl:
		return b.addConjunct(d.Expr)
	case *ast.Ellipsis:
		return true

	case *ast.LetClause:
		b.addLinks(newIdentLabel(d.Ident.Name), d.Expr)
		return true

	case *ast.Comprehension:
		for _, clause := range d.Clauses {
			b.own.shared = b.appendSiblings(b.own.shared, clause)
		}
		return d.Fallback == nil && b.addConjunct(d.Value)
	}
	return isInert(d)
}

func (b *shapeBuilder) addField(f *ast.Field) bool {
	if isPattern(f) || isDynamic(f) {
		b.own.wildcards = append(b.own.wildcards, wildcard{f, b.instance})
		b.own.shared = b.appendSiblings(b.own.shared, f)
		return true
	}

	l, ok := parseLabel(f.Label)
	b.addLinks(l, f.Value)

	if alias, hasAlias := f.Label.(*ast.Alias); hasAlias {
		name := newIdentLabel(alias.Ident.Name)
		b.own.links[name] = append(b.own.links[name], l)
	}
	return ok
}

func (b *shapeBuilder) addLinks(l label, value ast.Expr) {
	b.own.links[l] = b.appendSiblings(b.own.links[l], value)
}

func (b *shapeBuilder) appendSiblings(siblings []label, n ast.Node) []label {
	ast.Walk(n, nil, func(n ast.Node) {
		name, ok := n.(*ast.Ident)
		if !ok || !slices.Contains(b.scopes, name.Scope) {
			return
		}
		if l := newIdentLabel(name.Name); !slices.Contains(siblings, l) {
			siblings = append(siblings, l)
		}
	})
	return siblings
}
