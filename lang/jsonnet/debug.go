package jsonnet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// Debugging is an Evaluator that first runs each program under a debugger, one at a time.
type Debugging struct {
	Debugger lang.Debugger
	// Trace receives the output of std.trace as it happens. It may be nil.
	Trace func(lang.Trace)
	// Test selects the test that is debugged in a file of tests. Empty means all.
	Test string
	// Stack applies to programs that set none.
	Stack int
	// Next computes the result afterwards.
	Next lang.Evaluator

	mu sync.Mutex
}

// Eval satisfies lang.Evaluator.
func (d *Debugging) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if len(p.Explain) == 0 {
		d.debug(ctx, p)
	}
	return d.Next.Eval(ctx, p)
}

// debug leaves the errors of loading the program to d.Next.
func (d *Debugging) debug(ctx context.Context, p lang.Program) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p.Stack = cmp.Or(p.Stack, d.Stack)

	// The search for parameters runs outside of the debugger, and may never end.
	k := newKept()
	k.signatureTimeout = time.Second

	e, err := newEvaluation(ctx, p, k)
	if err != nil {
		return
	}
	var path []lang.Element
	if p.Tests && d.Test != "" {
		path = []lang.Element{{Name: lang.TestsField, Index: -1}, {Name: d.Test, Index: -1}}
	}
	program := e.describe(e.node)
	program.Trace = d.Trace
	engine.Debug(ctx, engine.Options{VM: e.vm, Natives: e.kept.natives}, program, d.Debugger, path)
}

// ListBreakLines returns the lines of a source at which a debugger can stop, sorted.
func ListBreakLines(file string, src []byte) ([]int, error) {
	node, err := parseAlone(file, src)
	if err != nil {
		return nil, err
	}
	return slices.Compact(slices.Sorted(slices.Values(engine.ListLines(node)))), nil
}
