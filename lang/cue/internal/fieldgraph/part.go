package fieldgraph

import (
	"cmp"
	"slices"

	"cuelang.org/go/cue/ast"
)

const (
	// maxContainerDepth is how many structs may be around an application.
	maxContainerDepth = 3
	// manyEntries is the size from which a struct that stays whole is worth a remark.
	manyEntries = 20
)

// Part is a field that is evaluated and cached as a unit. A container is a struct whose
// members are parts or containers; the package itself is the outermost one.
type Part struct {
	// Index is its place in Graph.Parts.
	Index int
	// IsRest means that the part is a container without its known members: the fields
	// with other dynamic labels, and the errors of its comprehensions.
	IsRest bool

	field *field
}

// Parts returns all parts. The rest of a container comes before its members.
func (g *Graph) Parts() []*Part { return g.parts }

// Unsplit tells of a struct that may be large, but is a single part. It may return nil.
func (g *Graph) Unsplit() *Obstacle { return g.unsplit }

// IsExported reports whether the part is in the package's JSON value.
func (p *Part) IsExported() bool { return p.field.isExported }

// String returns the path as CUE writes it.
func (p *Part) String() string { return cmp.Or(p.field.formatPath(), "the package") }

// Path returns the labels that lead to the part.
func (p *Part) Path() (path []string) {
	for f := p.field; f.parent != nil; f = f.parent {
		path = append(path, f.label.name)
	}

	slices.Reverse(path)
	return path
}

// Container returns the rest of the container that has the part, or nil for the package's.
func (p *Part) Container() *Part {
	if p.field.parent == nil {
		return nil
	}
	return p.field.parent.part
}

// FindMember returns the part for a member of the container whose rest p is. That is p
// itself if the member is not declared.
func (p *Part) FindMember(name string, isRegular bool) *Part {
	if f := p.field.members[label{name, isRegular}]; f != nil && f.part != nil {
		return f.part
	}
	return p
}

// FindParts returns the parts that make up the value at a path of regular fields.
func (g *Graph) FindParts(path []string) []*Part {
	p := g.root.part
	for _, name := range path {
		next := p.FindMember(name, true)
		if next == p || !next.IsRest {
			return []*Part{next}
		}
		p = next
	}
	return appendParts(nil, p.field)
}

// FindNamed returns the parts of the top-level field that an identifier would refer to.
func (g *Graph) FindNamed(name string) []*Part {
	return appendParts(nil, g.root.ensureMember(newIdentLabel(name)))
}

// appendParts appends the parts at and below a field.
func appendParts(parts []*Part, f *field) []*Part {
	if f.part == nil {
		return parts
	}

	parts = append(parts, f.part)
	if f.part.IsRest {
		for _, member := range f.listMembers() {
			parts = appendParts(parts, member)
		}
	}
	return parts
}

// findPart returns the part that a declaration is in.
func (d *declaration) findPart() *Part {
	return cmp.Or(d.field, d.owner).findPart()
}

func (f *field) findPart() *Part {
	for f.part == nil {
		f = f.parent
	}
	return f.part
}

func (g *Graph) addParts(f *field) {
	f.part = &Part{Index: len(g.parts), field: f}
	g.parts = append(g.parts, f.part)

	f.part.IsRest = f == g.root || g.isContainer(f)
	if g.unsplit == nil && f.isExported {
		g.unsplit = g.findUnknownMembers(f)
	}

	if f.part.IsRest {
		for _, member := range f.listMembers() {
			g.addParts(member)
		}
	}
}

// findUnknownMembers reports the fields that a comprehension names, whose number is unknown.
func (g *Graph) findUnknownMembers(f *field) *Obstacle {
	for _, d := range f.wildcards {
		if d.isGuarded() && d.isDynamic() && d.generator == nil {
			return g.describeLoop(d)
		}
	}
	return nil
}

func (g *Graph) isContainer(f *field) bool {
	if f.label.isDefinition() || len(f.part.Path()) > maxContainerDepth {
		return false
	}

	g.open(f)
	g.expand(f)
	if len(f.lists) > 0 || slices.ContainsFunc(f.declared, (*field).isInEmbeddedFile) {
		return false
	}

	if obstacle := f.findEntryObstacle(); obstacle != nil {
		// A struct with a definition is one application, unless it is large.
		isRemarkable := f.countEntries() >= manyEntries || f.obstacle != nil && len(f.wildcards) > 0
		if g.unsplit == nil && isRemarkable {
			g.unsplit = &Obstacle{obstacle.Pos, f.part.String() + " is one part, because " + obstacle.Reason}
		}
		return false
	}

	isDocument := f.members[label{"kind", true}] != nil && f.members[label{"apiVersion", true}] != nil
	return !isDocument && f.countEntries() > 0
}

// findEntryObstacle tells why the members of an opened field cannot be parts, if so.
func (f *field) findEntryObstacle() *Obstacle {
	if f.obstacle != nil {
		return f.obstacle
	}
	i := slices.IndexFunc(f.shapes, func(s *shape) bool { return !s.hasOnlyPatterns() })
	if i < 0 {
		return nil
	}

	var culprit ast.Node = f.shapes[i].literal
	if len(f.mixins) == 1 {
		culprit = f.mixins[0].node
	}
	return &Obstacle{culprit.Pos(), "this value adds fields, which may connect the others"}
}

// countEntries counts the members that are more than a scalar literal.
func (f *field) countEntries() (n int) {
	for _, member := range f.listMembers() {
		var first *declaration
		if len(member.declarations) > 0 {
			first = member.declarations[0]
		} else {
			first = member.generators[0].declaration
		}

		if _, isScalar := first.findValue().(*ast.BasicLit); !isScalar {
			n++
		}
	}
	return n
}

func (f *field) isInEmbeddedFile() bool {
	return slices.ContainsFunc(f.declarations, func(d *declaration) bool { return d.isData })
}
