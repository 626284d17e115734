package engine

import (
	"errors"
	"fmt"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/syntax"
)

// stackMessage is go-jsonnet's message for its stack limit.
const stackMessage = "max stack frames exceeded."

// Failure ends an evaluation.
type Failure struct {
	// Pos is set for an error expression and for an import.
	Pos     diag.Position
	Message string
	// Stack has the form of go-jsonnet's stack traces, with the innermost frame last.
	Stack []jsonnet.TraceFrame
	// Missing is a field that an object lacks, and Fields are those that it has.
	Missing string
	Fields  []string
	// IsCertain means that go-jsonnet fails too, with the same message.
	IsCertain bool
	// IsUnsupported means that the program may be valid. IsBug means that the engine panicked.
	IsUnsupported, IsBug bool

	isLimit bool
}

func (f *Failure) Error() string {
	if f.Pos.IsValid() {
		return f.Pos.String() + ": " + f.Message
	}
	return f.Message
}

// ToRuntimeError returns the failure in the form of go-jsonnet's errors.
func (f *Failure) ToRuntimeError() error {
	return jsonnet.RuntimeError{Msg: f.Message, StackTrace: f.Stack}
}

// raise fails with go-jsonnet's exact message, which users' tests may match.
//
// Failures unwind as panics, up to try: an error result on every expression would cost
// time, and Jsonnet cannot catch errors.
func raise(format string, args ...any) {
	panic(&Failure{Message: fmt.Sprintf(format, args...), IsCertain: true})
}

func raiseAt(n ast.Node, message string) {
	panic(&Failure{Pos: syntax.Position(n.Loc()), Message: message, IsCertain: true})
}

// fail fails with a message of the engine's own.
func fail(format string, args ...any) { panic(&Failure{Message: fmt.Sprintf(format, args...)}) }

// failAtLimit fails at a limit that go-jsonnet may not reach.
func failAtLimit(message string) { panic(&Failure{Message: message, isLimit: true}) }

// leaveToReference fails for a construct whose behaviour in go-jsonnet is not reproduced.
func leaveToReference(construct string) {
	panic(&Failure{Message: construct + " is not supported", IsUnsupported: true})
}

// try runs f, and returns the *Failure that it raises.
func (m *Machine) try(f func()) (err error) {
	before := m.run
	m.path = nil

	defer func() {
		if r := recover(); r != nil {
			err = m.describeFailure(r)
			m.depth = before.depth
			m.trimmed = before.trimmed
			m.operands = m.operands[:len(before.operands)]
			m.operations = m.operations[:len(before.operations)]
		}
		m.path = before.path
	}()

	f()
	return nil
}

// describeFailure completes a recovered failure from the state in which it left the machine.
func (m *Machine) describeFailure(recovered any) *Failure {
	cause, _ := recovered.(error)
	failure, ok := errors.AsType[*Failure](cause)
	if !ok {
		return &Failure{Message: fmt.Sprint("the evaluator failed: ", recovered), IsBug: true}
	}
	if !m.isExact() {
		failure.IsCertain = false
		return failure
	}

	failure.Stack = m.buildStackTrace()
	if !failure.IsUnsupported && !failure.isLimit {
		m.confirmBuiltinFailure(failure)
	}
	return failure
}
