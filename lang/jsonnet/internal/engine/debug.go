package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	"github.com/google/go-jsonnet/toolutils"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// maxInspectSteps bounds the evaluation of one variable or expression.
const maxInspectSteps = 2_000_000

// debugging is the state of a machine under a debugger. It implements lang.Paused.
type debugging struct {
	m        *Machine
	debugger lang.Debugger
	// active has the expressions that are being evaluated. After a failure it keeps them.
	active []activation
	last   activation
	// undo restores what an inspection has cached, so that the program still passes its
	// breakpoints. isInspecting is set while one runs.
	undo         []func()
	isInspecting bool
}

// activation is an expression in a frame.
type activation struct {
	*place
	frame *frame
	depth int
}

// place is an expression with the variables that it can see.
type place struct {
	node     ast.Node
	pos      diag.Position
	compiler *compiler
	scope    *scope
}

// Debug evaluates the part of a program at a path under a debugger, and drops the value.
// It does nothing if there is no such part.
func Debug(ctx context.Context, o Options, p Program, d lang.Debugger, path []lang.Element) {
	m := New(o)
	m.debugging = &debugging{m: m, debugger: d}
	m.begin(ctx, p, p.Stack, math.MaxInt)
	err := m.try(func() {
		v, _ := m.walk(m.evaluateProgram(), path)
		m.export(v, diag.Position{}, 0)
	})
	if failure, ok := errors.AsType[*Failure](err); ok && ctx.Err() == nil && len(m.debugging.active) > 0 {
		d.Fail(m.debugging, failure.Message)
	}
}

// observe returns code that tells the debugger when evaluation comes to a new line.
func (d *debugging) observe(run code, at *place) code {
	return func(f *frame) value {
		if d.isInspecting {
			return run(f)
		}
		a := activation{at, f, d.m.depth + d.m.trimmed}
		isSameLine := func(b activation) bool { return b.frame == f && b.pos.Line == at.pos.Line }
		// An argument is evaluated inside of its call, but is no new visit to its line.
		// The value of a local is one.
		isNew := !isSameLine(d.last) && !slices.ContainsFunc(d.active[max(0, len(d.active)-100):], func(b activation) bool {
			_, isLocal := b.node.(*ast.Local)
			return !isLocal && isSameLine(b)
		})
		if d.active = append(d.active, a); isNew && !lang.IsLibrary(at.pos.File) {
			d.last = a
			d.debugger.Visit(d, at.pos, a.depth)
			d.m.checkLimits()
		}
		v := run(f)
		if d.active = d.active[:len(d.active)-1]; len(d.active) > 0 {
			if outer := d.active[len(d.active)-1]; outer.depth < a.depth && !lang.IsLibrary(outer.pos.File) {
				d.debugger.Return(d, outer.depth)
			}
		}
		return v
	}
}

// Stack implements lang.Paused.
func (d *debugging) Stack() (frames []lang.Frame) {
	for i, a := range slices.Backward(d.active) {
		if i+1 < len(d.active) && d.active[i+1].depth == a.depth {
			continue
		}
		name := "top level"
		if context := a.node.Context(); context != nil && *context != "$" && *context != "" {
			name = *context
		}
		frames = append(frames, lang.Frame{
			Name: name, Pos: a.pos,
			Variables: func() []lang.Variable { return d.listVariables(a) },
			Evaluate:  func(expression string) (lang.Variable, error) { return d.evaluate(a, expression) },
		})
	}
	return frames
}

