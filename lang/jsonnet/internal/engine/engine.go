// Package engine evaluates go-jsonnet's desugared AST. It is several times as fast as
// go-jsonnet, and knows what go-jsonnet cannot report: where each value was written,
// how it was computed, and which expressions were evaluated.
//
// go-jsonnet is the reference. When Evaluate succeeds, go-jsonnet gives the same value
// and the same traces. When it fails with a certain Failure, go-jsonnet fails with the same
// message. After any other failure, the caller must ask go-jsonnet.
//
// To keep that promise, the engine is exactly as lazy as go-jsonnet and caches exactly
// what go-jsonnet caches. An object's locals, for example, are evaluated once for each
// field. It also counts at least as many stack frames, so that it accepts no program
// that exceeds go-jsonnet's stack limit.
//
// The speed comes from compiling expressions to closures on first use, with variables
// resolved to slots, and from Go versions of the hottest functions of std.
package engine

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// Options configure a Machine.
type Options struct {
	// VM resolves and parses imports.
	VM      *jsonnet.VM
	Natives map[string]*jsonnet.NativeFunction
	// Covered has a flag to set when an expression is evaluated. With it, the machine goes
	// on where it might differ from go-jsonnet, so its values must not be used.
	Covered map[ast.Node]*bool
}

// Input is an external variable or a top-level argument.
type Input struct {
	Text string
	// IsCode means that Text is an expression, not a string.
	IsCode bool
}

// Program is what to evaluate.
type Program struct {
	Node ast.Node
	// External is for std.extVar. Arguments are passed if the program is a function.
	External, Arguments map[string]Input
	// Stack is go-jsonnet's MaxStack.
	Stack int
	// Trace receives the output of std.trace. It may be nil.
	Trace func(lang.Trace)
}

// Machine evaluates programs one at a time. It keeps compiled files, and their values
// until Forget is called or a program fails.
type Machine struct {
	options Options
	// explaining makes values carry every step of their origin.
	explaining bool
	debugging  *debugging // nil without a debugger
	std        *object
	stdMembers *stdMembers
	// stdLiteral and interpreted are the part of std that is written in Jsonnet.
	stdLiteral      *objectLiteral
	interpreted     map[string]*thunk
	units           map[string]*unit  // by file
	files           map[string]*thunk // by file
	bareKeys        map[string]bool   // see isBareKey
	top             topLevel
	hasLargeLiteral bool
	run
}

// run is the state of one evaluation.
type run struct {
	program  Program
	done     <-chan struct{}
	external map[string]*thunk
	imports  map[*ast.Import]*thunk
	// operands is a stack of the arguments of builtins.
	operands []value
	// operations are in progress, the innermost last. path is the part being exported.
	operations []operation
	path       []lang.Element
	// depth counts frames as go-jsonnet does. trimmed counts those that tail calls
	// have removed, which still take Go stack.
	depth, maxDepth, trimmed int
	steps, maxSteps          int
	traces                   int
}

// maxTrimmed keeps tail recursion within Go's stack limit.
const maxTrimmed = 500_000

// New returns a machine without any files.
func New(o Options) *Machine {
	return &Machine{options: o, stdMembers: loadStdMembers(), units: map[string]*unit{}, files: map[string]*thunk{}, interpreted: map[string]*thunk{}, bareKeys: map[string]bool{}}
}

// HasLargeLiteral reports whether any code compiled so far has a number from 2^53 on.
func (m *Machine) HasLargeLiteral() bool { return m.hasLargeLiteral }

// Forget drops the values of imported files. Call it when external variables change.
func (m *Machine) Forget() {
	clear(m.files)
	m.top = topLevel{}
}

// Evaluate returns the program's value, with positions outside of Writ's library.
// Numbers have the shortest text that identifies them, or all digits if they are whole.
// The error is a *Failure.
func (m *Machine) Evaluate(ctx context.Context, p Program) (result lang.Value, err error) {
	err = m.runProgram(ctx, p, func() {
		result = m.export(m.evaluateProgram(), diag.Position{File: p.Node.Loc().FileName}, 0)
	})
	m.top = topLevel{}
	return result, err
}

// runProgram calls f with the inputs and limits of p.
func (m *Machine) runProgram(ctx context.Context, p Program, f func()) error {
	if m.top.node == p.Node && m.top.err != nil {
		return m.top.err
	}

	// Literals and members of std are read without the frame that go-jsonnet takes
	// for them. Such a frame has no other above it, so a reserve of one is enough.
	m.begin(ctx, p, p.Stack, math.MaxInt)
	if m.isExact() {
		m.maxDepth--
	}

	err := m.try(f)
	m.run = run{}
	if err != nil {
		m.Forget() // an object whose assertion failed is marked as checked
	}
	return err
}

func (m *Machine) begin(ctx context.Context, p Program, maxDepth, maxSteps int) {
	m.run = run{
		program: p, done: ctx.Done(), maxDepth: maxDepth, maxSteps: maxSteps,
		external: map[string]*thunk{}, imports: map[*ast.Import]*thunk{},
	}
}

// evaluateProgram returns the program's value. A function is called with the arguments.
func (m *Machine) evaluateProgram() value {
	v := m.evaluateTopLevel()
	fn, ok := v.data.(*function)
	if !ok {
		return v
	}
	callee := fn.newFrame(0)
	for _, name := range slices.Sorted(maps.Keys(m.program.Arguments)) {
		i := fn.findParameter(callee, ast.Identifier(name))
		callee.slots[i] = m.newInput("top-level-arg", name, m.program.Arguments[name])
		if m.explaining && fn.builtin == nil {
			input, pos := callee.slots[i], syntax.Position(&fn.definition.node.Parameters[i].LocRange)
			callee.slots[i] = &thunk{code: func(*frame) value { return deriveInput(m.force(input), name, pos) }}
		}
	}
	return m.invoke(fn, callee, false)
}

// newInput returns the value of an input, under go-jsonnet's name for its code.
func (m *Machine) newInput(kind, name string, input Input) *thunk {
	if !input.IsCode {
		return &thunk{value: newValidString(input.Text)}
	}
	source := &file{name: "<" + kind + ":" + name + ">", isInput: true}
	return &thunk{code: func(*frame) value {
		node, err := jsonnet.SnippetToAST(source.name, input.Text)
		if err != nil {
			fail("input %s: %v", name, err)
		}
		return m.compileFile(node, source).evaluate()
	}}
}

// enter counts a stack frame. The caller decrements m.depth.
func (m *Machine) enter() {
	m.depth++
	m.steps++
	if m.depth > m.maxDepth || m.steps%(1<<14) == 0 {
		m.checkLimits()
	}
}

// require fails unless there is room for more frames.
func (m *Machine) require(frames int) {
	if m.depth+frames > m.maxDepth {
		failAtLimit(stackMessage)
	}
}

func (m *Machine) checkLimits() {
	m.require(0)
	if m.steps > m.maxSteps || m.trimmed > maxTrimmed {
		failAtLimit("the program takes too many steps")
	}
	select {
	case <-m.done:
		failAtLimit("the evaluation was cancelled")
	default:
	}
}
