package engine

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
)

const (
	// unknownMessage is raised by the parts of an argument that a replay does not have.
	unknownMessage = "the value is not part of the replay"
	unknownValue   = "error '" + unknownMessage + "'"

	maxReplayBytes   = 1 << 20
	maxReplayNesting = 20
)

// confirmBuiltinFailure decides whether a failure in a builtin is certain. The engine does not
// have the messages of go-jsonnet's builtins, so it has go-jsonnet replay that one call.
func (m *Machine) confirmBuiltinFailure(f *Failure) {
	if len(m.operations) == 0 {
		return
	}

	// The engine evaluates more of this function's argument than go-jsonnet does.
	if slices.ContainsFunc(m.operations, func(o operation) bool { return o.name == "manifestTomlEx" }) {
		f.IsCertain = false
		return
	}

	last := m.operations[len(m.operations)-1]
	hasExactMessages := last.name == "extVar" || last.name == "$objectFlatMerge"
	if last.builtin == nil || hasExactMessages {
		return
	}

	arguments := m.operands[len(m.operands)-len(last.builtin.parameters):]
	message, hasFailed := replayCall(last.source, arguments)
	f.IsCertain = hasFailed
	if hasFailed {
		f.Message = message
	}
}

// replayCall returns go-jsonnet's error for a call, if the evaluated parts of the arguments
// are enough to cause one.
func replayCall(callee *source, arguments []value) (message string, hasFailed bool) {
	call := fmt.Appendf(nil, "std[%q](", callee.name)
	for i, argument := range arguments {
		if argument.data != nil {
			call = fmt.Appendf(call, "%s = ", callee.builtin.parameters[i].Name)
			call = append(appendEvaluated(call, argument, 0), ',')
		}
	}

	node, err := jsonnet.SnippetToAST(stdFile, "std.type("+string(call)+"))")
	if err != nil {
		return "", false
	}

	vm := jsonnet.MakeVM()
	vm.SetTraceOut(io.Discard)
	_, err = vm.Evaluate(node)

	failure, ok := errors.AsType[jsonnet.RuntimeError](err)
	return failure.Msg, ok && !strings.Contains(failure.Msg, unknownMessage) && !strings.Contains(failure.Msg, stackMessage)
}

// appendEvaluated appends a value as Jsonnet, without evaluating any more of it.
func appendEvaluated(b []byte, v value, nesting int) []byte {
	if v.data == nil || len(b) > maxReplayBytes || nesting > maxReplayNesting {
		return append(b, unknownValue...)
	}

	switch x := v.data.(type) {
	case *text:
		if x.size() > maxReplayBytes {
			return append(b, unknownValue...)
		}
		return appendQuoted(b, x.String())
	case *array:
		b = append(b, '[')
		for _, item := range x.items {
			b = append(appendEvaluated(b, item.value, nesting+1), ',')
		}
		return append(b, ']')
	case *object:
		b = append(b, '{')
		for _, r := range x.listFields(true) {
			b = appendQuoted(b, r.name())
			b = appendIf(b, r.hide == ast.ObjectFieldHidden, ":")
			b = append(b, ": "...)
			b = append(appendEvaluated(b, x.peekField(r), nesting+1), ',')
		}
		return append(b, '}')
	case *function:
		b = append(b, "function("...)
		for _, p := range x.parameters() {
			b = append(b, p.Name...)
			b = append(appendIf(b, p.DefaultArg != nil, "=null"), ',')
		}
		return append(b, ") "+unknownValue...)
	}
	return appendScalar(b, v)
}

// peekField returns the zero value for a field that has not been evaluated.
func (o *object) peekField(r fieldRef) value {
	if ready := r.member().ready; ready != nil {
		return ready.value
	}

	key := fieldKey{r.layer.height, r.index}
	for _, cached := range o.few {
		if cached.key == key {
			return cached.value
		}
	}
	return o.many[key]
}
