package sleep

import (
	"context"
	"math"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// Backoff is the pause between the attempts of a retry loop, which doubles up to a limit.
// It is not safe for concurrent use.
type Backoff struct{ initial, current wait.Backoff }

// NewBackoff returns a Backoff whose pauses grow from first to limit.
func NewBackoff(first, limit time.Duration) *Backoff {
	initial := wait.Backoff{Duration: first, Factor: 2, Cap: limit, Steps: math.MaxInt}
	return &Backoff{initial: initial, current: initial}
}

// Wait is [For] with the next pause.
func (b *Backoff) Wait(ctx context.Context) bool { return For(ctx, b.Next()) }

// Next returns the next pause.
func (b *Backoff) Next() time.Duration { return b.current.Step() }

// Reset starts again from the first pause.
func (b *Backoff) Reset() { b.current = b.initial }
