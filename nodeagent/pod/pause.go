package pod

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// pauseTimeout bounds the wait for processes that are stuck in the kernel.
const pauseTimeout = 30 * time.Second

type pauseState struct {
	// starts is held for reading while a container starts, and for writing during a pause.
	starts sync.RWMutex
	// count is probe.Target.Pauses.
	count atomic.Uint64
}

// Pause suspends the pod's containers, their probes and their starts until resume is called.
func (w *Worker) Pause(ctx context.Context) (resume func() error, err error) {
	pauser, ok := w.o.Runtime.(runtime.Pauser)
	if !ok {
		return nil, runtime.ErrUnsupported
	}
	w.pauses.starts.Lock()
	w.pauses.count.Add(1)
	end := func() {
		w.pauses.count.Add(1)
		w.pauses.starts.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, pauseTimeout)
	defer cancel()
	thaw, err := pauser.PauseSandbox(ctx, string(w.pod.UID))
	if errors.Is(err, runtime.ErrNotFound) {
		thaw = func() error { return nil }
	} else if err != nil {
		end()
		return nil, err
	}
	return func() error {
		defer end()
		return thaw()
	}, nil
}
