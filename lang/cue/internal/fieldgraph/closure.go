package fieldgraph

import (
	"cmp"
	"slices"
)

// closure collects pieces with all that they can depend on. Only the newest closure of a
// graph may be added to.
type closure struct {
	graph  *Graph
	extent Extent
	pieces []*piece
	// covered are the parts that it has completely.
	covered []*Part
	// pending are the fields to add. A chain of references can be too long for recursion.
	pending []*field

	// members has, for each struct, the members of which the closure has anything.
	members map[*field][]*field
	// generated are the members among them that a loop declares.
	generated []*field
	runs      []*loopRun
	// unkeyed is the first lookup that reads all of a large table.
	unkeyed *Obstacle
}

func (g *Graph) newClosure(extent Extent) *closure {
	g.visit++
	return &closure{graph: g, extent: extent, members: map[*field][]*field{}}
}

// mark reports whether the closure reaches something for the first time.
func (c *closure) mark(visited *int) bool {
	isNew := *visited != c.graph.visit
	*visited = c.graph.visit
	return isNew
}

func (c *closure) addPart(p *Part) {
	if p.IsRest {
		c.addRest(p.field)
	} else {
		c.pending = append(c.pending, p.field)
	}
	c.addPending()
}

func (c *closure) addPending() {
	for {
		for len(c.pending) > 0 {
			last := len(c.pending) - 1
			f := c.pending[last]
			c.pending = c.pending[:last]
			c.addField(f)
		}

		if !c.addIterations() && len(c.pending) == 0 {
			return
		}
	}
}

// addRest adds a container without its declared and generated members.
func (c *closure) addRest(container *field) {
	c.addCompleteHeaders(container.declarations)
	c.addCompleteHeaders(container.guards)
	c.addMixins(container)
	c.addWildcards(container)
	c.addContext(container)
}

func (c *closure) addField(f *field) {
	if !c.mark(&f.visited) {
		return
	}

	c.addDeclarations(f)
	for _, d := range f.declarations {
		c.bind(d.whole, binding{target: f, origin: d})
	}
	c.covered = appendParts(c.covered, f)
}

// addDeclarations adds a field without the entries that it looks up.
func (c *closure) addDeclarations(f *field) {
	if !c.mark(&f.visitedDeclarations) {
		return
	}

	c.addWhole(f.declarations)
	c.addContext(f)
	c.bindAllMembers(f)

	// Every comprehension of a struct can change the order in which the others run, and
	// with it the order of this field's conjuncts, or whether it is read before it has all.
	if n := f.countDeferredConjuncts(); n > 1 || n > 0 && c.graph.hasChainedGuards {
		c.addHeaders(c.graph.root.guards)
		c.addWildcards(c.graph.root)
	}
}

// findChainedGuards reports whether a comprehension at the top reads what one declares.
func (g *Graph) findChainedGuards() bool {
	c := g.newClosure(Referenced)
	c.addCompleteHeaders(g.root.guards)
	c.addPending()

	return slices.ContainsFunc(c.pieces, func(p *piece) bool { return !p.isHeader && p.isGuarded() })
}

// countDeferredConjuncts counts the declarations that may reach a field through a
// comprehension, or through a wildcard at the top of the package.
func (f *field) countDeferredConjuncts() int {
	n := countGuarded(f.declarations)
	for ; f.parent.parent != nil; f = f.parent {
		n += countGuarded(f.parent.wildcards) + countGuarded(f.parent.mixins)
	}

	if f.label.isRegular {
		n += len(f.parent.wildcards)
	}
	return n
}

func countGuarded(all []*declaration) (n int) {
	for _, d := range all {
		if d.isGuarded() {
			n++
		}
	}
	return n
}

// addContext adds what the structs around a field contribute to it.
func (c *closure) addContext(f *field) {
	parent := f.parent
	if parent == nil || !c.mark(&f.visitedContext) {
		return
	}

	c.graph.expand(parent)
	c.members[parent] = append(c.members[parent], f)
	c.addMixins(parent)

	// An incomplete clause or label makes its struct incomplete, and so every selection
	// from it. At the top, that is an error, which the part for the rest reports.
	if parent != c.graph.root {
		c.addHeaders(parent.guards)
	}
	if parent != c.graph.root || f.label.isRegular {
		c.addWildcards(parent)
	}

	c.bindPatterns(f)
	c.addGenerators(f)
	if countGuarded(f.declarations) == len(f.declarations) {
		c.addParent(f)
	}

	for _, s := range parent.shapes {
		c.addMembers(parent, s.shared)

		siblings, isDeclared := s.links[f.label]
		c.addMembers(parent, siblings)
		if isDeclared && c.graph.source.ExposesStruct(f.label.name) {
			c.pending = append(c.pending, parent)
		}
	}
	c.addContext(parent)
}

