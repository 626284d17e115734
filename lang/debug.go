package lang

import "github.com/writ-dev/writ/lang/diag"

// Debugger follows an evaluation. The program waits while one of its methods runs, and
// may be inspected only then.
type Debugger interface {
	// Visit is called when evaluation comes to a line outside of Writ's library. depth is
	// greater in a call, and in a value that is evaluated on demand.
	Visit(p Paused, pos diag.Position, depth int)
	// Return is called when evaluation comes back to a lesser depth outside of the library.
	Return(p Paused, depth int)
	// Fail is called where the program fails.
	Fail(p Paused, message string)
}

// Paused is a program that waits for its Debugger.
type Paused interface {
	// Stack returns the frames, the innermost first.
	Stack() []Frame
}

// Frame is a call, or a value that is being evaluated. Its functions have no effect on
// the program.
type Frame struct {
	Name      string
	Pos       diag.Position
	Variables func() []Variable
	Evaluate  func(expression string) (Variable, error)
}

// Variable is a value in a paused program. Value summarizes an object or a list.
type Variable struct {
	Name, Type, Value string
	// Parts returns the first MaxVariableParts fields or elements. It is nil for other types.
	Parts func() []Variable
}

// MaxVariableParts bounds Variable.Parts.
const MaxVariableParts = 1000
