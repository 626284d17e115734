//go:build linux

package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// StopContainer sends the stop signal and kills after the grace period.
func (r *Runtime) StopContainer(ctx context.Context, id string, s runtime.StopConfig) error {
	c, err := r.find(ctx, id)
	if err != nil {
		return err
	}
	signal, err := parseSignal(cmp.Or(s.Signal, c.image.Config.StopSignal))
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

// parseSignal reads a signal as STOPSIGNAL gives it; empty means SIGTERM.
func parseSignal(s string) (unix.Signal, error) {
	const rtMin, rtMax = 34, 64 // as glibc numbers them
	name := strings.TrimPrefix(strings.ToUpper(cmp.Or(s, "TERM")), "SIG")
	aliases := map[string]string{"CLD": "CHLD", "IOT": "ABRT", "POLL": "IO"}
	if signal := unix.SignalNum("SIG" + cmp.Or(aliases[name], name)); signal != 0 {
		return signal, nil
	}
	base, lowest := 0, 1
	if offset, ok := strings.CutPrefix(name, "RTMIN"); ok {
		base, lowest, name = rtMin, rtMin, cmp.Or(offset, "0")
	} else if offset, ok := strings.CutPrefix(name, "RTMAX"); ok {
		base, lowest, name = rtMax, rtMin, cmp.Or(offset, "0")
	}
	n, err := strconv.Atoi(name)
	if n += base; err != nil || n < lowest || n > rtMax {
		return 0, fmt.Errorf("unknown signal %q; use a name such as SIGTERM, or a number", s)
	}
	return unix.Signal(n), nil
}
