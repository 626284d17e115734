//go:build linux

package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// StopContainer sends the stop signal and kills after the grace period.
func (r *Runtime) StopContainer(ctx context.Context, id string, s runtime.StopConfig) error {
	c, err := r.find(ctx, id)
	if err != nil {
		return err
	}
	signal, err := setup.ParseSignal(cmp.Or(s.Signal, c.image.Config.StopSignal))
	if err != nil {
		return fmt.Errorf("stop container %s: %w", id, err)
	}
	if s.Grace > 0 {
		_ = c.process.Signal(signal) // An error means that it has ended.
	}
	defer time.AfterFunc(s.Grace, c.kill).Stop()
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
