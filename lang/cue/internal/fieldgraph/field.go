package fieldgraph

import (
	"bytes"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// field is a path in the package, with all declarations of it. It may have none.
type field struct {
	parent *field
	label  label
	path   string
	// isExported means that all labels of the path are regular.
	isExported   bool
	hasAlias     bool
	declarations []*declaration
	// generators are the iterations that declare it, once its parent is expanded.
	generators []iteration
	// part is set if the field is a part, or a container with a part for its rest.
	part *Part

	// The remaining fields describe the inside of the struct, once it is opened.
	isOpened bool
	obstacle *Obstacle
	members  map[label]*field
	declared []*field // the members with a declaration, in source order
	lets     map[ast.Node]*declaration
	// wildcards are the patterns and dynamic fields, which may apply to any regular member.
	wildcards []*declaration
	// guards are the comprehensions.
	guards []*declaration
	// mixins are the conjuncts that are not struct literals, and ellipses.
	mixins []*declaration
	// shapes are the struct literals that come from mixins and from the parent's wildcards.
	shapes []*shape

	// lists are the conjuncts that are lists. isOnlyList means that nothing else gives the
	// field a structure, and list is set once its items are opened as the declared members.
	lists      []listLiteral
	isOnlyList bool
	list       *ast.ListLit

	// These fields are set by Graph.expand. generated are the members that only loops
	// declare, and hasKnownMembers means that no other member can exist.
	isExpanded      bool
	generated       []*field
	hasKnownMembers bool

	// These fields cache Graph.hasLookups.
	isSearched, hasLookups bool

	visited, visitedDeclarations, visitedContext, visitedEntries int
}

// site is where a declaration stands.
type site struct {
	// owner is the field whose struct has the declaration.
	owner *field
	file  *file
	// scope is the file or struct literal. It is nil for an operand of &.
	scope ast.Node
	// parent is the field, comprehension or embedding around it, or nil at the top of a file.
	parent *declaration
	// isData means that it is in a file that the package embeds.
	isData bool
}

// declaration is an element of a file, a struct literal or a list, or an operand of &.
type declaration struct {
	site
	node       ast.Node
	start, end int // offsets
	// order has the indexes that lead to a declaration in embedded data.
	order []int
	// field is what it declares, if it has a static label.
	field *field
	// literals are the struct literals that it consists of, once they are opened.
	literals []*ast.StructLit
	// list is its list, once the items are opened.
	list *ast.ListLit

	// These fields are set by Graph.ensureLoop. unkeyed tells why a for clause is not a loop.
	isAnalyzed bool
	loop       *loop
	unkeyed    string
	// generator is set for a dynamic field if the entries of that loop decide its labels.
	generator *loop

	whole, header *piece
}

// findValue returns the value of a field, an item or an operand, and otherwise nil.
func (d *declaration) findValue() ast.Expr {
	switch n := d.node.(type) {
	case *ast.Field:
		return n.Value
	case *ast.Comprehension, *ast.Ellipsis:
		return nil
	case ast.Expr:
		return n
	}
	return nil
}

func (d *declaration) isDynamic() bool {
	f, ok := d.node.(*ast.Field)
	return ok && isDynamic(f)
}

func (d *declaration) isGuarded() bool {
	for p := d.parent; p != nil; p = p.parent {
		if _, ok := p.node.(*ast.Comprehension); ok {
			return true
		}
	}
	return false
}

// ensureMember returns a member, whether or not it is declared.
func (f *field) ensureMember(l label) *field {
	if member := f.members[l]; member != nil {
		return member
	}
	if f.members == nil {
		f.members = map[label]*field{}
	}

	member := &field{parent: f, label: l, path: f.path + "." + l.String(), isExported: f.isExported && l.isRegular}
	f.members[l] = member
	return member
}

// listMembers returns the members that a declaration or a loop names.
func (f *field) listMembers() []*field { return slices.Concat(f.declared, f.generated) }

func (f *field) formatPath() string { return strings.TrimPrefix(f.path, ".") }

// hasOnlyPatternShapes reports whether no other value adds members to an opened struct.
func (f *field) hasOnlyPatternShapes() bool {
	return !slices.ContainsFunc(f.shapes, func(s *shape) bool { return !s.hasOnlyPatterns() })
}

func (f *field) addMixin(at site, e ast.Expr) {
	f.mixins = append(f.mixins, &declaration{site: at, node: e, start: e.Pos().Offset(), end: e.End().Offset()})
}

func (f *field) obstruct(n ast.Node, reason string) {
	if f.obstacle == nil {
		f.obstacle = &Obstacle{n.Pos(), reason}
	}
}

// open finds the members of a field, and reports whether all ways in which they can affect
// each other are known. The parent must be open.
func (g *Graph) open(f *field) bool {
	if f.isOpened {
		return f.obstacle == nil
	}
	f.isOpened = true

	for _, d := range f.declarations {
		syntax := d.node.(*ast.Field)
		if syntax.Constraint != token.ILLEGAL || isAliased(syntax) {
			f.obstruct(syntax, "the field is optional, required or aliased")
		}
		g.addConjunct(site{owner: f, file: d.file, parent: d, isData: d.isData}, syntax.Value)
	}

	for _, d := range f.parent.wildcards {
		g.inheritShapes(f, wildcard{d.node.(*ast.Field), g.instance})
	}
	for _, s := range f.parent.shapes {
		if _, ok := s.links[f.label]; ok {
			f.obstruct(s.literal, "another value declares the field too")
		}
		for _, w := range s.wildcards {
			g.inheritShapes(f, w)
		}
	}

	if len(f.lists) > 0 {
		f.isOnlyList = f.obstacle == nil && len(f.declared)+len(f.wildcards)+len(f.guards)+len(f.shapes) == 0
		f.obstruct(f.lists[0].syntax, "it is a list")
	}
	return f.obstacle == nil
}

func (g *Graph) inheritShapes(f *field, w wildcard) {
	if !mayMatch(w.syntax, f.label) {
		return
	}

	shapes, ok := g.shapes.resolve(w.syntax.Value, w.instance)
	if !ok || isAliased(w.syntax) {
		f.obstruct(w.syntax, "a pattern or dynamic field may constrain the whole struct")
	}
	f.shapes = append(f.shapes, shapes...)
}

// addConjunct adds an expression that is unified with, or embedded in, at.owner.
func (g *Graph) addConjunct(at site, e ast.Expr) {
	if operands := splitConjunction(e); operands != nil {
		for _, operand := range operands {
			g.addConjunct(at, operand)
		}
		return
	}

	if g.source.DigestEmbedded(e) != "" && isPlainData(e) {
		at.isData = true
	}
	if !at.isData && !at.file.contains(e) {
		at.owner.obstruct(at.parent.node, "an attribute adds to the struct")
		return
	}

	switch e := e.(type) {
	case *ast.StructLit:
		g.addLiteral(at, e)
		return
	case *ast.ListLit:
		at.owner.lists = append(at.owner.lists, listLiteral{at, e})
		return
	}

	shapes, ok := g.shapes.resolve(e, g.instance)
	if !ok {
		at.owner.obstruct(e, "this embedded or unified value may affect all fields together")
		return
	}

	at.owner.shapes = append(at.owner.shapes, shapes...)
	at.owner.addMixin(at, e)
}

// splitConjunction returns the operands of &, the inside of parentheses, or nil.
func splitConjunction(e ast.Expr) []ast.Expr {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return []ast.Expr{e.X}
	case *ast.BinaryExpr:
		if e.Op == token.AND {
			return []ast.Expr{e.X, e.Y}
		}
	}
	return nil
}

