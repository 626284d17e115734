package engine

import (
	"slices"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
)

// function is written in Jsonnet, or is a builtin.
type function struct {
	definition *definition
	closure    closure
	builtin    *builtin
	// name is set for the members of std.
	name string
}

// definition is the code of a function. It is compiled on the first call.
type definition struct {
	node     *ast.Function
	compiler compiler
	body     code
	defaults []lazy
}

func (c *compiler) compileFunction(n *ast.Function, s *scope) code {
	inner, captures := c.nest(n, s)
	d := &definition{node: n, compiler: inner}
	return func(f *frame) value {
		return value{data: &function{definition: d, closure: closure{captured: captures.take(f), self: f.self, layer: f.layer}}}
	}
}

func (d *definition) compile() {
	c, parameters := &d.compiler, d.node.Parameters
	var s *scope
	for _, p := range parameters {
		s = c.declare(p.Name, s)
	}
	d.defaults = make([]lazy, len(parameters))
	for i, p := range parameters {
		if p.DefaultArg != nil {
			d.defaults[i] = c.compileLazy(p.DefaultArg, s, lang.StepArgument, p.Name)
		}
	}
	d.body = c.compileAt(d.node.Body, s, true)
}

func (fn *function) parameters() []ast.Parameter {
	if fn.builtin != nil {
		return fn.builtin.parameters
	}
	return fn.definition.node.Parameters
}

// newFrame returns the frame of a call. The caller puts the arguments in its first slots.
func (fn *function) newFrame(positional int) *frame {
	if n := len(fn.parameters()); positional > n {
		raise("function expected %d positional argument(s), but got %d", n, positional)
	}
	if fn.builtin != nil {
		return newFrame(len(fn.builtin.parameters))
	}
	if fn.definition.body == nil {
		fn.definition.compile()
	}
	f := newFrame(fn.definition.compiler.size)
	f.closure = fn.closure
	return f
}

// findParameter returns the slot of a named argument.
func (fn *function) findParameter(callee *frame, name ast.Identifier) int {
	i := slices.IndexFunc(fn.parameters(), func(p ast.Parameter) bool { return p.Name == name })
	if i < 0 {
		raise("function has no parameter %s", name)
	}
	if callee.slots[i] != nil {
		raise("Argument %s already provided", name)
	}
	return i
}

// call calls a function from a builtin.
func (m *Machine) call(fn *function, site *callSite, arguments ...*thunk) value {
	callee := fn.newFrame(len(arguments))
	copy(callee.slots, arguments)
	if m.explaining {
		callee.call = site
	}
	return m.invoke(fn, callee, false)
}

// invoke runs a function whose arguments are in callee.
func (m *Machine) invoke(fn *function, callee *frame, isStrict bool) value {
	if fn.builtin != nil {
		return m.invokeBuiltin(fn.builtin, callee)
	}
	d := fn.definition
	for i := range d.defaults {
		if callee.slots[i] == nil {
			m.bindDefault(d, callee, i, isStrict)
		}
	}
	if isStrict {
		m.forceArguments(callee.slots[:len(d.defaults)])
		callee.isTrimmable = true
	}
	depth, trimmed := m.depth, m.trimmed
	m.enter()
	v := d.body(callee)
	m.depth, m.trimmed = depth, trimmed
	return v
}

func (m *Machine) bindDefault(d *definition, callee *frame, i int, isStrict bool) {
	p := &d.node.Parameters[i]
	switch {
	case p.DefaultArg == nil:
		raise("Missing argument: %s", p.Name)
	case isStrict && m.isExact() && !isEmptyOrLiteral(p.DefaultArg):
		leaveToReference("a computed default in a tailstrict call") // go-jsonnet evaluates it without variables
	}
	if callee.slots[i] = d.defaults[i].newThunk(callee); m.explaining {
		annotate(callee.slots[i], func(s *step) { s.note = "the default" })
	}
}

func isEmptyOrLiteral(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.LiteralNull, *ast.LiteralBoolean, *ast.LiteralNumber, *ast.LiteralString:
		return true
	case *ast.Array:
		return len(n.Elements) == 0
	case *ast.DesugaredObject:
		return len(n.Fields)+len(n.Asserts) == 0 && len(n.FreeVariables()) == 0
	}
	return false
}

// forceArguments goes from left to right. go-jsonnet's order is random.
func (m *Machine) forceArguments(arguments []*thunk) {
	for _, t := range arguments {
		m.force(t)
	}
}

// trim removes the frame of a tailstrict call when that makes its tail call.
func (m *Machine) trim(f *frame) {
	if f.isTrimmable {
		m.trimOperations()
		m.depth--
		m.trimmed++
	}
}

