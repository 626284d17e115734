// Package fallback lets the Jsonnet evaluator tell its worker that go-jsonnet is repeating
// a failed evaluation, so that the worker can say so if it reaches its time limit.
package fallback

import (
	"context"
	"sync/atomic"
)

type key struct{}

// Watch returns a context for an evaluation, and a function that reports whether a
// fallback is running in it.
func Watch(ctx context.Context) (_ context.Context, isRunning func() bool) {
	running := new(atomic.Bool)
	return context.WithValue(ctx, key{}, running), running.Load
}

// Begin marks a fallback as running until end is called.
func Begin(ctx context.Context) (end func()) {
	running, ok := ctx.Value(key{}).(*atomic.Bool)
	if !ok {
		return func() {}
	}
	running.Store(true)
	return func() { running.Store(false) }
}
