package engine

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/astgen"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

const stdFile = "<std>"

// builtinFunc gets evaluated arguments, with the zero value for an omitted one. site is
// nil if another builtin makes the call.
type builtinFunc func(m *Machine, a []value, site *callSite) value

// builtin is a function in Go.
type builtin struct {
	parameters []ast.Parameter
	// order lists the parameters in the order of their evaluation.
	order []int
	// frames is added to the stack depth during a call; see shortcut.
	frames int
	run    builtinFunc
	source source
}

// newBuiltin reads a signature such as "sort(arr,keyF?)", where "?" marks an optional parameter.
func newBuiltin(signature string, run builtinFunc) (name string, b *builtin) {
	name, list, _ := strings.Cut(strings.TrimSuffix(signature, ")"), "(")
	b = &builtin{run: run}
	b.source = source{builtin: b, name: name}
	for i, parameter := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		p := ast.Parameter{Name: ast.Identifier(strings.TrimSuffix(parameter, "?"))}
		if strings.HasSuffix(parameter, "?") {
			p.DefaultArg = &ast.LiteralNull{}
		}
		b.parameters, b.order = append(b.parameters, p), append(b.order, i)
	}
	return name, b
}

// stdMembers are the members of std that all machines share.
type stdMembers struct {
	// builtins are in Go in go-jsonnet too. shortcuts are in Jsonnet there.
	builtins, shortcuts map[string]*thunk
	interpreted         map[string]*ast.DesugaredObjectField
	// literal is std without its local "std", so that the name compiles as in any file.
	literal *ast.DesugaredObject
	names   []string
}

var loadStdMembers = sync.OnceValue(listStdMembers)

func listStdMembers() *stdMembers {
	literal := *astgen.StdAst
	literal.Locals = slices.DeleteFunc(slices.Clone(literal.Locals), func(b ast.LocalBind) bool { return b.Variable == "std" })
	all := &stdMembers{builtins: map[string]*thunk{}, shortcuts: map[string]*thunk{}, interpreted: map[string]*ast.DesugaredObjectField{}, literal: &literal}
	for i := range literal.Fields {
		all.interpreted[syntax.ReadString(literal.Fields[i].Name)] = &literal.Fields[i]
	}
	for _, group := range []map[string]builtinFunc{listCoreBuiltins(), listArrayBuiltins(), listStringBuiltins(), listMathBuiltins()} {
		for signature, run := range group {
			name, b := newBuiltin(signature, run)
			all.builtins[name] = &thunk{value: value{data: &function{builtin: b, name: name}}}
		}
	}
	for _, s := range listShortcuts() {
		name, b := s.newBuiltin()
		all.shortcuts[name] = &thunk{value: value{data: &function{builtin: b, name: name}}}
	}
	all.names = slices.AppendSeq(slices.Collect(maps.Keys(all.builtins)), maps.Keys(all.interpreted))
	slices.Sort(all.names)
	all.names = slices.Compact(all.names)
	return all
}

// IsStdMember reports whether std has a member.
func IsStdMember(name string) bool {
	_, found := slices.BinarySearch(loadStdMembers().names, name)
	return found || name == "thisFile"
}

// getStd returns std without thisFile.
func (m *Machine) getStd() *object {
	if m.std != nil {
		return m.std
	}
	all := m.stdMembers
	members := make([]member, len(all.names))
	m.std = &object{top: &layer{table: &table{members: members}, height: 1, traits: hasStd}}
	m.stdLiteral = &objectLiteral{node: all.literal, compiler: compiler{m: m, file: &file{name: stdFile, std: m.std}}}
	// Shortcuts overestimate the stack depth, which must not end coverage or debugging early, and
	// hide the steps of an explanation.
	useShortcuts := m.isExact()
	for i, name := range all.names {
		ready := all.builtins[name]
		if ready == nil && useShortcuts {
			ready = all.shortcuts[name]
		}
		if ready == nil {
			ready = m.getInterpreted(name)
		}
		members[i] = member{name: name, hide: ast.ObjectFieldHidden, ready: ready}
	}
	return m.std
}

// getInterpreted returns a member of std as it is written in Jsonnet.
func (m *Machine) getInterpreted(name string) *thunk {
	if m.interpreted[name] == nil {
		m.interpreted[name] = &thunk{code: func(*frame) value {
			m.depth-- // this thunk stands for the field's frame
			v := m.evaluateField(&field{object: m.stdLiteral, node: m.stdMembers.interpreted[name]}, m.std, m.std.top, m.std.top)
			m.depth++
			if fn, ok := v.data.(*function); ok {
				fn.name = name
			}
			return v
		}}
	}
	return m.interpreted[name]
}

