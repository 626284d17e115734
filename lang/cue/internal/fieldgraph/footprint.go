package fieldgraph

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// Footprint is all source that a part can depend on, as a sequence of spans.
type Footprint struct {
	// Key is equal for two parts only if their values are, but for the lines of positions.
	// Their spans then correspond one to one.
	Key [sha256.Size]byte
	// Covered are the parts that are evaluated completely along with this one.
	Covered []*Part
	// Unkeyed names a lookup that makes the part depend on all of a large table. It may be nil.
	Unkeyed *Obstacle

	pieces []*piece
}

// Trace returns the footprint of a part.
func (g *Graph) Trace(p *Part) Footprint {
	c := g.newClosure(Referenced)
	c.addPart(p)

	// The order counts: it decides that of the fields in json.Marshal and in a for clause.
	sortPieces(c.pieces)

	h := sha256.New()
	fmt.Fprintf(h, "%q %q %t %d", g.instance.ID(), p.field.path, p.IsRest, len(c.pieces))
	for _, piece := range c.pieces {
		h.Write(piece.digest[:])
	}

	// A member that is declared is no longer in the rest.
	if p.IsRest && !p.field.hasKnownMembers {
		for _, member := range p.field.listMembers() {
			fmt.Fprintf(h, "%q", member.label)
		}
	}
	return Footprint{Key: [sha256.Size]byte(h.Sum(nil)), Covered: c.covered, Unkeyed: c.unkeyed, pieces: c.pieces}
}

// ListLines returns the first line of each span.
func (f Footprint) ListLines() []int {
	lines := make([]int, len(f.pieces))
	for i, p := range f.pieces {
		lines[i] = p.line
	}
	return lines
}

// FindSpan returns the index of the innermost span that has a position, or -1.
func (f Footprint) FindSpan(filename string, line, column int) int {
	for i, p := range slices.Backward(f.pieces) {
		if p.places[place{filename, line, column}] {
			return i
		}
		if !p.isData && p.line <= line && p.file.syntax.Filename == filename && p.hasPosition(line, column) {
			return i
		}
	}
	return -1
}

func (p *piece) hasPosition(line, column int) bool {
	isAt := func(n ast.Node) bool { return newPlace(n.Pos()) == place{p.file.syntax.Filename, line, column} }
	if isAt(p.node) {
		return true
	}

	last := p.end
	if p.isHeader {
		if slices.ContainsFunc(p.literals, func(l *ast.StructLit) bool { return isAt(l) }) {
			return true
		}
		last = p.findValueOffset()
	}

	end := p.node.Pos().File().Pos(last, token.NoRelPos).Position()
	isAfterStart := line > p.line || column >= p.node.Pos().Column()
	isBeforeEnd := line < end.Line || line == end.Line && column <= end.Column
	return isAfterStart && isBeforeEnd
}

// findValueOffset returns where the value of a field or the body of a comprehension starts.
func (d *declaration) findValueOffset() int {
	switch n := d.node.(type) {
	case *ast.Field:
		return n.Value.Pos().Offset()
	case *ast.Comprehension:
		return n.Value.Pos().Offset()
	}
	return d.start
}

// AddDependents returns parts with all others that an error in them can reach. In CUE, an
// error anywhere in a struct can fail every selection from it.
func (g *Graph) AddDependents(parts []*Part) []*Part {
	users := g.indexUsers()
	isAdded := map[*Part]bool{}
	pending := slices.Clone(parts)

	var all []*Part
	for ; len(pending) > 0; pending = pending[1:] {
		p := pending[0]
		if isAdded[p] {
			continue
		}
		isAdded[p] = true
		all = append(all, p)

		if p.IsRest {
			pending = appendParts(pending, p.field)
		}
		for f := p.field; f != nil; f = f.parent {
			pending = append(pending, users[f]...)
			delete(users, f)
		}
	}
	return all
}

// indexUsers returns, for each part and container, the parts outside of it that read it.
func (g *Graph) indexUsers() map[*field][]*Part {
	users := map[*field][]*Part{}
	for _, p := range g.parts {
		c := g.newClosure(Referenced)
		c.addPart(p)

		isSeen := map[*field]bool{}
		for f := p.field; f != nil; f = f.parent {
			isSeen[f] = true
		}

		used := c.covered
		for _, piece := range c.pieces {
			used = append(used, piece.findPart())
		}
		for _, member := range c.generated {
			used = append(used, member.findPart())
		}
		for _, other := range used {
			for f := other.field; !isSeen[f]; f = f.parent {
				isSeen[f] = true
				users[f] = append(users[f], p)
			}
		}
	}
	return users
}
