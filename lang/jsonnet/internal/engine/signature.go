package engine

import (
	"context"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
)

// Signature says how a program is called.
type Signature struct {
	IsFunction bool
	Parameters []ast.Parameter
}

// topLevel is the outcome of FindSignature, from which Evaluate continues.
type topLevel struct {
	node     ast.Node
	value    value
	external map[string]*thunk
	err      error
}

// FindSignature evaluates a program until it is known whether it is a function. The next
// Evaluate does not repeat that work. The error is a *Failure.
func (m *Machine) FindSignature(ctx context.Context, p Program) (Signature, error) {
	hasTraced := false
	p.Trace = func(lang.Trace) { hasTraced = true }

	top := topLevel{node: p.Node}
	top.err = m.runProgram(ctx, p, func() {
		top.value = m.evaluateTopLevel()
		top.external = m.external
	})

	m.top = top
	if hasTraced {
		m.Forget() // Evaluate must print those traces
	}

	if fn, ok := top.value.data.(*function); ok {
		return Signature{IsFunction: true, Parameters: fn.parameters()}, nil
	}
	return Signature{}, top.err
}

// evaluateTopLevel returns the program's value without calling it.
func (m *Machine) evaluateTopLevel() value {
	node := m.program.Node
	if m.top.node == node {
		m.external = m.top.external
		return m.top.value
	}

	return m.force(m.compileFile(node, &file{name: node.Loc().FileName}).newThunk())
}
