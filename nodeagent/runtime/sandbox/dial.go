//go:build linux

package sandbox

import (
	"context"
	"fmt"
	"net"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// Dial connects to a port on the loopback address inside a sandbox. The
// address is the sandbox's own, so no rule of the network has a say.
func (r *Runtime) Dial(ctx context.Context, id string, port uint16) (net.Conn, error) {
	r.mu.Lock()
	p := r.pods[id]
	r.mu.Unlock()
	if p == nil {
		return nil, fmt.Errorf("sandbox %s: %w", id, runtime.ErrNotFound)
	}
	select {
	case <-p.ready:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	fd := -1
	var err error
	// A socket belongs for ever to the namespace that it was made in.
	if !p.do(func() {
		fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	}) {
		return nil, fmt.Errorf("sandbox %s: %w", id, runtime.ErrNotFound)
	}
	if err != nil {
		return nil, fmt.Errorf("create socket: %w", err)
	}
	return setup.DialLoopback(ctx, fd, port)
}