func (m *Machine) getFileStd(f *file) *object {
	if f.std == nil {
		thisFile := member{name: "thisFile", hide: ast.ObjectFieldHidden, ready: &thunk{value: newValidString(f.name)}}
		f.std = m.extend(m.getStd(), newObject([]member{thisFile}))
	}
	return f.std
}

// findStdMember returns the member that n selects, if n is std.NAME with the built-in std.
func (c *compiler) findStdMember(n *ast.Index, s *scope) *thunk {
	target, ok := n.Target.(*ast.Var)
	if !ok {
		return nil
	}
	if _, isDeclared := c.resolve(target.Id, s); isDeclared {
		return nil
	}
	if r := c.m.getStd().top.find(syntax.ReadString(n.Index)); r.layer != nil {
		return r.member().ready
	}
	return nil
}

// overridesStd reports whether l or a layer below it has the name of a member of std.
func (m *Machine) overridesStd(l *layer) bool {
	for ; l != nil; l = l.below {
		if slices.ContainsFunc(l.members, func(x member) bool { return m.std.top.indexOf(x.name) >= 0 }) {
			return true
		}
	}
	return false
}

// openStd returns layers in which the members of std call each other through self, as they
// do in go-jsonnet. Those of getStd call each other directly, and would miss a replacement.
func (m *Machine) openStd(l *layer) *layer {
	if l == nil || l.traits&hasStd == 0 {
		return l
	}
	open := *l
	open.below, open.traits = m.openStd(l.below), l.traits&^hasStd
	if l.table == m.std.top.table {
		literal := &objectLiteral{node: astgen.StdAst, compiler: m.stdLiteral.compiler}
		open.table = &table{members: slices.Clone(l.members)}
		for i := range open.members {
			if x := &open.members[i]; m.stdMembers.builtins[x.name] == nil {
				x.ready, x.field = nil, &field{object: literal, node: m.stdMembers.interpreted[x.name]}
			}
		}
	}
	return &open
}

func listCoreBuiltins() map[string]builtinFunc {
	return map[string]builtinFunc{
		"id(x)":       func(_ *Machine, a []value, _ *callSite) value { return a[0] },
		"type(x)":     func(_ *Machine, a []value, _ *callSite) value { return value{data: a[0].data.typeName()} },
		"isNull(x)":   testType[null],
		"length(x)":   func(_ *Machine, a []value, _ *callSite) value { return newInteger(measure(a[0])) },
		"equals(x,y)": func(m *Machine, a []value, _ *callSite) value { return newBoolean(m.equal(a[0], a[1])) },
		"primitiveEquals(x,y)": func(m *Machine, a []value, _ *callSite) value {
			if a[0].data.typeName() == a[1].data.typeName() && (is[*array](a[0]) || is[*object](a[0])) {
				fail("std.primitiveEquals cannot compare the type %s", a[0].data.typeName())
			}
			return newBoolean(m.equal(a[0], a[1]))
		},
		"xor(x,y)": func(_ *Machine, a []value, _ *callSite) value {
			return newBoolean(a[0].asBoolean() != a[1].asBoolean())
		},
		"xnor(x,y)": func(_ *Machine, a []value, _ *callSite) value {
			return newBoolean(a[0].asBoolean() == a[1].asBoolean())
		},
		"objectFieldsEx(obj,hidden)": func(m *Machine, a []value, _ *callSite) value {
			return m.listKeys(as[*object](a[0]), a[1].asBoolean())
		},
		"objectHasEx(obj,fname,hidden)": func(_ *Machine, a []value, _ *callSite) value {
			return newBoolean(as[*object](a[0]).has(a[1].asString(), a[2].asBoolean()))
		},
		"objectRemoveKey(obj,key)": func(m *Machine, a []value, _ *callSite) value {
			return value{data: m.removeKey(as[*object](a[0]), a[1].asString()), from: a[0].from}
		},
		"$objectFlatMerge(x)": func(m *Machine, a []value, site *callSite) value {
			v := value{data: m.mergeComprehension(as[*array](a[0]).items)}
			if m.explaining && site != nil {
				return derive(v, site.position(), step{kind: lang.StepObject, call: site.outer})
			}
			return v
		},
		"extVar(x)":                    (*Machine).readExternal,
		"native(x)":                    (*Machine).findNative,
		"trace(str,rest)":              (*Machine).trace,
		"manifestTomlEx(value,indent)": func(m *Machine, a []value, _ *callSite) value { return m.delegate("manifestTomlEx", a) },
		"manifestJsonEx(value,indent,newline?,key_val_sep?)":         (*Machine).manifestJSON,
		"manifestYamlDoc(value,indent_array_in_object?,quote_keys?)": (*Machine).manifestYAML,
	}
}

