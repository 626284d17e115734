package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestForEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()

		for _, step := range []struct {
			delay, elapsed time.Duration
			isActive       bool
		}{
			{time.Second, time.Second, true},
			{time.Hour, time.Minute, false},
			{0, time.Minute, false},
		} {
			isActive := For(ctx, step.delay)
			if isActive != step.isActive || time.Since(start) != step.elapsed {
				t.Errorf("got %t after %s, want %+v", isActive, time.Since(start), step)
			}
		}
	})
}

func TestBackoffDoublesUpToLimit(t *testing.T) {
	b := NewBackoff(3, 20)
	for range 2 {
		for _, want := range []time.Duration{3, 6, 12, 20, 20, 20} {
			if got := b.Next(); got != want {
				t.Fatalf("paused for %v, want %v", got, want)
			}
		}
		b.Reset()
	}
}
