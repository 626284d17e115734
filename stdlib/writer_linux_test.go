package stdlib_test

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// A writer writes consecutive numbers to a server, until a write fails.
type writer struct {
	server *server
	// acknowledged is the last number that the server has acknowledged.
	acknowledged atomic.Int64
	stopped      atomic.Bool
}

// startWriter calls write with the numbers after last. It returns when some are acknowledged.
func (s *server) startWriter(last int64, write func(id int64) error) *writer {
	s.t.Helper()
	w := &writer{server: s}
	w.acknowledged.Store(last)
	go func() {
		defer w.stopped.Store(true)
		for id := last + 1; write(id) == nil; id++ {
			w.acknowledged.Store(id)
		}
	}()

	w.awaitProgress()
	return w
}

func (w *writer) awaitProgress() {
	w.server.t.Helper()
	want := w.acknowledged.Load() + 20
	w.server.await("more writes", func() error {
		if got := w.acknowledged.Load(); got < want {
			return fmt.Errorf("%d are acknowledged, want %d", got, want)
		}
		return nil
	})
}

// awaitEnd waits until a write has failed, and returns the last acknowledged number.
func (w *writer) awaitEnd() int64 {
	w.server.t.Helper()
	w.server.await("the end of the writer's session", func() error {
		if !w.stopped.Load() {
			return errors.New("it still writes")
		}
		return nil
	})
	return w.acknowledged.Load()
}
