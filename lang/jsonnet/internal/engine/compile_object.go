package engine

import (
	"slices"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
)

// objectLiteral is what the fields of one literal share.
type objectLiteral struct {
	node *ast.DesugaredObject
	// compiler has no slots. withLocals has those of the locals, which come first in
	// the frame of a field that uses any. They are compiled on first use.
	compiler, withLocals compiler
	scope                *scope
	locals               []lazy
}

// field is the code of a field or an assertion. It is compiled on first use.
type field struct {
	object *objectLiteral
	node   *ast.DesugaredObjectField
	// site is the origin of the sum of a field with "+:".
	site *origin
	sum  *source
	code code
	size int
	// locals are the indexes of the object's locals that the field may use.
	locals []int
}

func (f *field) compile() {
	o := f.object
	f.locals = o.findLocals(f.node.Body, nil)
	c, s := o.compiler, (*scope)(nil)
	if len(f.locals) > 0 {
		o.compileLocals()
		c, s = o.withLocals, o.scope
	}
	f.code = c.compile(f.node.Body, s)
	f.size = c.size
}

// findLocals appends the locals that n uses, directly or through others.
func (o *objectLiteral) findLocals(n ast.Node, found []int) []int {
	for i, local := range o.node.Locals {
		isUsed := slices.Contains(n.FreeVariables(), local.Variable) || o.compiler.m.debugging != nil
		if isUsed && !slices.Contains(found, i) {
			found = o.findLocals(local.Body, append(found, i))
		}
	}
	return found
}

func (o *objectLiteral) compileLocals() {
	if o.locals != nil {
		return
	}
	o.withLocals = o.compiler
	for _, local := range o.node.Locals {
		o.scope = o.withLocals.declare(local.Variable, o.scope)
	}
	for i := range o.node.Locals {
		o.locals = append(o.locals, o.withLocals.compileBind(&o.node.Locals[i], o.scope))
	}
}

// computedMember is a member whose name is an expression.
type computedMember struct {
	member
	computeName code
}

// compileMembers returns the table of the members with literal names, and the others.
func (c *compiler) compileMembers(o *objectLiteral, s *scope) (*table, []computedMember) {
	n := o.node
	t := &table{members: make([]member, 0, len(n.Fields))}
	var computed []computedMember
	for i := range n.Fields {
		node := &n.Fields[i]
		member := member{hide: node.Hide, key: c.locate(&node.LocRange)}
		if v, ok := c.readConstant(node.Body); ok && !node.PlusSuper {
			member.ready = &thunk{value: v}
		} else if member.field = (&field{object: o, node: node}); node.PlusSuper {
			member.field.site = c.locate(node.Body.Loc())
			member.field.sum = &source{node: node.Body, name: "+:"}
		}
		if literal, ok := node.Name.(*ast.LiteralString); ok {
			member.name = makeValid(literal.Value)
			t.members = append(t.members, member)
		} else {
			computed = append(computed, computedMember{member, c.compile(node.Name, s)})
		}
	}
	for _, assert := range n.Asserts {
		t.asserts = append(t.asserts, &field{object: o, node: &ast.DesugaredObjectField{Body: assert}})
	}
	slices.SortFunc(t.members, compareMembers)
	return t, computed
}

func (c *compiler) compileObject(n *ast.DesugaredObject, s *scope) code {
	inner, captures := c.nest(n, s)
	written, computed := c.compileMembers(&objectLiteral{node: n, compiler: inner}, s)
	m, site, isStd := c.m, c.locate(n.Loc()), c.file.name == stdFile
	// The parser finds most duplicates, but not ["a"] beside a.
	isFixed := len(computed) == 0 && findDuplicate(written.members) < 0
	var traits traits
	if len(n.Asserts) > 0 {
		traits = hasAsserts
	}
	at := &source{node: n}
	return func(f *frame) value {
		t := written
		if !isFixed {
			m.beginOperation(at)
			t = computeTable(written, computed, f, isStd)
			m.endOperation()
		}
		o := &object{top: &layer{table: t, captured: captures.take(f), call: f.call, height: 1, traits: traits}}
		if m.explaining {
			return derive(value{data: o}, site.pos, step{kind: lang.StepObject, call: f.call})
		}
		o.from = site
		return value{data: o, from: site}
	}
}

// computeTable adds the members with computed names to those with literal ones. A field
// that std copies, as std.prune does, keeps the position of its name.
func computeTable(written *table, computed []computedMember, f *frame, isStd bool) *table {
	members := append(make([]member, 0, len(written.members)+len(computed)), written.members...)
	for i := range computed {
		name := computed[i].computeName(f)
		if is[null](name) {
			continue
		}
		if !is[*text](name) {
			raise("Field name must be string, got %s", name.data.typeName())
		}

		member := computed[i].member
		if member.name = name.asString(); isStd && member.key == nil {
			member.key = name.from
		}
		members = append(members, member)
	}
	sortMembers(members)
	return &table{members: members, asserts: written.asserts}
}
