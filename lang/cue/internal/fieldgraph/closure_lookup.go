package fieldgraph

import (
	"iter"
	"slices"

	"cuelang.org/go/cue/ast"
)

// loopRun is a loop that a closure has. Its pieces are bound to each entry that it has.
type loopRun struct {
	loop   *loop
	pieces []*piece
	// boundPieces and boundEntries count the pieces and entries that are bound to each other.
	boundPieces, boundEntries int
}

// bind adds the entries that a piece looks up in one use of it, and those that the
// definitions which it is unified with look up.
func (c *closure) bind(p *piece, b binding) {
	var bound []*piece
	c.bindNew(p, b, &bound)
}

func (c *closure) bindNew(p *piece, b binding, bound *[]*piece) {
	if len(p.lookups) == 0 && len(p.bases) == 0 {
		return
	}
	if slices.Contains(*bound, p) {
		return
	}
	*bound = append(*bound, p)

	b.conjuncts = p.conjuncts
	for _, l := range p.lookups {
		c.addLookup(l, b)
	}

	for _, base := range p.bases {
		if !c.graph.hasLookups(base) {
			continue
		}
		for _, d := range base.declarations {
			c.bindNew(c.graph.ensureWhole(d), b, bound)
		}
	}
}

// listMatches yields the patterns that may apply to a member of a struct with known members.
func (c *closure) listMatches(f *field) iter.Seq2[*piece, match] {
	return func(yield func(*piece, match) bool) {
		if f.parent == nil {
			return
		}

		c.graph.expand(f.parent)
		if !f.parent.hasKnownMembers {
			return
		}

		for _, d := range f.parent.wildcards {
			syntax := d.node.(*ast.Field)
			if isPattern(syntax) && mayMatch(syntax, f.label) && !yield(c.graph.ensureWhole(d), match{syntax, f}) {
				return
			}
		}
	}
}

// bindPatterns adds what the patterns of the two structs around a field look up for it.
func (c *closure) bindPatterns(f *field) {
	for p, m := range c.listMatches(f) {
		c.bind(p, binding{matches: []match{m}, target: f, origin: p.declaration})
	}

	parent := f.parent
	for p, outer := range c.listMatches(parent) {
		for _, nested := range p.nested {
			if syntax := nested.node.(*ast.Field); mayMatch(syntax, f.label) {
				c.bind(nested, binding{matches: []match{outer, {syntax, f}}, target: f, origin: nested.declaration})
			}
		}
	}
}

// bindAllMembers adds what the nested patterns around a struct may look up for any member.
func (c *closure) bindAllMembers(f *field) {
	for p, m := range c.listMatches(f) {
		c.bindNested(p, []match{m})
	}
}

// bindNested adds all that the nested patterns of a pattern may look up for any member.
func (c *closure) bindNested(p *piece, matches []match) {
	for _, nested := range p.nested {
		c.bind(nested, binding{matches: matches})
	}
}

func (c *closure) addLookup(l lookup, b binding) {
	if c.extent == WholeParts {
		c.pending = append(c.pending, l.table)
		return
	}

	f, remaining := c.graph.descend(l.table, l.steps, b)
	c.pending = append(c.pending, f)

	isUnknownKey := len(remaining) > 0 && f.obstacle == nil
	if isUnknownKey && len(f.declared) >= manyEntries && c.unkeyed == nil {
		reason := "each use of this index reads all of " + f.formatPath() + ", because it is not the name of a field, a loop variable or a constant"
		c.unkeyed = &Obstacle{remaining[0].key.Pos(), reason}
	}
}

