package fieldgraph

import (
	"slices"

	"cuelang.org/go/cue/ast"
)

// Extent is how much a pruned package keeps of the parts that the wanted ones refer to.
type Extent int

const (
	// Referenced keeps only the members that they need. What remains of such a part may be
	// incomplete, or even have an error that the whole part does not.
	Referenced Extent = iota
	// WholeParts keeps each part, table and loop completely or not at all.
	WholeParts
)

// Pruned describes a pruned package.
type Pruned struct {
	// Files have only the kept declarations until Restore is called.
	Files []*ast.File
	// Covered are the parts that are kept completely, some of them twice.
	Covered []*Part

	undo []func()
}

// Prune removes from the syntax trees all that some parts cannot depend on. The graph must
// not be used until Restore is called. Imports stay, even if nothing uses them any more.
func (g *Graph) Prune(wanted []*Part, extent Extent) *Pruned {
	c := g.newClosure(extent)
	for _, p := range wanted {
		c.addPart(p)
	}
	if extent == WholeParts {
		c.completeParts()
	}

	isKept := map[ast.Node]bool{}
	isAliasUsed := map[*ast.Field]bool{}
	for _, p := range c.pieces {
		isKept[p.node] = true
		isKept[p.file.syntax] = true
		for _, alias := range p.aliases {
			isAliasUsed[alias] = true
		}
	}

	pruned := &Pruned{Covered: append(c.covered, wanted...)}
	for _, f := range g.files {
		// The first file has the position of the package's value.
		if isKept[f.syntax] || f.index == 0 {
			pruned.Files = append(pruned.Files, f.syntax)
			pruned.filter(&f.syntax.Decls, isKept)
		}
	}

	for _, p := range c.pieces {
		switch {
		case c.hasWhole(p.parent):
		case !p.isHeader:
			pruned.removeUnusedAlias(p.node, isAliasUsed)
		case !c.hasWhole(p.declaration):
			for _, literal := range p.literals {
				pruned.filter(&literal.Elts, isKept)
			}
			if p.list != nil {
				pruned.filterItems(p.list, isKept)
			}
		}
	}
	return pruned
}

// completeParts adds each part of which the closure has anything.
func (c *closure) completeParts() {
	for pieces, members := 0, 0; pieces < len(c.pieces) || members < len(c.generated); {
		var p *Part
		if pieces < len(c.pieces) {
			p = c.pieces[pieces].findPart()
			pieces++
		} else {
			p = c.generated[members].findPart()
			members++
		}

		if !p.IsRest {
			c.addPart(p)
		}
	}
}

// hasWhole reports whether the closure has all of a declaration, or of one around it.
func (c *closure) hasWhole(d *declaration) bool {
	for ; d != nil; d = d.parent {
		if d.whole != nil && d.whole.visited == c.graph.visit {
			return true
		}
	}
	return false
}

func (p *Pruned) filter(declarations *[]ast.Decl, isKept map[ast.Node]bool) {
	all := *declarations
	*declarations = slices.DeleteFunc(slices.Clone(all), func(d ast.Decl) bool { return !isKept[d] && !isInert(d) })
	p.undo = append(p.undo, func() { *declarations = all })
}

func (p *Pruned) filterItems(list *ast.ListLit, isKept map[ast.Node]bool) {
	all := list.Elts
	list.Elts = slices.DeleteFunc(slices.Clone(all), func(item ast.Expr) bool { return !isKept[item] })
	p.undo = append(p.undo, func() { list.Elts = all })
}

// removeUnusedAlias prevents the compiler's error about an alias whose users are pruned.
func (p *Pruned) removeUnusedAlias(n ast.Node, isUsed map[*ast.Field]bool) {
	f, ok := n.(*ast.Field)
	if !ok || !isAliased(f) || isPattern(f) || isUsed[f] {
		return
	}

	alias := f.Label
	f.Label = unwrapAlias(alias).(ast.Label)
	p.undo = append(p.undo, func() { f.Label = alias })
}

// Restore makes the syntax trees whole again.
func (p *Pruned) Restore() {
	for _, undo := range p.undo {
		undo()
	}
}
