// Package fallback lets the Jsonnet evaluator tell its worker that go-jsonnet is repeating
// a failed evaluation, so that the first error is not lost if the worker reaches a limit.
package fallback

import (
	"context"
	"sync/atomic"

	"github.com/writ-dev/writ/lang/diag"
)

type key struct{}

type watcher struct {
	running atomic.Bool
	report  func(diag.List)
}

// Watch returns a context for an evaluation, and a function that reports whether a
// fallback is running in it. report receives the first evaluation's errors when a fallback
// begins, and nil when it ends.
func Watch(ctx context.Context, report func(diag.List)) (_ context.Context, isRunning func() bool) {
	w := &watcher{report: report}
	return context.WithValue(ctx, key{}, w), w.running.Load
}

// Begin marks a fallback as running until end is called. found is empty if the first
// evaluation stopped without finding an error in the program.
func Begin(ctx context.Context, found diag.List) (end func()) {
	w, ok := ctx.Value(key{}).(*watcher)
	if !ok {
		return func() {}
	}

	w.running.Store(true)
	w.report(found)

	return func() {
		w.report(nil)
		w.running.Store(false)
	}
}
