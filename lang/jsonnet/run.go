package jsonnet

import (
	"errors"
	"fmt"
	"io"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// run returns the value of the program, or of an expression about it, with positions.
// If the engine fails, its traces are dropped and go-jsonnet decides.
func (e *evaluation) run(node ast.Node) (lang.Value, error) {
	useReference := e.program.Settings.ReferenceJsonnet
	if e.failure = nil; !useReference || e.meter != nil {
		before := e.traced
		p := e.describe(node)
		p.Trace = e.traced.add
		v, err := e.kept.machine.Evaluate(e.ctx, p)
		if err == nil && !useReference {
			return v, nil
		}
		e.traced = before
		e.failure, _ = errors.AsType[*engine.Failure](err)
	}
	if err := e.ctx.Err(); err != nil {
		return lang.Value{}, err
	}
	v, err := e.runReference(node)
	if err == nil && e.failure != nil && e.meter != nil {
		e.reader.Warn(diag.Diagnostic{
			Code: "JSONNET011", Pos: diag.Position{File: e.entry}, Message: "coverage is incomplete: " + e.failure.Error(),
			Hint: "the results are go-jsonnet's, which cannot measure coverage",
		})
	}
	return v, err
}

// runReference evaluates with go-jsonnet, and infers positions from the syntax.
func (e *evaluation) runReference(node ast.Node) (lang.Value, error) {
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
