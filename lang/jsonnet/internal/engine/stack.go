package engine

import (
	"fmt"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
)

// source is the code of an operation: an expression, the sum of a "+:" field, or a builtin of
// std. The last two have a name. It is empty for a native function.
type source struct {
	node    ast.Node
	builtin *builtin
	name    string
}

// operation is code in progress, and the depth of its frame. A failure leaves the operations
// in place, and they become its stack trace.
type operation struct {
	*source
	depth int
}

func (m *Machine) beginOperation(at *source) {
	m.operations = append(m.operations, operation{at, m.depth})
}

func (m *Machine) endOperation() { m.operations = m.operations[:len(m.operations)-1] }

// trackOperation records an expression while it runs, if it can fail or open a frame.
// Variables, objects and numbers seldom do, and record themselves.
func (m *Machine) trackOperation(n ast.Node, run code) code {
	switch n.(type) {
	case *ast.Apply, *ast.Binary, *ast.Unary, *ast.Conditional, *ast.Error,
		*ast.Index, *ast.SuperIndex, *ast.InSuper, *ast.Import, *ast.ImportStr, *ast.ImportBin:
	default:
		return run
	}

	at := &source{node: n}
	return func(f *frame) value {
		m.beginOperation(at)
		v := run(f)
		m.endOperation()
		return v
	}
}

func (m *Machine) forceVariable(t *thunk, at *source) value {
	if t.code != nil {
		m.beginOperation(at)
		m.compute(t)
		m.endOperation()
	}
	return t.value
}

// trimOperations moves the operations of the current frame to its caller's, for a tail call.
func (m *Machine) trimOperations() {
	for i := len(m.operations) - 1; i >= 0 && m.operations[i].depth == m.depth; i-- {
		m.operations[i].depth--
	}
}

// buildStackTrace lists the path being exported, then the innermost expression of each frame.
func (m *Machine) buildStackTrace() []jsonnet.TraceFrame {
	var frames []jsonnet.TraceFrame
	for _, element := range m.path {
		label := fmt.Sprintf("Field %q", element.Name)
		if element.Index >= 0 {
			label = fmt.Sprintf("Array element %d", element.Index)
		}
		frames = append(frames, jsonnet.TraceFrame{Loc: ast.MakeLocationRangeMessage(label)})
	}

	depth := -1
	for _, o := range m.operations {
		if o.node == nil {
			continue
		}
		if o.depth == depth {
			frames = frames[:len(frames)-1]
		}
		depth = o.depth

		frame := jsonnet.TraceFrame{Loc: *o.node.Loc(), Name: o.name}
		if name := o.node.Context(); name != nil && o.name == "" {
			frame.Name = *name
		}
		frames = append(frames, frame)
	}
	return frames
}
