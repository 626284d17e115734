package jsonnet

import (
	"errors"
	"fmt"
	"io"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/fallback"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// run returns the value of the program, or of an expression about it, with positions.
func (e *evaluation) run(node ast.Node) (lang.Value, error) {
	if e.meter == nil {
		return e.runExactly(node)
	}
	_, unmeasured := e.meter.machine.Evaluate(e.ctx, e.describe(node)) // only what it has evaluated counts
	v, err := e.runExactly(node)
	if err == nil && unmeasured != nil {
		return v, diag.List{{
			Code: "JSONNET000", Pos: diag.Position{File: e.entry},
			Message: "coverage cannot be measured, because only go-jsonnet can evaluate the program",
			Hint:    "test it without coverage, and report it with this program",
		}}
	}
	return v, err
}

// runEither asks the engine. After a failure that is not certain, the engine's traces are
// dropped and go-jsonnet decides.
func (e *evaluation) runEither(node ast.Node) (lang.Value, error) {
	e.failure = nil
	if e.program.Settings.ReferenceJsonnet {
		return e.runReference(node)
	}

	before := e.traced
	p := e.describe(node)
	p.Trace = e.traced.add
	v, err := e.kept.machine.Evaluate(e.ctx, p)
	if err == nil {
		return v, nil
	}

	e.failure, _ = errors.AsType[*engine.Failure](err)
	if e.failure.IsCertain {
		return lang.Value{}, e.literal(e.failure.ToRuntimeError())
	}

	e.traced = before
	defer e.beginFallback(e.failure)()
	return e.runReference(node)
}

// beginFallback hands the engine's error to the worker, in case go-jsonnet exceeds a limit.
func (e *evaluation) beginFallback(failure *engine.Failure) (end func()) {
	var found diag.List
	switch {
	case failure.IsUnsupported, failure.IsBug:
	case e.program.Expression != "":
		found = inSource(diagnose(lang.ExpressionFile, failure.ToRuntimeError()), e.program.Expression)
	default:
		found = e.describeError(failure.ToRuntimeError())
	}
	return fallback.Begin(e.ctx, found)
}

// runReference evaluates with go-jsonnet, and infers positions from the syntax.
func (e *evaluation) runReference(node ast.Node) (lang.Value, error) {
	if err := e.ctx.Err(); err != nil {
		return lang.Value{}, err
	}

	e.vm.TLAReset()
	for name, argument := range e.describe(node).Arguments {
		if argument.IsCode {
			e.vm.TLACode(name, argument.Text)
		} else {
			e.vm.TLAVar(name, argument.Text)
		}
	}

	e.vm.SetTraceOut(&e.traced)
	defer e.vm.SetTraceOut(io.Discard)
	out, err := e.vm.Evaluate(node)
	if err != nil {
		return lang.Value{}, e.literal(err)
	}
	v, err := lang.ParseJSON(e.entry, []byte(out))
	if err != nil {
		return v, fmt.Errorf("read the result of %s: %w", e.entry, err)
	}
	e.resolver.locate(&v, node, node.Loc().FileName)
	return v, nil
}

// describe returns an expression with the inputs that go-jsonnet has.
func (e *evaluation) describe(node ast.Node) engine.Program {
	p := engine.Program{Node: node, Stack: e.vm.MaxStack, External: map[string]engine.Input{}, Arguments: map[string]engine.Input{}}
	for name, text := range e.external.text {
		p.External[name] = engine.Input{Text: text, IsCode: e.external.code[name] != nil}
	}
	for _, name := range e.inputs.arguments {
		p.Arguments[name] = p.External[name]
	}
	return p
}