func (c *compiler) compileCall(n *ast.Apply, s *scope, isTail bool) code {
	m, site := c.m, c.locate(n.Loc())
	static := &callSite{node: n}
	if code := c.compileBuiltinCall(n, s, isTail, site); code != nil {
		return code
	}
	target := c.compile(n.Target, s)
	positional, named := len(n.Arguments.Positional), n.Arguments.Named
	var arguments []lazy
	for _, a := range n.Arguments.Positional {
		arguments = append(arguments, c.compileLazy(a.Expr, s, lang.StepArgument, ""))
	}
	for _, a := range named {
		arguments = append(arguments, c.compileLazy(a.Arg, s, lang.StepArgument, ""))
	}
	return func(f *frame) value {
		fn := as[*function](target(f))
		callee := fn.newFrame(positional)
		for i := range positional {
			callee.slots[i] = arguments[i].newThunk(f)
		}
		for i := range named {
			callee.slots[fn.findParameter(callee, named[i].Name)] = arguments[positional+i].newThunk(f)
		}
		if isTail {
			m.trim(f)
		}
		if m.explaining {
			return m.invokeExplained(fn, callee, n, f.call)
		}
		if fn.name == "" {
			return m.invoke(fn, callee, n.TailStrict)
		}
		callee.call = static
		v := m.invoke(fn, callee, n.TailStrict)
		if v.from == nil {
			if v.from = locateStdResult(fn, callee, site); fn.name == "mergePatch" {
				locatePatchedNames(v, callee.slots[1].value)
			}
		}
		return v
	}
}

// locateStdResult returns the origin of a value that std made: the call, or the object
// that the result is an edited copy of.
func locateStdResult(fn *function, callee *frame, site *origin) *origin {
	if fn.name == "prune" || fn.name == "mergePatch" {
		for _, argument := range slices.Backward(callee.slots[:len(fn.parameters())]) {
			if argument.value.from != nil && !is[null](argument.value) {
				return argument.value.from
			}
		}
	}
	return site
}

// locatePatchedNames gives the fields of the result of std.mergePatch the positions of their
// names in the patch. A result that is an object is new, and has one layer.
func locatePatchedNames(result, patch value) {
	if !is[*object](result) || !is[*object](patch) {
		return
	}
	merged := as[*object](result).top
	for _, r := range as[*object](patch).listMembers(false) {
		if i := merged.indexOf(r.name()); i >= 0 {
			merged.members[i].key = r.member().key
		}
	}
}

// compileBuiltinCall compiles a call of a builtin of std with all its arguments in order.
// It needs neither thunks nor a frame. For other calls, the result is nil.
func (c *compiler) compileBuiltinCall(n *ast.Apply, s *scope, isTail bool, site *origin) code {
	m := c.m
	index, ok := n.Target.(*ast.Index)
	if !ok || m.explaining || len(n.Arguments.Named) > 0 || n.TailStrict {
		return nil
	}
	member := c.findStdMember(index, s)
	if member == nil {
		return nil
	}
	fn, ok := member.value.data.(*function)
	if !ok || fn.builtin == nil || len(fn.builtin.parameters) != len(n.Arguments.Positional) {
		return nil
	}
	b, static := fn.builtin, &callSite{node: n}
	arguments := make([]code, len(b.parameters))
	for i, a := range n.Arguments.Positional {
		arguments[i] = c.compile(a.Expr, s)
	}
	return func(f *frame) value {
		if isTail {
			m.trim(f)
		}
		base := m.beginBuiltin(b)
		m.enter() // the frame of an argument's thunk
		for _, i := range b.order {
			v := arguments[i](f)
			m.operands[base+i] = v
		}
		m.depth--
		v := m.endBuiltin(b, base, static)
		if v.from == nil {
			v.from = site
		}
		return v
	}
}

func (m *Machine) invokeBuiltin(b *builtin, callee *frame) value {
	for i := range b.parameters {
		if callee.slots[i] == nil && b.parameters[i].DefaultArg == nil {
			raise("Missing argument: %s", b.parameters[i].Name)
		}
	}

	base := m.beginBuiltin(b)
	for _, i := range b.order {
		if callee.slots[i] != nil {
			v := m.force(callee.slots[i])
			m.operands[base+i] = v
		}
	}
	return m.endBuiltin(b, base, callee.call)
}

// beginBuiltin makes room for the arguments, and returns the index of the first.
func (m *Machine) beginBuiltin(b *builtin) int {
	m.depth += b.frames
	m.require(0)
	base := len(m.operands)
	m.operands = append(m.operands, make([]value, len(b.parameters))...)
	return base
}

func (m *Machine) endBuiltin(b *builtin, base int, site *callSite) value {
	m.beginOperation(&b.source)
	v := b.run(m, m.operands[base:], site)
	m.endOperation()
	m.operands = m.operands[:base]
	m.depth -= b.frames
	return v
}
