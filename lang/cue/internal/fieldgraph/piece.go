package fieldgraph

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"cuelang.org/go/cue/ast"
)

// piece is the unit of dependency: a whole declaration, or only its header, which is the
// declaration without the elements of its struct literals.
type piece struct {
	*declaration
	isHeader bool
	// digest covers its file, column, text, inputs and imports, but not its line.
	digest [sha256.Size]byte
	line   int

	// fields, lets and aliases are what it refers to outside of itself.
	fields  []*field
	lets    []*declaration
	aliases []*ast.Field

	visited int
}

func (g *Graph) ensureWhole(d *declaration) *piece {
	if d.whole == nil {
		s := g.newScanner(&piece{declaration: d})
		s.addText("whole")
		s.addText(string(d.file.text[d.start:d.end]))
		ast.Walk(d.node, s.scan, nil)
		d.whole = s.finish()
	}
	return d.whole
}

func (g *Graph) ensureHeader(d *declaration) *piece {
	if d.header != nil {
		return d.header
	}

	s := g.newScanner(&piece{declaration: d, isHeader: true})
	s.addText("header")
	for _, literal := range d.literals {
		s.addNumber(literal.Pos().Line() - d.node.Pos().Line())
		s.addNumber(literal.Pos().Column())
	}

	s.addText(string(d.file.text[d.start:d.findValueOffset()]))
	if n, ok := d.node.(*ast.Comprehension); ok {
		for _, clause := range n.Clauses {
			ast.Walk(clause, s.scan, nil)
		}
	}

	d.header = s.finish()
	return d.header
}

// scanner finds the references of a piece, and computes its digest.
type scanner struct {
	graph    *Graph
	piece    *piece
	identity []byte
}

func (g *Graph) newScanner(p *piece) *scanner {
	s := &scanner{graph: g, piece: p, identity: make([]byte, 0, 512)}
	s.addText(p.file.syntax.Filename)
	s.addText(g.source.DigestEmbedded(p.file.syntax.Filename))
	s.addText(p.owner.path)
	s.addNumber(p.node.Pos().Column())

	for d := p.declaration; d.parent != nil; d = d.parent {
		s.addNumber(slices.IndexFunc(d.parent.literals, func(l *ast.StructLit) bool { return l == d.scope }))
	}
	return s
}

func (s *scanner) addNumber(n int) {
	s.identity = binary.AppendVarint(append(s.identity, 'n'), int64(n))
}

func (s *scanner) addText(text string) {
	s.identity = binary.AppendVarint(append(s.identity, 't'), int64(len(text)))
	s.identity = append(s.identity, text...)
}

func (s *scanner) finish() *piece {
	s.piece.digest = sha256.Sum256(s.identity)
	s.piece.line = s.piece.node.Pos().Line()
	return s.piece
}

func (s *scanner) scan(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Attribute:
		s.addText(s.graph.source.DigestInputs(n))
	case ast.Expr:
		if name, selectors := splitReference(n); name != nil {
			s.addReference(name, selectors)
			return false
		}
	}
	return true
}

// splitReference takes apart an expression such as a.b["c"]. It returns nil for others.
func splitReference(e ast.Expr) (*ast.Ident, []label) {
	var operand ast.Expr
	var selector ast.Node

	switch e := e.(type) {
	case *ast.Ident:
		return e, nil
	case *ast.SelectorExpr:
		operand = e.X
		selector = e.Sel
	case *ast.IndexExpr:
		if text, ok := e.Index.(*ast.BasicLit); ok {
			operand = e.X
			selector = text
		}
	}

	l, ok := parseLabel(selector)
	if !ok {
		return nil, nil
	}

	name, selectors := splitReference(operand)
	return name, append(selectors, l)
}

func (s *scanner) addReference(name *ast.Ident, selectors []label) {
	if spec, ok := name.Node.(*ast.ImportSpec); ok {
		s.addText(name.Name + spec.Path.Value)
		if imported := findImport(name, s.graph.instance); imported != nil {
			s.addText(s.graph.source.DigestImport(imported))
		}
		return
	}

	owner := s.findOwner(name)
	if owner == nil {
		return
	}
	s.addText(owner.path + " " + name.Name)

	l := newIdentLabel(name.Name)
	switch target := name.Node.(type) {
	case *ast.LetClause:
		s.piece.lets = append(s.piece.lets, owner.lets[target])
		return
	case *ast.Field:
		s.piece.aliases = append(s.piece.aliases, target)
		l, _ = parseLabel(target.Label)
	}

	f := owner.ensureMember(l)
	for _, selector := range selectors {
		if !s.graph.open(f) {
			break
		}
		f = f.ensureMember(selector)
	}
	s.piece.fields = append(s.piece.fields, f)
}

// findOwner returns the struct around the piece that declares a name. It returns nil for
// labels, predeclared names, loop variables and names that the piece declares itself.
func (s *scanner) findOwner(name *ast.Ident) *field {
	if name.Scope == nil {
		// Only the compiler resolves an aliased field of another file.
		f := s.graph.root.members[newIdentLabel(name.Name)]
		if f != nil && f.hasAlias {
			return s.graph.root
		}
		return nil
	}

	for d := s.piece.declaration; d != nil; d = d.parent {
		if d.scope == name.Scope {
			return d.owner
		}
	}
	return nil
}