// listNames returns the variables that code in a scope can see, the innermost first.
func (c *compiler) listNames(s *scope) (names []ast.Identifier) {
	for ; s != nil; s = s.outer {
		if !slices.Contains(names, s.name) {
			names = append(names, s.name)
		}
	}
	for _, name := range c.captured {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// inspect runs f without stopping at breakpoints, and without lasting effects.
func (d *debugging) inspect(f func()) error {
	m := d.m
	depth, maxSteps, trace := m.depth, m.maxSteps, m.program.Trace
	d.isInspecting, m.depth, m.maxSteps, m.program.Trace = true, 0, m.steps+maxInspectSteps, nil
	defer func() {
		for _, undo := range slices.Backward(d.undo) {
			undo()
		}
		d.isInspecting, d.undo, m.depth, m.maxSteps, m.program.Trace = false, nil, depth, maxSteps, trace
	}()
	return m.try(f)
}

// remember records how to restore a variable, if an inspection is about to change it.
func remember[T any](d *debugging, changed *T) {
	if d.isInspecting {
		before := *changed
		d.undo = append(d.undo, func() { *changed = before })
	}
}

func (d *debugging) rememberObject(o *object) {
	if remember(d, o); d.isInspecting {
		o.many = maps.Clone(o.many)
	}
}

func (d *debugging) listVariables(a activation) (all []lang.Variable) {
	for _, name := range a.compiler.listNames(a.scope) {
		v, _ := a.compiler.resolve(name, a.scope)
		all = append(all, d.describe(string(name), func() value { return d.m.force(v.in(a.frame)) }))
	}
	if self := a.frame.self; self != nil {
		all = append(all, d.describe("self", func() value { return value{data: self} }))
	}
	return all
}

// describe returns a variable with the value that read returns, or its error. Since an
// inspection leaves nothing behind, the parts of the value call read again.
func (d *debugging) describe(name string, read func() value) lang.Variable {
	v := lang.Variable{Name: name}
	err := d.inspect(func() {
		x := read()
		v.Type, v.Value = x.data.typeName().String(), summarize(x)
		switch parts := x.data.(type) {
		case *array:
			v.Parts = func() (all []lang.Variable) {
				for i := range min(len(parts.items), lang.MaxVariableParts) {
					all = append(all, d.describe(strconv.Itoa(i), func() value { return d.m.force(as[*array](read()).items[i]) }))
				}
				return all
			}
		case *object:
			names := parts.listNames(true)
			v.Parts = func() (all []lang.Variable) {
				for _, name := range names[:min(len(names), lang.MaxVariableParts)] {
					all = append(all, d.describe(name, func() value { o := as[*object](read()); return d.m.readField(o, o.top.find(name)) }))
				}
				return all
			}
		}
	})
	if failure, ok := errors.AsType[*Failure](err); ok {
		v.Type, v.Value = "error", "error: "+failure.Message
	}
	return v
}

// summarize evaluates no part of a value.
func summarize(v value) string {
	const maxNames = 8
	switch x := v.data.(type) {
	case *text:
		return string(appendQuoted(nil, x.String()))
	case *array:
		return "[" + phrase.Count(len(x.items), "element") + "]"
	case *object:
		names := x.listNames(true)
		if len(names) > maxNames {
			names = append(names[:maxNames], "…")
		}
		return "{" + strings.Join(names, ", ") + "}"
	case *function:
		var names []string
		for _, p := range x.parameters() {
			names = append(names, string(p.Name))
		}
		return "function(" + strings.Join(names, ", ") + ")"
	}
	return string(appendScalar(nil, v))
}

// evaluate compiles an expression as the body of a function of the frame's variables.
func (d *debugging) evaluate(a activation, expression string) (lang.Variable, error) {
	names := a.compiler.listNames(a.scope)
	var parameters []string
	for _, name := range names {
		if name != "$" {
			parameters = append(parameters, string(name))
		}
	}
	source := "function(" + strings.Join(parameters, ", ") + ") (\n" + expression + "\n)"
	if a.frame.self != nil { // self, super and $ parse only in an object
		source = "{v: " + source + "}"
	}
	node, err := jsonnet.SnippetToAST(a.pos.File, source)
	if located, ok := err.(interface{ Loc() ast.LocationRange }); ok {
		loc := located.Loc()
		return lang.Variable{}, errors.New(strings.TrimSpace(strings.TrimPrefix(err.Error(), loc.String())))
	} else if err != nil {
		return lang.Variable{}, err
	}
	if o, ok := node.(*ast.DesugaredObject); ok && len(o.Fields) == 1 {
		node = o.Fields[0].Body
	}
	wrapper, ok := node.(*ast.Function)
	if !ok {
		return lang.Variable{}, fmt.Errorf("%q is not one expression", expression)
	}
	c := &compiler{m: d.m, file: a.compiler.file, captured: names}
	run, all := c.compile(wrapper.Body, nil), a.compiler.capture(names, a.scope)
	v := d.describe(expression, func() value {
		f := newFrame(c.size)
		f.closure = closure{captured: all.take(a.frame), self: a.frame.self, layer: a.frame.layer}
		return run(f)
	})
	if v.Type == "error" {
		return v, errors.New(strings.TrimPrefix(v.Value, "error: "))
	}
	return v, nil
}

// isStop excludes functions, so that a breakpoint on one stops in its calls.
func isStop(n ast.Node) bool {
	_, isFunction := n.(*ast.Function)
	return !isFunction && syntax.Position(n.Loc()).IsValid()
}

// ListLines returns the lines of a file at which a debugger can stop.
func ListLines(n ast.Node) (lines []int) {
	if isStop(n) {
		lines = append(lines, n.Loc().Begin.Line)
	}
	children := toolutils.Children(n)
	if o, ok := n.(*ast.DesugaredObject); ok {
		children = append(children, o.Asserts...)
	}
	for _, child := range children {
		lines = append(lines, ListLines(child)...)
	}
	return lines
}
