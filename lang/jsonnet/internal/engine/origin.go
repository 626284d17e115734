package engine

import (
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// origin is where a value was made. When explaining, it also has a step, and one without
// a position shows only the steps behind it.
type origin struct {
	pos diag.Position
	*step
}

// step is one thing that happened to a value.
type step struct {
	kind       lang.StepKind
	name, note string
	value      value
	// from has the operands if uses is set, and else what passed the value on.
	from []*origin
	uses bool
	// choice is the conditional that selected from[0].
	choice *choice
	// field is the field that has the value.
	field *ownedField
	// call is the call that the step is inside of.
	call *callSite
	// key is the origin of the name or index that selected the value.
	key *origin
}

// choice is an evaluated conditional.
type choice struct {
	node  *ast.Conditional
	holds bool
	cond  *origin
}

// callSite is a call of a function. All but node is set only when explaining.
type callSite struct {
	node  *ast.Apply
	kind  lang.StepKind
	name  string
	outer *callSite
}

func (c *callSite) position() diag.Position {
	if c == nil {
		return diag.Position{}
	}
	return syntax.Position(c.node.Loc())
}

// ownedField is a member as part of one object.
type ownedField struct {
	object *object
	fieldRef
}

// position returns where the value of a member is written.
func (m *member) position() diag.Position {
	if m.field == nil {
		return diag.Position{}
	}
	if pos := locateWritten(m.field.node.Body); pos.IsValid() {
		return pos
	}
	return m.key.positionOr(diag.Position{})
}

// derive adds a step that passes v on.
func derive(v value, pos diag.Position, s step) value {
	if s.value = v; v.from != nil {
		s.from = []*origin{v.from}
	}
	v.from = &origin{pos, &s}
	return v
}

// deriveFrom replaces the origin of v by a step that computes it from operands.
func deriveFrom(v value, pos diag.Position, s step, operands ...value) value {
	s.value, s.uses = v, true
	for _, operand := range operands {
		if operand.from != nil {
			s.from = append(s.from, operand.from)
		}
	}
	v.from = &origin{pos, &s}
	return v
}

// mark sets the origin of the result of the operator at site.
func (m *Machine) mark(v value, site *origin, a, b value) value {
	if m.explaining {
		return deriveFrom(v, site.pos, step{kind: lang.StepExpression}, a, b)
	}
	v.from = site
	return v
}

func deriveInput(v value, name string, pos diag.Position) value {
	return derive(v, pos, step{kind: lang.StepInput, name: name})
}

// deriveField adds the step of a field. With "+:", v is inherited + own, or own.
func deriveField(v, own, inherited value, field ownedField, call *callSite) value {
	s := step{kind: lang.StepField, name: field.name(), field: &field, call: call}
	if own.data != nil {
		s.kind = lang.StepExtend
	}
	if inherited.data != nil {
		return deriveFrom(v, field.member().position(), s, own, inherited)
	}
	return derive(v, field.member().position(), s)
}

// derivePick adds the step of an index if that is computed, or if v has no other origin.
func derivePick(v value, n *ast.Index, key *origin) value {
	if key != nil && key.kind == lang.StepLiteral {
		key = nil
	}
	if key == nil && v.from != nil {
		return v
	}
	return derive(v, syntax.Position(n.Loc()), step{kind: lang.StepReference, name: syntax.Text(n.Loc()), key: key})
}

// annotate edits the step that an unevaluated argument will add.
func annotate(t *thunk, edit func(*step)) {
	compute := t.code
	t.code = func(f *frame) value {
		v := compute(f)
		edit(v.from.step)
		return v
	}
}

// invokeExplained is invoke with the steps of the arguments and of the call n.
func (m *Machine) invokeExplained(fn *function, callee *frame, n *ast.Apply, outer *callSite) value {
	site := &callSite{node: n, kind: lang.StepCall, name: nameCallee(n), outer: outer}
	callee.call = site
	arguments := callee.slots[:len(fn.parameters())]
	for i, t := range arguments {
		if t != nil && fn.builtin == nil {
			annotate(t, func(s *step) { s.name = string(fn.parameters()[i].Name) })
		}
	}
	v := m.invoke(fn, callee, n.TailStrict)
	if fn.name != "" {
		return m.deriveStd(v, fn.name, arguments, n)
	}
	return derive(v, site.position(), step{kind: lang.StepCall, name: site.name, call: outer})
}

// nameCallee returns the function of a call as the source names it.
func nameCallee(n *ast.Apply) string {
	name, target := "", n.Target
	for {
		switch x := target.(type) {
		case *ast.Var:
			return string(x.Id) + name
		case *ast.Self:
			return "self" + name
		case *ast.Index:
			if s := syntax.ReadString(x.Index); s != "" {
				name, target = "."+s+name, x.Target
				continue
			}
		}
		if name == "" {
			return "a function"
		}
		return name[1:]
	}
}

// deriveStd adds the step of a call of std. The result either is a value of the program
// that was passed on, or is computed from the arguments.
func (m *Machine) deriveStd(v value, name string, arguments []*thunk, n *ast.Apply) value {
	if name == "extVar" || strings.HasPrefix(name, "$") {
		return v // an input, or a comprehension
	}
	pos, s := syntax.Position(n.Loc()), step{kind: lang.StepStandard, name: "std." + name}
	if isOperator(n) {
		s.kind, s.name = lang.StepExpression, ""
	}
	if passed := findWritten(v.from); passed != nil {
		v.from = passed
		return derive(v, pos, s)
	}
	var operands []value
	for _, t := range arguments {
		if t != nil && t.code == nil {
			operands = append(operands, listOperands(t.value)...)
		}
	}
	return m.attribute(deriveFrom(v, pos, s, operands...))
}

// isOperator reports whether a call of std is a desugared operator or slice.
func isOperator(n *ast.Apply) bool {
	index, ok := n.Target.(*ast.Index)
	if !ok {
		return false
	}
	std, ok := index.Target.(*ast.Var)
	return ok && std.Id == "$std"
}

// findWritten returns the first step with a position of a value that was only passed on.
func findWritten(o *origin) *origin {
	for o != nil && !o.pos.IsValid() {
		if o.uses || len(o.from) != 1 {
			return nil
		}
		o = o.from[0]
	}
	return o
}

// maxOperands bounds the elements of an array that count as operands.
const maxOperands = 10

// listOperands returns an argument, or its evaluated elements.
func listOperands(v value) []value {
	a, ok := v.data.(*array)
	if !ok {
		return []value{v}
	}
	var all []value
	for _, t := range a.items {
		if t.code == nil && t.value.from != nil && len(all) < maxOperands {
			all = append(all, t.value)
		}
	}
	return all
}

// attribute gives the origin of v to its parts that have none.
func (m *Machine) attribute(v value) value {
	whole := v.from
	wrap := func(t *thunk) *thunk {
		return &thunk{code: func(*frame) value {
			part := m.force(t)
			if findWritten(part.from) != nil {
				return part
			}
			s := *whole.step
			s.value, part.from = part, &origin{whole.pos, &s}
			return m.attribute(part)
		}}
	}
	switch x := v.data.(type) {
	case *array:
		items := make([]*thunk, len(x.items))
		for i, t := range x.items {
			items[i] = wrap(t)
		}
		v.data = &array{items}
	case *object:
		var members []member
		for _, member := range x.top.members {
			if x.top.height > 1 || member.ready == nil {
				return v // a program wrote it
			}
			member.ready = wrap(member.ready)
			members = append(members, member)
		}
		if x.top.height == 1 {
			v.data = newObject(members)
		}
	}
	return v
}

// asLoop returns the site of a comprehension's body, given that of its desugared call.
func (c *callSite) asLoop(body *function) *callSite {
	if c == nil || c.kind == "" || body.builtin != nil || body.definition.node.Loc().IsSet() || len(body.parameters()) != 1 {
		return c
	}
	return &callSite{node: c.node, kind: lang.StepComprehension, name: string(body.parameters()[0].Name), outer: c.outer}
}
