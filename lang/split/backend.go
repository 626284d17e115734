// Package split evaluates a program in parts. It caches each part by all that it can
// depend on, evaluates the missing ones in parallel batches, and joins the results.
//
// A [Backend] knows the language; lang/cue has the only one. The value, positions,
// warnings and errors of an [Evaluator] equal those of a whole evaluation.
package split

import (
	"context"
	"crypto/sha256"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Backend divides programs into parts, and evaluates those. It is safe for concurrent use.
type Backend interface {
	// Plan lists the parts of a program, without evaluating any.
	Plan(context.Context, lang.Program) (*Plan, error)
	// Evaluate evaluates some parts of a plan.
	Evaluate(context.Context, lang.Program, Batch) (*Outcome, error)
}

// Key is a digest of all that a part can depend on, except for line numbers and facts.
type Key [sha256.Size]byte

// Plan describes a program in one state of its files and inputs.
type Plan struct {
	// State identifies that state.
	State string
	// Parts is empty if the program must be evaluated whole. A container comes before its
	// members, and the first part is the program's own object.
	Parts []Part
	// Obstacle tells why the program, or a large struct in it, is not split.
	Obstacle diag.Note
	// Facts are about the whole source. A result is valid while those that it names hold.
	Facts map[string]string
	// Result has all that does not come from the parts. Its value has only a position.
	Result lang.Result
}

// Part is a field, or a container: an object without the members that are parts too.
type Part struct {
	Key Key
	// Container is the index of the part that it is a member of.
	Container int
	// Group is the index of a part whose evaluation includes this one's, or its own.
	Group int
	// Lines has the first line of each span of source that it depends on.
	Lines []int
}

// Goal is what the evaluation of a batch is for.
type Goal int

const (
	// Values asks for the results of the parts that succeed.
	Values Goal = iota
	// FirstErrors asks for all results, or else for the errors of the parts.
	FirstErrors
	// AllErrors is FirstErrors with the errors that these cause in other parts. If no other
	// part fails by itself, they are the errors of the whole program.
	AllErrors
)

// Batch names parts to evaluate together.
type Batch struct {
	State string
	Parts []int
	Goal  Goal
	// IsParallel means that other batches occupy the other CPUs.
	IsParallel bool
}

// Outcome is the answer to a Batch.
type Outcome struct {
	// Results has an encoded Result by the index of each part that succeeded.
	Results map[int][]byte
	// Overhead is the size of what was evaluated besides the parts, relative to theirs.
	Overhead float64
	// Obstacle, if set, tells why only a whole evaluation can give a certain result.
	Obstacle diag.Note
}
