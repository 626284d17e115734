package jsonnet

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// bindInputs gives the program its external variables and its arguments. The parameters
// come from the program's value, which may depend on the external variables.
func (e *evaluation) bindInputs(s *surveyor) error {
	code := s.parseCodeInputs(e.program)
	if e.kept.importer.changed {
		return errChanged
	}

	// With the right guess, the external variables stay the same, and so do the values of imports.
	guess, _ := guessSignature(e.vm, e.node)
	inputErr := e.bindSignature(s, code, guess)
	if e.external.text == nil { // Tanka's spec.json is invalid
		return inputErr
	}

	signature, err := e.findSignature()
	if err == nil {
		return e.bindSignature(s, code, signature)
	}

	// A program that fails has no parameters to check the inputs against. The evaluation
	// reports its error, unless a misspelt or invalid input explains it.
	if diagnose(e.entry, err)[0].Code == "LANG005" || code.hasProblems() {
		return inputErr
	}
	return nil
}

// bindSignature binds the valid inputs, and reports the others.
func (e *evaluation) bindSignature(s *surveyor, code codeInputs, signature engine.Signature) error {
	var inputErr, specErr error
	e.isFunction = signature.IsFunction
	e.parameters = signature.Parameters
	e.inputs, inputErr = s.bind(signature.Parameters, code, e.program)
	e.external, specErr = e.bindTanka(s)
	e.kept.give(e.external)

	return cmp.Or(inputErr, specErr)
}

func (e *evaluation) findSignature() (engine.Signature, error) {
	node := e.node
	if e.program.Expression != "" {
		node = e.importProgram() // the expression reuses the value of this import
	}

	ctx := e.ctx
	if timeout := e.kept.signatureTimeout; timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}

	signature, err := e.kept.machine.FindSignature(ctx, e.describe(node))
	failure, hasFailed := errors.AsType[*engine.Failure](err)
	if !hasFailed {
		return signature, nil
	}
	if failure.IsCertain || ctx.Err() != nil {
		return signature, failure.ToRuntimeError()
	}

	defer e.beginFallback(failure)()
	return e.probeSignature()
}

// probeSignature asks go-jsonnet which inputs are parameters. It has no API for that, but it
// names the first unknown argument of a call.
func (e *evaluation) probeSignature() (engine.Signature, error) {
	const unknown = "$unknown" // no identifier, so the function never runs
	const rejected = "function has no parameter " + unknown

	// Forgetting what the probes evaluate lets the program print its traces.
	defer e.resetValues()

	err := e.callProgram(unknown)
	switch message := diagnose(e.entry, err)[0].Message; {
	case strings.HasSuffix(message, "expected function"):
		return engine.Signature{}, nil
	case message != rejected:
		return engine.Signature{}, err
	}

	signature := engine.Signature{IsFunction: true}
	for _, name := range slices.Sorted(maps.Keys(e.program.Given())) {
		if diagnose(e.entry, e.callProgram(name, unknown))[0].Message == rejected {
			signature.Parameters = append(signature.Parameters, ast.Parameter{Name: ast.Identifier(name)})
		}
	}
	return signature, nil
}

// callProgram has go-jsonnet call the program with null for each name.
func (e *evaluation) callProgram(names ...string) error {
	program := e.importProgram()
	call := &ast.Apply{NodeBase: program.NodeBase, Target: program}
	for _, name := range names {
		call.Arguments.Named = append(call.Arguments.Named, ast.NamedArgument{Name: ast.Identifier(name), Arg: &ast.LiteralNull{}})
	}

	_, err := e.vm.Evaluate(call)
	return err
}

// guessSignature collects, without evaluating, the parameters of the functions that a
// program may be. isComplete is false if it may also be another function.
func guessSignature(vm *jsonnet.VM, node ast.Node) (signature engine.Signature, isComplete bool) {
	if isOperation(node) {
		return signature, true
	}

	r := newResolver(vm)
	r.steps = maxSteps - maxParameterSteps
	candidates := r.follow(thunk{node: node}, 0)
	isComplete = r.steps < maxSteps

	for _, candidate := range candidates {
		switch n := candidate.node.(type) {
		case *ast.Function:
			signature.IsFunction = true
			signature.Parameters = append(signature.Parameters, n.Parameters...)
		case *ast.Var, *ast.Index, *ast.SuperIndex:
			isComplete = false
		case *ast.Apply:
			isComplete = isComplete && !mayReturnFunction(n)
		}
	}
	return signature, isComplete
}

// mayReturnFunction is false for the functions of std that always return data.
func mayReturnFunction(call *ast.Apply) bool {
	switch standard(call) {
	case "", "get", "foldl", "foldr", "trace", "id", "extVar", "native", "minArray", "maxArray":
		return true
	}
	return false
}

// isOperation reports whether a program ends in a binary operator, which returns no function.
func isOperation(node ast.Node) bool {
	if local, ok := node.(*ast.Local); ok {
		return isOperation(local.Body)
	}

	_, ok := node.(*ast.Binary)
	return ok
}
