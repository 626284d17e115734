package fieldgraph

import (
	"cmp"
	"slices"
)

// closure collects pieces with all that they can depend on. Only the newest closure of a
// graph may be added to.
type closure struct {
	graph  *Graph
	pieces []*piece
	// covered are the parts that it has completely.
	covered []*Part
	// pending are the fields to add. A chain of references can be too long for recursion.
	pending []*field
}

func (g *Graph) newClosure() *closure {
	g.visit++
	return &closure{graph: g}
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
	for len(c.pending) > 0 {
		last := len(c.pending) - 1
		f := c.pending[last]
		c.pending = c.pending[:last]
		c.addField(f)
	}
}

// addRest adds a container without its declared members.
func (c *closure) addRest(container *field) {
	c.addHeaders(container.declarations)
	c.addHeaders(container.guards)
	c.addWhole(container.mixins)
	c.addWhole(container.wildcards)
	c.addContext(container)
}

func (c *closure) addField(f *field) {
	if !c.mark(&f.visited) {
		return
	}

	c.addWhole(f.declarations)
	c.addContext(f)
	c.covered = appendParts(c.covered, f)

	// Every comprehension of a struct can change the order in which the others run, and
	// with it the order of this field's conjuncts, or whether it is read before it has all.
	if n := f.countDeferredConjuncts(); n > 1 || n > 0 && c.graph.hasChainedGuards {
		c.addHeaders(c.graph.root.guards)
		c.addWhole(c.graph.root.wildcards)
	}
}

// findChainedGuards reports whether a comprehension at the top reads what one declares.
func (g *Graph) findChainedGuards() bool {
	c := g.newClosure()
	c.addHeaders(g.root.guards)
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

	c.addWhole(parent.mixins)
	if f.label.isRegular {
		c.addWhole(parent.wildcards)
	}

	// An incomplete clause or label makes its struct incomplete, and so every selection
	// from it. At the top, that is an error, which the part for the rest reports.
	if parent != c.graph.root {
		c.addHeaders(parent.guards)
		c.addWhole(parent.wildcards)
	}

	if countGuarded(f.declarations) == len(f.declarations) {
		c.addHeaders(parent.declarations) // or the parent might not exist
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
}

// sortPieces sorts by position, and outer pieces before those in them.
func sortPieces(pieces []*piece) {
	slices.SortFunc(pieces, func(a, b *piece) int {
		if order := cmp.Or(a.file.index-b.file.index, a.start-b.start); order != 0 {
			return order
		}
		return a.measureDepth() - b.measureDepth()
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
