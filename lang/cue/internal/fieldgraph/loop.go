package fieldgraph

import (
	"slices"

	"cuelang.org/go/cue/ast"
)

// loop is a comprehension over a table whose entries are known from the syntax. A package
// that is pruned to some of the entries runs only their iterations.
type loop struct {
	clause  *ast.ForClause
	table   *field
	entries []*field
	// members has, for each dynamic field in the loop, the member that each entry generates.
	members map[*declaration]map[*field]*field
}

// iteration is a dynamic field of a loop, for one entry.
type iteration struct {
	*declaration
	entry *field
}

// findLoop returns the innermost loop around a declaration, or the loop that it is.
func (g *Graph) findLoop(d *declaration) *loop {
	for ; d != nil; d = d.parent {
		if l := g.ensureLoop(d); l != nil {
			return l
		}
	}
	return nil
}

// ensureLoop returns nil for anything but a comprehension that qualifies as a loop.
func (g *Graph) ensureLoop(d *declaration) *loop {
	comprehension, ok := d.node.(*ast.Comprehension)
	if !ok || d.isAnalyzed {
		return d.loop
	}
	d.isAnalyzed = true

	clause, ok := comprehension.Clauses[0].(*ast.ForClause)
	if !ok {
		return nil
	}

	// If a clause is incomplete for any entry, nothing can be selected from the struct. Only
	// in an exported struct is that an error, which the part for the rest reports.
	if !d.owner.isExported {
		d.unkeyed = "it is in a hidden field"
		return nil
	}

	table := g.findTable(d, clause.Source)
	if table == nil {
		d.unkeyed = "it does not range over a field of this package"
		return nil
	}

	entries, ok := g.listEntries(table)
	switch {
	case !ok:
		d.unkeyed = "the entries of its table are computed"
	case table.list != nil && clause.Key != nil && clause.Key.Name != "_":
		d.unkeyed = "it uses the index of a list"
	case !g.allowsLoops:
		d.unkeyed = "a comprehension at the top of the package reads what another one declares"
	default:
		g.hasLoops = true
		d.loop = &loop{clause: clause, table: table, entries: entries, members: map[*declaration]map[*field]*field{}}
	}
	return d.loop
}

// findTable returns the field that the source of a for clause refers to, or nil.
func (g *Graph) findTable(d *declaration, source ast.Expr) *field {
	name, steps := splitReference(source)
	if name == nil || name.Scope == nil {
		return nil
	}

	owner := g.findOwner(d, name)
	if _, isField := name.Node.(ast.Expr); !isField || owner == nil {
		return nil
	}

	table, remaining := g.descend(owner.ensureMember(newIdentLabel(name.Name)), steps, binding{})
	if len(remaining) > 0 {
		return nil
	}
	return table
}

// listEntries returns all members or items that a table may have, if they are known.
func (g *Graph) listEntries(table *field) ([]*field, bool) {
	if !g.open(table) {
		return g.openItems(table)
	}

	hasDynamic := slices.ContainsFunc(table.wildcards, (*declaration).isDynamic)
	if hasDynamic || !table.hasOnlyPatternShapes() {
		return nil, false
	}

	isHidden := func(f *field) bool { return !f.label.isRegular }
	return slices.DeleteFunc(slices.Clone(table.declared), isHidden), true
}

// expand finds the members that loops generate in an opened struct.
func (g *Graph) expand(f *field) {
	if f.isExpanded {
		return
	}
	f.isExpanded = true

	if f.obstacle != nil || !f.hasOnlyPatternShapes() {
		return
	}

	f.hasKnownMembers = true
	for _, d := range f.wildcards {
		if d.isDynamic() && !g.addGenerator(d) {
			f.hasKnownMembers = false
		}
	}
}

// addGenerator adds the members of a dynamic field, if each entry of a loop decides its label.
func (g *Graph) addGenerator(d *declaration) bool {
	l := g.findLoop(d)
	if l == nil {
		return false
	}

	syntax := d.node.(*ast.Field)
	labels := make([]label, len(l.entries))
	for i, entry := range l.entries {
		var isKnown bool
		labels[i], isKnown = binding{loop: l, entry: entry}.findLabel(syntax.Label.(ast.Expr))
		if !isKnown {
			return false
		}
	}

	d.generator = l
	if !slices.Contains(g.tables, l.table) {
		g.tables = append(g.tables, l.table)
	}

	l.members[d] = make(map[*field]*field, len(labels))
	for i, entry := range l.entries {
		member := d.owner.ensureMember(labels[i])
		if len(member.declarations) == 0 && len(member.generators) == 0 {
			d.owner.generated = append(d.owner.generated, member)
		}

		member.generators = append(member.generators, iteration{d, entry})
		l.members[d][entry] = member
	}
	return true
}

// describeLoop names the comprehension around a dynamic field whose members are unknown.
func (g *Graph) describeLoop(d *declaration) *Obstacle {
	for outer := d.parent; outer != nil; outer = outer.parent {
		comprehension, ok := outer.node.(*ast.Comprehension)
		if !ok || !slices.ContainsFunc(comprehension.Clauses, isForClause) {
			continue
		}

		reason := "their names are not written in its table"
		switch {
		case !isForClause(comprehension.Clauses[0]):
			reason = "it does not start with its for clause"
		case g.ensureLoop(outer) == nil:
			reason = outer.unkeyed
		case d.owner.findEntryObstacle() != nil:
			reason = "another value adds fields to their struct"
		}
		return &Obstacle{comprehension.Pos(), "the fields that this loop generates are one part, because " + reason}
	}
	return &Obstacle{d.node.Pos(), "the fields with this dynamic label are one part"}
}

func isForClause(c ast.Clause) bool {
	_, ok := c.(*ast.ForClause)
	return ok
}
