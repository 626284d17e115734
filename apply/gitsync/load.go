package gitsync

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// loadWait is how long a worker waits for a load before it turns to other Sources.
	loadWait = time.Second
	// maxLoadPatience bounds how long a running load postpones the repair of drift.
	maxLoadPatience = 30 * time.Second
)

// load fetches and renders the newest commit of a Source. It runs outside the
// controller's workers, so that a hanging repository or program blocks none of them.
type load struct {
	began time.Time
	// spec is the spec that is loaded, and mark the value of api.AnnotationSync that the load answers.
	spec specVersion
	mark string
	// result is set once done is closed.
	result loadResult
	done   chan struct{}
	// detached is set once no worker waits, so that the load has to wake its Source.
	detached atomic.Bool
}

// isRunning is false for a nil load.
func (d *load) isRunning() bool {
	if d == nil {
		return false
	}

	select {
	case <-d.done:
		return false
	default:
		return true
	}
}

// pollLoad starts a load if there is none. If that has ended, it returns the load,
// and otherwise nil. ctx must outlive the pass.
func (p *pass) pollLoad(ctx context.Context) *load {
	m := p.memory
	if m.load == nil {
		m.load = startLoad(ctx, *p.session)
		select {
		case <-m.load.done:
		case <-time.After(loadWait):
			m.load.detached.Store(true)
		}
	}
	if m.load.isRunning() {
		return nil
	}

	d := m.load
	m.load = nil
	p.siblings = append(p.siblings, d.result.siblings...)
	if d.spec != getSpecVersion(p.source) {
		return p.pollLoad(ctx)
	}

	p.source.Status.SkippedSubmodules = d.result.skipped
	if c := d.result.candidate; c != nil {
		m.newest = c
		p.source.Status.Pins = c.rendering.ImagePins
	}
	return d
}

// startLoad takes a copy of the session, because the load may outlive the pass.
func startLoad(ctx context.Context, s session) *load {
	s.source = new(*s.source)
	d := &load{began: time.Now(), spec: getSpecVersion(s.source), mark: s.source.Annotations[api.AnnotationSync], done: make(chan struct{})}
	l := s.loop
	r := l.join(s.source, s.memory)
	since := l.wanted(s.memory)

	l.loads.Go(func() {
		l.loadSlots <- struct{}{}
		ctx, cancel := context.WithTimeout(ctx, passTime)
		d.result = (&loader{session: &s}).loadNewest(ctx, r, since)
		cancel()
		<-l.loadSlots

		close(d.done)
		if d.detached.Load() {
			l.enqueue(keyOf(s.source))
		}
	})
	return d
}

// isOutdated reports whether a sync was requested after a load began.
func (p *pass) isOutdated(d *load) bool {
	p.loop.mu.Lock()
	defer p.loop.mu.Unlock()
	return d.mark != p.source.Annotations[api.AnnotationSync] || p.memory.asked.After(d.began) || p.memory.woken.After(d.began)
}
