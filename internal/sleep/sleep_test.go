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
