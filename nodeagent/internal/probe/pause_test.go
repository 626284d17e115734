package probe

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestAttemptsDuringAPauseDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses atomic.Uint64
		// The first attempt times out because a pause of a minute begins.
		target := Target{Pauses: pauses.Load, Exec: func(ctx context.Context, _ []string, _ io.Writer) (int, error) {
			if pauses.CompareAndSwap(0, 1) {
				time.AfterFunc(time.Minute, func() { pauses.Add(1) })
			}
			if pauses.Load() == 1 {
				<-ctx.Done()
			}
			return 0, ctx.Err()
		}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		Run(ctx, &corev1.Probe{Exec: &corev1.ExecAction{Command: []string{"true"}}}, target, func(r Result) {
			if cancel(); r.Err != nil {
				t.Errorf("an attempt during the pause was reported: %v", r.Err)
			}
		})
	})
}