func testType[T data](_ *Machine, a []value, _ *callSite) value { return newBoolean(is[T](a[0])) }

// measure is std.length.
func measure(v value) (n int) {
	switch x := v.data.(type) {
	case *text:
		return x.count()
	case *object:
		return len(x.listMembers(false))
	case *function:
		for _, p := range x.parameters() {
			if p.DefaultArg == nil {
				n++
			}
		}
		return n
	}
	return len(as[*array](v).items)
}

// listKeys returns the names of the fields, each with the position where it is written.
func (m *Machine) listKeys(o *object, withHidden bool) value {
	fields := o.listMembers(withHidden)
	return makeArray(len(fields), func(i int) value {
		member := fields[i].member()
		name := newString(member.name)
		if !m.explaining {
			name.from = member.key
		} else if member.key != nil && member.key.pos.IsValid() {
			name = derive(name, member.key.pos, step{kind: lang.StepField, name: member.name, note: "its name"})
		}
		return name
	})
}

func (m *Machine) readExternal(a []value, site *callSite) value {
	name := a[0].asString()
	if m.external[name] == nil {
		input, ok := m.program.External[name]
		if !ok {
			raise("Undefined external variable: %s", name)
		}
		m.external[name] = m.newInput("extvar", name, input)
	}
	v := m.force(m.external[name])
	if m.explaining {
		return deriveInput(v, name, site.position())
	}
	return v
}

func (m *Machine) trace(a []value, site *callSite) value {
	message := a[0].asString()
	m.traces++
	switch {
	case m.explaining:
	case site == nil || site.node.Loc().File == nil:
		if m.isExact() {
			leaveToReference("std.trace as the argument of a builtin")
		}
	case m.program.Trace != nil:
		loc := site.node.Loc()
		m.program.Trace(lang.Trace{Pos: diag.Position{File: string(loc.File.DiagnosticFileName), Line: loc.Begin.Line}, Text: message})
	}
	return a[1]
}

func (m *Machine) findNative(a []value, _ *callSite) value {
	native := m.options.Natives[a[0].asString()]
	if native == nil {
		return value{data: null{}}
	}
	b := &builtin{}
	for i, name := range native.Params {
		b.parameters, b.order = append(b.parameters, ast.Parameter{Name: name}), append(b.order, i)
	}
	b.run = func(m *Machine, a []value, _ *callSite) value {
		var arguments []any
		if err := json.Unmarshal([]byte("["+m.encodeArguments(a)+"]"), &arguments); err != nil {
			fail("%s: %v", native.Name, err)
		}
		result, err := native.Func(arguments)
		if err != nil {
			raise("%v", err)
		}
		return importData(result)
	}
	return value{data: &function{builtin: b, name: "native('" + native.Name + "')"}}
}

// encodeArguments returns the arguments as JSON, with commas between them. go-jsonnet
// may evaluate their parts in another order, which only traces would show.
func (m *Machine) encodeArguments(arguments []value) string {
	traces := m.traces
	var encoded []string
	for _, a := range arguments {
		encoded = append(encoded, string(m.appendJSON(nil, a)))
	}
	if m.traces != traces && m.isExact() {
		leaveToReference("std.trace inside the argument of a native function")
	}
	return strings.Join(encoded, ",")
}

// delegate has go-jsonnet compute a rarely used function of plain data.
func (m *Machine) delegate(name string, arguments []value) value {
	out, err := jsonnet.MakeVM().EvaluateAnonymousSnippet(stdFile, "std."+name+"("+m.encodeArguments(arguments)+")")
	if err != nil {
		fail("std.%s failed", name)
	}
	return parseJSON(out)
}

func parseJSON(s string) value {
	var data any
	if err := json.Unmarshal([]byte(s), &data); err != nil {
		fail("invalid JSON: %v", err)
	}
	return importData(data)
}

// importData converts what encoding/json or a native function returns.
func importData(data any) value {
	switch x := data.(type) {
	case nil:
		return value{data: null{}}
	case bool:
		return newBoolean(x)
	case int:
		return newInteger(x)
	case int64:
		return newNumber(float64(x))
	case float64:
		return newNumber(x)
	case string:
		return newValidString(x)
	case []any:
		return makeArray(len(x), func(i int) value { return importData(x[i]) })
	case map[string]any:
		members := make([]member, 0, len(x))
		for name, field := range x {
			if name != makeValid(name) {
				leaveToReference("a field name that is not UTF-8")
			}
			members = append(members, member{name: name, hide: ast.ObjectFieldInherit, ready: &thunk{value: importData(field)}})
		}
		return value{data: newObject(members)}
	}
	leaveToReference("a native result of another type")
	return value{}
}