// hasLookups reports whether a field, or one that it is unified with, has a lookup. What it
// reads may then depend on the struct that it is unified into.
func (g *Graph) hasLookups(f *field) bool {
	if f.isSearched {
		return f.hasLookups
	}

	found := []*field{f}
	isFound := map[*field]bool{f: true}
	for i := 0; i < len(found); i++ {
		for _, d := range found[i].declarations {
			p := g.ensureWhole(d)
			if len(p.lookups) > 0 {
				f.isSearched = true
				f.hasLookups = true
				return true
			}

			for _, base := range p.bases {
				isExcluded := base.isSearched && !base.hasLookups
				if !isFound[base] && !isExcluded {
					isFound[base] = true
					found = append(found, base)
				}
			}
		}
	}

	for _, other := range found {
		other.isSearched = true
	}
	return false
}

// addToLoops adds what a piece needs of the loops around it.
func (c *closure) addToLoops(p *piece) {
	innermost := c.graph.findLoop(p.declaration)
	_, isLet := p.node.(*ast.LetClause)
	isPerIteration := p.isHeader || isLet || p.generator != nil

	switch {
	case isPerIteration && innermost != nil:
		run := c.ensureRun(innermost)
		run.pieces = append(run.pieces, p)
	case isPerIteration:
		c.bind(p, binding{})
	}

	switch {
	case p.isHeader && p.loop != nil && c.extent == WholeParts:
		c.pending = append(c.pending, p.loop.table)
	case !p.isHeader && !isLet:
		c.addTables(p.declaration)
	}
}

// addTables makes the loops around a declaration run all iterations, except for the loop in
// which it generates members.
func (c *closure) addTables(d *declaration) {
	for outer := d; outer != nil; outer = outer.parent {
		if l := c.graph.ensureLoop(outer); l != nil && l != d.generator {
			c.pending = append(c.pending, l.table)
		}
	}
}

func (c *closure) ensureRun(l *loop) *loopRun {
	for _, run := range c.runs {
		if run.loop == l {
			return run
		}
	}

	run := &loopRun{loop: l}
	c.runs = append(c.runs, run)
	return run
}

// addIterations adds what the loops need for the entries that the closure has. An entry has
// its iteration whether or not a wanted part needs that. It reports whether it found any.
func (c *closure) addIterations() (hasAdded bool) {
	for i := 0; i < len(c.runs); i++ {
		run := c.runs[i]
		if c.hasWholeField(run.loop.table) {
			c.addAllEntries(run.loop)
		}

		pieces := run.pieces
		entries := c.members[run.loop.table]
		for j, p := range pieces {
			unbound := entries
			if j < run.boundPieces {
				unbound = entries[run.boundEntries:]
			}

			for _, entry := range unbound {
				c.addIteration(run.loop, p, entry)
				hasAdded = true
			}
		}

		run.boundPieces = len(pieces)
		run.boundEntries = len(entries)
	}
	return hasAdded
}

func (c *closure) addAllEntries(l *loop) {
	if !c.mark(&l.table.visitedEntries) {
		return
	}

	for _, entry := range l.entries {
		c.addContext(entry)
	}
}

func (c *closure) addIteration(l *loop, p *piece, entry *field) {
	isEntry := len(entry.declarations) > 0 && (entry.label.isRegular || l.table.list != nil)
	if !isEntry {
		return
	}

	c.pending = append(c.pending, entry)
	b := binding{loop: l, entry: entry}

	if p.generator != nil {
		b.target = l.members[p.declaration][entry]
		b.origin = p.declaration
		c.addContext(b.target)
	}
	c.bind(p, b)
}

// hasWholeField reports whether the closure has all of a field, or of one around it.
func (c *closure) hasWholeField(f *field) bool {
	for ; f != nil; f = f.parent {
		if f.visitedDeclarations == c.graph.visit {
			return true
		}
	}
	return false
}

// RunsWholeLoop reports whether a part needs all entries of a table that a loop ranges over.
// Evaluated together with a member that the loop generates, it would generate all members.
func (g *Graph) RunsWholeLoop(p *Part) bool {
	c := g.newClosure(Referenced)
	c.addPart(p)
	return slices.ContainsFunc(g.tables, c.hasWholeField)
}
