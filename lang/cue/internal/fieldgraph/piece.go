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

	// lookups are its references with a computed index, and bases are the fields that it is
	// unified with. What they read depends on a binding.
	lookups []lookup
	bases   []*field
	// tables are the fields that it indexes or ranges over, which must exist.
	tables []*field
	// conjuncts are the expressions that make up its value.
	conjuncts []ast.Node
	// nested has the lookups and bases of each pattern directly inside of a pattern, as in
	// [string]: [N=string]: {...}. They are bound for the members of its members.
	nested []*piece

	// places are the positions in a piece of embedded data.
	places map[place]bool

	visited, visitedWildcard int
}

func (g *Graph) ensureWhole(d *declaration) *piece {
	if d.whole != nil {
		return d.whole
	}

	s := g.newScanner(&piece{declaration: d})
	s.addText("whole")
	if d.isData {
		s.addData(d.node)
	} else {
		s.addText(string(d.file.text[d.start:d.end]))
		s.scanWhole()
	}

	d.whole = s.finish()
	return d.whole
}

func (g *Graph) ensureHeader(d *declaration) *piece {
	if d.header != nil {
		return d.header
	}

	s := g.newScanner(&piece{declaration: d, isHeader: true})
	s.addText("header")
	for _, literal := range d.literals {
		s.addLiteralPosition(literal)
	}

	if d.isData {
		s.addData(d.node.(*ast.Field).Label)
	} else {
		s.addText(string(d.file.text[d.start:d.findValueOffset()]))
	}
	if n, ok := d.node.(*ast.Comprehension); ok {
		s.scanClauses(n)
	}

	d.header = s.finish()
	return d.header
}

// scanner finds the references of a piece, and computes its digest.
type scanner struct {
	graph    *Graph
	piece    *piece
	identity []byte
	// isInPatternLabel is set for the part of a pattern that is evaluated without a member.
	isInPatternLabel bool
	// use receives the lookups and bases. It is piece, or one of its nested patterns.
	use *piece
}

func (g *Graph) newScanner(p *piece) *scanner {
	s := &scanner{graph: g, piece: p, use: p, identity: make([]byte, 0, 512)}
	s.addText(p.file.syntax.Filename)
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

func (s *scanner) addLiteralPosition(literal *ast.StructLit) {
	at := newPlace(literal.Pos())
	switch {
	case s.piece.isData:
		s.addDataNode(literal)
	case s.piece.file.contains(literal):
		s.addNumber(at.line - s.piece.node.Pos().Line())
		s.addNumber(at.column)
	default:
		// The top of an embedded file does not move with the attribute.
		s.addText(at.filename)
		s.addNumber(at.line)
		s.addNumber(at.column)
	}
}

func (s *scanner) scanWhole() {
	p := s.piece
	if value := p.findValue(); value != nil {
		p.conjuncts = appendConjuncts(nil, value)
	}

	f, ok := p.node.(*ast.Field)
	if ok && isPattern(f) {
		s.scanPattern(f)
	} else {
		ast.Walk(p.node, s.scan, nil)
	}
}

// isNestedPattern reports whether the piece is a pattern whose value has the pattern f.
func (s *scanner) isNestedPattern(f *ast.Field) bool {
	outer, ok := s.piece.node.(*ast.Field)
	if !ok || !isPattern(outer) || !isPattern(f) || s.use != s.piece {
		return false
	}

	return slices.ContainsFunc(s.piece.conjuncts, func(n ast.Node) bool {
		literal, ok := n.(*ast.StructLit)
		return ok && slices.Contains(literal.Elts, ast.Decl(f))
	})
}

func (s *scanner) scanNestedPattern(f *ast.Field) {
	s.use = &piece{declaration: &declaration{node: f}, conjuncts: appendConjuncts(nil, f.Value)}
	s.piece.nested = append(s.piece.nested, s.use)

	s.scanPattern(f)
	s.use = s.piece
}

func (s *scanner) scanPattern(f *ast.Field) {
	s.isInPatternLabel = true
	ast.Walk(f.Label, s.scan, nil)
	s.isInPatternLabel = false
	ast.Walk(f.Value, s.scan, nil)
}

func (s *scanner) scan(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Attribute:
		s.addText(s.graph.source.DigestInputs(n))

	case *ast.Field:
		if s.isNestedPattern(n) {
			s.scanNestedPattern(n)
			return false
		}

	case ast.Expr:
		if digest := s.graph.source.DigestEmbedded(n); digest != "" {
			s.addText(digest)
			return false
		}

		if name, steps := splitReference(n); name != nil {
			s.addReference(name, steps, slices.Contains(s.use.conjuncts, ast.Node(n)))
			s.scanKeys(steps)
			return false
		}
	}
	return true
}

func (s *scanner) scanKeys(steps []step) {
	for _, step := range steps {
		if step.key != nil {
			ast.Walk(step.key, s.scan, nil)
		}
	}
}

// scanClauses scans a comprehension. The closure decides which entries a loop depends on.
func (s *scanner) scanClauses(n *ast.Comprehension) {
	clauses := n.Clauses
	if l := s.graph.ensureLoop(s.piece.declaration); l != nil {
		_, steps := splitReference(l.clause.Source)
		s.addText(l.table.path)
		s.scanKeys(steps)
		s.piece.tables = append(s.piece.tables, l.table)
		clauses = clauses[1:]
	}

	for _, clause := range clauses {
		ast.Walk(clause, s.scan, nil)
	}
}

func (s *scanner) addReference(name *ast.Ident, steps []step, isConjunct bool) {
	if spec, ok := name.Node.(*ast.ImportSpec); ok {
		s.addText(name.Name + spec.Path.Value)
		if imported := findImport(name, s.graph.instance); imported != nil {
			s.addText(s.graph.source.DigestImport(imported))
		}
		return
	}

	p := s.piece
	owner := s.graph.findOwner(p.declaration, name)
	if owner == nil {
		return
	}
	s.addText(owner.path + " " + name.Name)

	l := newIdentLabel(name.Name)
	switch target := name.Node.(type) {
	case *ast.LetClause:
		p.lets = append(p.lets, owner.lets[target])
		return
	case *ast.Field:
		p.aliases = append(p.aliases, target)
		l, _ = parseLabel(target.Label)
	}

	f, remaining := s.graph.descend(owner.ensureMember(l), steps, binding{})
	switch {
	case len(remaining) > 0 && f.obstacle == nil && !s.isInPatternLabel:
		s.use.lookups = append(s.use.lookups, lookup{f, remaining})
		p.tables = append(p.tables, f)
	case len(remaining) == 0 && isConjunct:
		s.use.bases = append(s.use.bases, f)
	default:
		p.fields = append(p.fields, f)
	}
}