func (g *Graph) addLiteral(at site, literal *ast.StructLit) {
	at.scope = literal
	at.parent.literals = append(at.parent.literals, literal)

	if at.isData {
		for i, n := range slices.DeleteFunc(slices.Clone(literal.Elts), isInert) {
			g.addDeclaration(newDataDeclaration(at, n, i))
		}
		return
	}

	end := at.parent.end
	if literal.Rbrace.HasAbsPos() {
		end = literal.Rbrace.Offset()
	}
	g.addDeclarations(at, literal.Elts, end)
}

// addDeclarations adds the elements of a file or struct literal that ends at an offset.
// Each reaches to the next one, because injected values leave the End of a node wrong.
func (g *Graph) addDeclarations(at site, all []ast.Decl, end int) {
	all = slices.DeleteFunc(slices.Clone(all), isInert)
	if slices.ContainsFunc(all, func(n ast.Decl) bool { return !at.file.contains(n) }) {
		at.owner.obstruct(at.scope, "an attribute adds to the struct")
		return
	}

	for i, n := range all {
		d := &declaration{site: at, node: n, start: n.Pos().Offset(), end: end}
		if i+1 < len(all) {
			d.end = all[i+1].Pos().Offset()
		}

		d.end = d.start + len(trimComments(at.file.text[d.start:d.end]))
		g.addDeclaration(d)
	}
}

// isInert reports whether a declaration adds nothing to a value.
func isInert(d ast.Decl) bool {
	switch d.(type) {
	case *ast.Package, *ast.ImportDecl, *ast.Attribute, *ast.CommentGroup:
		return true
	}
	return false
}

func (f *file) contains(n ast.Node) bool {
	return n.Pos().HasAbsPos() && n.Pos().Filename() == f.syntax.Filename
}

// trimComments removes trailing space and the comments of the next declaration.
func trimComments(text []byte) []byte {
	for {
		text = bytes.TrimRight(text, " \t\n")
		lastLine := bytes.LastIndexByte(text, '\n')
		if lastLine < 0 || !bytes.HasPrefix(bytes.TrimSpace(text[lastLine:]), []byte("//")) {
			return text
		}
		text = text[:lastLine]
	}
}

func (g *Graph) addDeclaration(d *declaration) {
	owner := d.owner
	inside := site{owner: owner, file: d.file, parent: d}

	switch n := d.node.(type) {
	case *ast.Field:
		owner.addField(d, n)
	case *ast.EmbedDecl:
		g.addConjunct(inside, n.Expr)
	case *ast.Ellipsis:
		owner.mixins = append(owner.mixins, d)

	case *ast.LetClause:
		if owner.lets == nil {
			owner.lets = map[ast.Node]*declaration{}
		}
		owner.lets[n] = d

	case *ast.Comprehension:
		if n.Fallback != nil {
			owner.obstruct(n, "a comprehension has a fallback clause")
		}
		owner.guards = append(owner.guards, d)
		g.addConjunct(inside, n.Value)

	default:
		owner.obstruct(n, "this kind of declaration is not analyzed")
	}
}

func (f *field) addField(d *declaration, syntax *ast.Field) {
	if isPattern(syntax) || isDynamic(syntax) {
		f.wildcards = append(f.wildcards, d)
		return
	}

	l, ok := parseLabel(syntax.Label)
	if !ok {
		f.obstruct(syntax, "this kind of label is not analyzed")
		return
	}

	d.field = f.ensureMember(l)
	d.field.hasAlias = d.field.hasAlias || isAliased(syntax)
	if len(d.field.declarations) == 0 {
		f.declared = append(f.declared, d.field)
	}
	d.field.declarations = append(d.field.declarations, d)
}
