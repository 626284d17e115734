//go:build linux

package sandbox

import (
	"io"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// standbyLifetime keeps pods that wait for an image or a volume from holding memory.
const standbyLifetime = 2 * time.Second

// standby is the process for a pod's first container. It starts with the sandbox,
// so that this program loads while the caller sets up the network. It knows no
// image or command until StartContainer.
type standby struct {
	stdout, stderr lateWriter

	mu    sync.Mutex
	child *child // nil once taken or discarded
}

// startStandby must be called before p is ready.
func (r *Runtime) startStandby(p *pod) {
	s := &p.standby
	// After an error, StartContainer tries again and reports it.
	s.child, _ = r.startContainerChild(p, runtime.Streams{Stdout: &s.stdout, Stderr: &s.stderr})
	time.AfterFunc(standbyLifetime, s.discard)
}

// take returns the process, connected to streams. It returns nil if there is none,
// or if streams need anything but two separate output pipes.
func (s *standby) take(streams runtime.Streams) *child {
	if streams.TTY || streams.Stdin != nil || streams.Stdout == nil || streams.Stderr == nil ||
		reflect.ValueOf(streams.Stdout).Comparable() && streams.Stdout == streams.Stderr {
		s.discard()
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.child
	if c != nil {
		s.child = nil
		s.stdout.target.Store(&streams.Stdout)
		s.stderr.target.Store(&streams.Stderr)
	}
	return c
}

// discard ends the process, unless it has been taken.
func (s *standby) discard() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.child != nil {
		s.child.discard()
		s.child = nil
	}
}

// lateWriter drops output until it has a target.
type lateWriter struct{ target atomic.Pointer[io.Writer] }

func (w *lateWriter) Write(p []byte) (int, error) {
	if target := w.target.Load(); target != nil {
		return (*target).Write(p)
	}
	return len(p), nil
}
