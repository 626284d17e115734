package engine

import (
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// file is a source of code.
type file struct {
	name string
	// isInput means that imports are relative to the module root.
	isInput bool
	// std is made on first use, since most files only call its members.
	std *object
}

// compiler compiles the code of one frame.
type compiler struct {
	m    *Machine
	file *file
	// captured names frame.captured. size counts the slots so far.
	captured []ast.Identifier
	size     int
}

// scope is a list of the variables in a frame's slots, the innermost first.
type scope struct {
	name  ast.Identifier
	slot  int
	outer *scope
}

// variable is an index into frame.slots or frame.captured.
type variable struct {
	index      int
	isCaptured bool
}

func (v variable) in(f *frame) *thunk {
	if v.isCaptured {
		return f.captured[v.index]
	}
	return f.slots[v.index]
}

func (c *compiler) declare(name ast.Identifier, s *scope) *scope {
	c.size++
	return &scope{name, c.size - 1, s}
}

// resolve finds a variable. Only the built-in std is not found.
func (c *compiler) resolve(name ast.Identifier, s *scope) (variable, bool) {
	for ; s != nil; s = s.outer {
		if s.name == name {
			return variable{index: s.slot}, true
		}
	}
	i := slices.Index(c.captured, name)
	return variable{i, true}, i >= 0
}

// captures is the variables that a function or an object takes from a frame.
type captures []variable

// nest returns the compiler of a function or an object, and what that captures.
func (c *compiler) nest(n ast.Node, s *scope) (compiler, captures) {
	names := slices.DeleteFunc(slices.Clone(n.FreeVariables()), func(name ast.Identifier) bool {
		_, isDeclared := c.resolve(name, s)
		return !isDeclared
	})
	if c.m.debugging != nil {
		names = c.listNames(s)
	}
	return compiler{m: c.m, file: c.file, captured: names}, c.capture(names, s)
}

func (c *compiler) capture(names []ast.Identifier, s *scope) captures {
	all := make(captures, len(names))
	for i, name := range names {
		all[i], _ = c.resolve(name, s)
	}
	return all
}

func (all captures) take(f *frame) []*thunk {
	if len(all) == 0 {
		return nil
	}
	captured := make([]*thunk, len(all))
	for i, v := range all {
		captured[i] = v.in(f)
	}
	return captured
}

// unit is a compiled file.
type unit struct {
	code code
	size int
}

func (m *Machine) compileFile(n ast.Node, source *file) *unit {
	c := &compiler{m: m, file: source}
	code := c.compile(n, nil)
	return &unit{code, c.size}
}

func (u *unit) newThunk() *thunk { return &thunk{code: u.code, frame: newFrame(u.size)} }
func (u *unit) evaluate() value  { return u.code(newFrame(u.size)) }

// locate returns the origin of the values made at a location. Unless it explains, it
// returns nil for code that users cannot edit.
func (c *compiler) locate(l *ast.LocationRange) *origin {
	pos := syntax.Position(l)
	if !c.m.explaining && (!pos.IsValid() || lang.IsLibrary(pos.File)) {
		return nil
	}
	return &origin{pos: pos}
}

// locateWritten is the position of an expression that may have been desugared.
func locateWritten(n ast.Node) diag.Position {
	loc := syntax.Locate(n)
	return syntax.Position(&loc)
}

// lazy is an expression that is evaluated on first use.
type lazy struct {
	code     code
	constant *thunk
}

func (l *lazy) newThunk(f *frame) *thunk {
	if l.constant != nil {
		return l.constant
	}
	return &thunk{code: l.code, frame: f}
}

// compileLazy compiles a local, an argument or an element. In explanations it is a step
// of the given kind, unless that is empty.
func (c *compiler) compileLazy(n ast.Node, s *scope, kind lang.StepKind, name ast.Identifier) lazy {
	if v, ok := c.readConstant(n); ok {
		return lazy{constant: &thunk{value: v}}
	}
	code := c.compile(n, s)
	if !c.m.explaining || kind == "" {
		return lazy{code: code}
	}
	pos := locateWritten(n)
	return lazy{code: func(f *frame) value {
		return derive(code(f), pos, step{kind: kind, name: string(name), call: f.call})
	}}
}

func (c *compiler) compileBind(b *ast.LocalBind, s *scope) lazy {
	kind := lang.StepLocal
	if _, isFunction := b.Body.(*ast.Function); isFunction || b.Variable == "$" {
		kind = ""
	}
	return c.compileLazy(b.Body, s, kind, b.Variable)
}

// readConstant returns the value of a literal whose evaluation nothing observes.
func (c *compiler) readConstant(n ast.Node) (value, bool) {
	if c.m.explaining || c.m.debugging != nil || c.m.options.Covered[n] != nil {
		return value{}, false
	}
	return c.readLiteral(n)
}

func (c *compiler) readLiteral(n ast.Node) (v value, ok bool) {
	switch x := n.(type) {
	case *ast.LiteralNull:
		v.data = null{}
	case *ast.LiteralBoolean:
		v = newBoolean(x.Value)
	case *ast.LiteralString:
		v = newValidString(x.Value)
	case *ast.LiteralNumber:
		parsed, err := strconv.ParseFloat(x.OriginalString, 64)
		if err != nil {
			return v, false
		}
		v = newNumber(parsed)
		c.m.hasLargeLiteral = c.m.hasLargeLiteral || parsed >= 1<<53
	default:
		return v, false
	}
	if v.from = c.locate(n.Loc()); c.m.explaining {
		v.from.step = &step{kind: lang.StepLiteral, value: v}
	}
	return v, true
}

func (c *compiler) compile(n ast.Node, s *scope) code { return c.compileAt(n, s, false) }

// compileAt compiles an expression. isTail says that go-jsonnet treats a call there as a
// tail call of a function, which it also does in the last operand of an operator.
func (c *compiler) compileAt(n ast.Node, s *scope, isTail bool) code {
	code := c.m.trackOperation(n, c.compileNode(n, s, isTail))
	if hit := c.m.options.Covered[n]; hit != nil {
		return func(f *frame) value {
			*hit = true
			return code(f)
		}
	}
	if d := c.m.debugging; d != nil && isStop(n) {
		return d.observe(code, &place{n, syntax.Position(n.Loc()), c, s})
	}
	return code
}

func (c *compiler) compileNode(node ast.Node, s *scope, isTail bool) code {
	if v, ok := c.readLiteral(node); ok {
		return func(*frame) value { return v }
	}
	m := c.m
	switch n := node.(type) {
	case *ast.Var:
		return c.compileVariable(n, s)
	case *ast.Self:
		return func(f *frame) value { return value{data: f.self, from: f.self.from} }
	case *ast.Local:
		return c.compileLocal(n, s, isTail)
	case *ast.Conditional:
		return c.compileConditional(n, s, isTail)
	case *ast.Binary:
		return c.compileBinary(n, s, isTail)
	case *ast.Unary:
		return c.compileUnary(n, s, isTail)
	case *ast.Array:
		return c.compileArray(n, s)
	case *ast.DesugaredObject:
		return c.compileObject(n, s)
	case *ast.Function:
		return c.compileFunction(n, s)
	case *ast.Apply:
		return c.compileCall(n, s, isTail)
	case *ast.Index:
		return c.compileIndex(n, s)
	case *ast.SuperIndex:
		index := c.compile(n.Index, s)
		return func(f *frame) value { return m.getField(f.self, f.layer.below, index(f).asString()) }
	case *ast.InSuper:
		index := c.compile(n.Index, s)
		return func(f *frame) value { return newBoolean(f.layer.below.find(index(f).asString()).layer != nil) }
	case *ast.Import:
		return c.compileImport(n)
	case *ast.ImportStr:
		return c.compileDataImport(n, n.File.Value, newValidString)
	case *ast.ImportBin:
		return c.compileDataImport(n, n.File.Value, splitBytes)
	case *ast.Error:
		message := c.compile(n.Expr, s)
		return func(f *frame) value {
			raiseAt(n, m.toText(message(f)).String())
			return value{}
		}
	}
	return func(*frame) value { // only a number fails to be a literal
		m.beginOperation(&source{node: node})
		raise("overflow")
		return value{}
	}
}

func (c *compiler) compileVariable(n *ast.Var, s *scope) code {
	m := c.m
	home := c.file
	at := &source{node: n}

	v, ok := c.resolve(n.Id, s)
	switch i := v.index; {
	case !ok:
		return func(*frame) value { return value{data: m.getFileStd(home)} }
	case v.isCaptured:
		return func(f *frame) value { return m.forceVariable(f.captured[i], at) }
	default:
		return func(f *frame) value { return m.forceVariable(f.slots[i], at) }
	}
}

func (c *compiler) compileLocal(n *ast.Local, s *scope, isTail bool) code {
	first := c.size
	for _, b := range n.Binds {
		s = c.declare(b.Variable, s)
	}
	binds := make([]lazy, len(n.Binds))
	for i := range binds {
		binds[i] = c.compileBind(&n.Binds[i], s)
	}
	body, isExact := c.compileAt(n.Body, s, isTail), c.m.isExact()
	return func(f *frame) value {
		// An assertion can lead back into the thunk that reads its object.
		if isExact && f.slots[first] != nil {
			leaveToReference("a local inside a value that depends on itself")
		}
		for i := range binds {
			f.slots[first+i] = binds[i].newThunk(f)
		}
		return body(f)
	}
}

// isExact reports whether the machine must give up where it might differ from go-jsonnet.
// An explanation is compared with the result instead. Coverage and a debugger drop it.
func (m *Machine) isExact() bool {
	return !m.explaining && m.debugging == nil && m.options.Covered == nil
}

func (c *compiler) compileConditional(n *ast.Conditional, s *scope, isTail bool) code {
	condition := c.compile(n.Cond, s)
	then, otherwise := c.compileAt(n.BranchTrue, s, isTail), c.compileAt(n.BranchFalse, s, isTail)
	if c.m.explaining && n.Loc().IsSet() { // an assertion has no location
		return func(f *frame) value {
			decision, branch := condition(f), otherwise
			if decision.asBoolean() {
				branch = then
			}
			return derive(branch(f), diag.Position{}, step{choice: &choice{n, decision.asBoolean(), decision.from}})
		}
	}
	return func(f *frame) value {
		if condition(f).asBoolean() {
			return then(f)
		}
		return otherwise(f)
	}
}

func (c *compiler) compileArray(n *ast.Array, s *scope) code {
	elements := make([]lazy, len(n.Elements))
	for i, e := range n.Elements {
		elements[i] = c.compileLazy(e.Expr, s, lang.StepElement, "")
	}
	m, site := c.m, c.locate(n.Loc())
	return func(f *frame) value {
		items := make([]*thunk, len(elements))
		for i := range elements {
			items[i] = elements[i].newThunk(f)
		}
		v := value{data: &array{items}}
		if m.explaining {
			return derive(v, site.pos, step{kind: lang.StepLiteral, call: f.call})
		}
		v.from = site
		return v
	}
}

func (c *compiler) compileIndex(n *ast.Index, s *scope) code {
	m := c.m
	if member := c.findStdMember(n, s); member != nil && !m.explaining {
		return func(*frame) value { return m.force(member) }
	}
	target := c.compile(n.Target, s)
	if literal, ok := n.Index.(*ast.LiteralString); ok && !m.explaining {
		name := makeValid(literal.Value)
		return func(f *frame) value {
			container := target(f)
			o, ok := container.data.(*object)
			if !ok {
				failIndex(container, newString(name))
			}
			return m.getField(o, o.top, name)
		}
	}
	index, site := c.compile(n.Index, s), c.locate(n.Loc())
	return func(f *frame) (v value) {
		container, key := target(f), index(f)
		switch x := container.data.(type) {
		case *object:
			v = m.getField(x, x.top, key.asString())
		case *array:
			v = m.force(x.items[checkIndex(key, len(x.items))])
		case *text:
			i := checkIndex(key, x.count())
			return m.mark(newString(x.slice(i, i+1)), site, container, value{})
		default:
			failIndex(container, key)
		}
		if m.explaining {
			return derivePick(v, n, key.from)
		}
		return v
	}
}

// failIndex fails for a container that cannot have the key.
func failIndex(container, key value) {
	if is[*array](container) || is[*text](container) {
		failType(key, number{})
	}

	name := container.data.typeName().String()
	raise("Value non indexable: *jsonnet.value%s%s", strings.ToUpper(name[:1]), name[1:])
}

// checkIndex truncates a fraction, as go-jsonnet does.
func checkIndex(index value, length int) int {
	x := index.asNumber()
	if x <= -1 || x >= float64(length) || length == 0 {
		raise("Index %d out of bounds, not within [0, %d)", int(x), length)
	}
	return int(x)
}