// addParent adds enough headers for the struct around a field to exist if it does in the
// whole package. The iterations that declare the field add their own headers.
func (c *closure) addParent(f *field) {
	all := f.parent.declarations
	i := slices.IndexFunc(all, func(d *declaration) bool { return !d.isGuarded() })

	switch {
	case c.extent == WholeParts && f.parent != c.graph.root:
		c.pending = append(c.pending, f.parent) // the error for a missing field names a sibling
	case i >= 0 && !f.parent.hasOnlyPatternShapes():
		c.addHeaders(all) // or CUE might share a definition's value, which explanations show
	case i >= 0:
		c.addHeaders(all[i : i+1])
	case len(f.generators) > 0:
		c.addHeaders(all)
	default:
		c.addCompleteHeaders(all)
	}
}

func (c *closure) addMixins(f *field) {
	for _, d := range f.mixins {
		p := c.graph.ensureWhole(d)
		if p.visited != c.graph.visit {
			c.addPiece(p)
			c.bind(p, binding{target: f, origin: d})
		}
	}
}

// addWildcards adds the patterns of a struct, and its dynamic fields with unknown labels.
func (c *closure) addWildcards(f *field) {
	c.graph.expand(f)
	if !f.hasKnownMembers {
		c.bindAllMembers(f)
	}

	for _, d := range f.wildcards {
		if d.generator != nil {
			continue
		}

		p := c.graph.ensureWhole(d)
		if !c.mark(&p.visitedWildcard) {
			continue
		}

		c.addPiece(p)
		if !f.hasKnownMembers {
			c.bind(p, binding{})
			c.bindNested(p, nil)
		}
	}
}

func (c *closure) addGenerators(f *field) {
	if len(f.generators) > 0 {
		c.generated = append(c.generated, f)
	}

	for _, it := range f.generators {
		c.addPiece(c.graph.ensureWhole(it.declaration))
		c.pending = append(c.pending, it.entry)
	}
}

func (c *closure) addMembers(f *field, labels []label) {
	for _, l := range labels {
		c.pending = append(c.pending, f.ensureMember(l))
	}
}

func (c *closure) addWhole(all []*declaration) {
	for _, d := range all {
		c.addPiece(c.graph.ensureWhole(d))
	}
}

func (c *closure) addHeaders(all []*declaration) {
	for _, d := range all {
		c.addPiece(c.graph.ensureHeader(d))
	}
}

// addCompleteHeaders adds headers with all iterations of the loops around them.
func (c *closure) addCompleteHeaders(all []*declaration) {
	c.addHeaders(all)
	for _, d := range all {
		c.addTables(d)
	}
}

func (c *closure) addPiece(p *piece) {
	if !c.mark(&p.visited) {
		return
	}

	c.pieces = append(c.pieces, p)
	c.pending = append(c.pending, p.fields...)
	c.addWhole(p.lets)
	if p.parent != nil {
		c.addPiece(c.graph.ensureHeader(p.parent))
	}
	c.addToLoops(p)

	// A member without a name stands for the struct itself.
	for _, table := range p.tables {
		c.addContext(table.ensureMember(label{}))
	}

	c.addBases(p)
	for _, nested := range p.nested {
		c.addBases(nested)
	}
}

// addBases adds the fields that a piece is unified with. Each use of the piece binds them.
func (c *closure) addBases(p *piece) {
	for _, base := range p.bases {
		if c.graph.hasLookups(base) {
			c.addDeclarations(base)
		} else {
			c.pending = append(c.pending, base)
		}
	}
}

// sortPieces sorts by position, and outer pieces before those in them.
func sortPieces(pieces []*piece) {
	slices.SortFunc(pieces, func(a, b *piece) int {
		if order := cmp.Or(a.file.index-b.file.index, a.start-b.start); order != 0 {
			return order
		}
		return cmp.Or(slices.Compare(a.order, b.order), a.measureDepth()-b.measureDepth())
	})
}

// measureDepth orders the pieces that start at one offset.
func (p *piece) measureDepth() (depth int) {
	for d := p.parent; d != nil; d = d.parent {
		depth += 2
	}
	if p.isHeader {
		depth++
	}
	return depth
}
