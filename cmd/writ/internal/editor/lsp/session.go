package lsp

import (
	"context"
	"sync"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/workspace"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// pause is how long the user must stop typing before a thorough analysis starts.
	pause = time.Second
	// patience is how long a query waits for an analysis of the current text.
	patience = 2 * time.Second
)

// session analyses one subject in a goroutine, for as long as one of its files is open.
type session struct {
	subject workspace.Subject
	stop    context.CancelFunc
	wake    chan struct{}

	mu      sync.Mutex
	buffers workspace.Buffers
	// needsReload stays set until an analysis that reads the disk again has finished.
	needsReload bool
	// interrupt cancels the running analysis.
	interrupt context.CancelFunc
	snapshot  *workspace.Snapshot
	// current is closed once snapshot is of buffers.
	current chan struct{}
}

// updateSessions starts and stops sessions for the open files, and has all analyse again.
func (s *server) updateSessions(ctx context.Context, depth workspace.Depth) {
	wanted := map[workspace.Subject]bool{}
	for _, d := range s.documents {
		for _, subject := range d.subjects {
			if wanted[subject] = true; s.sessions[subject] == nil {
				s.startSession(ctx, subject)
			}
		}
	}
	for subject, session := range s.sessions {
		if wanted[subject] {
			session.update(s.buffers, depth)
		} else {
			session.stop()
			delete(s.sessions, subject)
		}
	}
}

func (s *server) startSession(ctx context.Context, subject workspace.Subject) {
	running, stop := context.WithCancel(ctx)
	x := &session{subject: subject, stop: stop, wake: make(chan struct{}, 1), interrupt: func() {}, current: make(chan struct{})}
	s.sessions[subject] = x
	s.tasks.Go(func() {
		w := workspace.New(s.Workspace, subject)
		defer w.Close()
		defer s.publish(ctx, x, nil)
		for {
			select {
			case <-x.wake:
				s.analyze(running, x, w)
			case <-running.Done():
				return
			}
		}
	})
}

func (x *session) update(buffers workspace.Buffers, depth workspace.Depth) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.buffers, x.needsReload = buffers, x.needsReload || depth == workspace.Reload
	x.interrupt()
	select {
	case <-x.current:
		x.current = make(chan struct{})
	default:
	}
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// analyze runs a quick analysis, and after a pause a thorough one. The next update cancels both.
func (s *server) analyze(running context.Context, x *session, w *workspace.Workspace) {
	ctx, cancel := context.WithCancel(running)
	defer cancel()
	x.mu.Lock()
	buffers, depth := x.buffers, workspace.Quick
	if x.interrupt = cancel; x.needsReload {
		depth = workspace.Reload
	}
	x.mu.Unlock()
	for {
		snapshot, err := w.Analyze(ctx, buffers, depth)
		if !x.finish(ctx, snapshot) {
			return
		}
		if err != nil {
			s.warn(running, err)
			return
		}
		s.publish(running, x, snapshot)
		s.refreshPreviews(ctx, snapshot)
		if depth == workspace.Thorough {
			return
		}
		if !sleep.For(ctx, pause) {
			return
		}
		depth = workspace.Thorough
	}
}

// finish records the outcome of an analysis, unless that was interrupted. snapshot may be nil.
func (x *session) finish(ctx context.Context, snapshot *workspace.Snapshot) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if ctx.Err() != nil {
		return false
	}
	if snapshot != nil {
		x.snapshot, x.needsReload = snapshot, false
	}
	select {
	case <-x.current:
	default:
		close(x.current)
	}
	return true
}

// await returns the latest snapshot, or nil. It waits for one of the current text, but no
// longer than limit.
func (x *session) await(ctx context.Context, limit time.Duration) *workspace.Snapshot {
	x.mu.Lock()
	current := x.current
	if x.snapshot == nil {
		limit = max(limit, patience)
	}
	x.mu.Unlock()
	select {
	case <-current:
	case <-time.After(limit):
	case <-ctx.Done():
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.snapshot
}
