package gitsync

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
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
	// reader is a pass of its own, which has the result once done is closed.
	reader *pass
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

// pollLoad starts a load if there is none. If that has ended, it moves the result into
// the pass and returns true. ctx must outlive the pass.
func (p *pass) pollLoad(ctx context.Context) bool {
	m := p.memory
	if m.load == nil {
		m.load = p.startLoad(ctx)
		select {
		case <-m.load.done:
		case <-time.After(loadWait):
			m.load.detached.Store(true)
		}
	}
	if m.load.isRunning() {
		return false
	}

	reader := m.load.reader
	m.load = nil
	p.siblings = append(p.siblings, reader.siblings...)
	if getSpecVersion(reader.source) != getSpecVersion(p.source) {
		return p.pollLoad(ctx)
	}

	p.began = reader.began
	p.mark = reader.mark
	p.commit = reader.commit
	p.reported = reader.reported
	p.failure = reader.failure
	p.source.Status.SkippedSubmodules = reader.source.Status.SkippedSubmodules
	if reader.candidate != nil {
		m.newest = reader.candidate
		p.source.Status.Pins = reader.candidate.rendering.ImagePins
		p.setCandidate(reader.candidate)
	}
	return true
}

func (p *pass) startLoad(ctx context.Context) *load {
	l := p.loop
	d := &load{began: time.Now(), reader: p.fork(), done: make(chan struct{})}
	d.reader.source = new(*p.source)
	r := l.join(p.source, p.memory)
	since := l.wanted(p.memory)

	l.loads.Go(func() {
		l.loadSlots <- struct{}{}
		ctx, cancel := context.WithTimeout(ctx, passTime)
		d.reader.readCommit(ctx, r, since)
		cancel()
		<-l.loadSlots

		close(d.done)
		if d.detached.Load() {
			l.enqueue(keyOf(d.reader.source))
		}
	})
	return d
}

// readCommit sets the candidate or the failure, from a fetch that began after since.
func (p *pass) readCommit(ctx context.Context, r *repository, since time.Time) {
	remote, err := p.remote(ctx)
	if err != nil {
		p.fail(api.SourceFetched, reasonSecret, true, err)
		return
	}

	tree, moved, err := r.open(ctx, p.loop.o, remote, getSigners(p.source), since)
	defer tree.close()
	if moved {
		p.siblings = p.loop.members(r.id, tree.changed)
	}
	p.memory.fetched = tree.fetched
	if err == nil || git.ReasonOf(err) == git.Unverified {
		p.reported = tree.Commit
	}
	if err != nil {
		reason := git.ReasonOf(err)
		p.fail(api.SourceFetched, string(reason), reason == git.Unreachable || reason == git.Failed, err)
		return
	}

	p.commit = tree.Commit
	p.signer = tree.signer
	p.source.Status.SkippedSubmodules = phrase.KeepFirst(tree.skipped, maxLines)
	if c := p.memory.newest; c != nil && c.commit == p.commit && c.spec == getSpecVersion(p.source) {
		p.candidate = c // rendering is hermetic
		return
	}

	if !p.checkInputs(ctx, nil) {
		return
	}

	p.rendering, err = r.render(ctx, p.loop, p.source, tree.tree)
	if err == nil {
		if !p.checkInputs(ctx, p.rendering.KnownSecretInputs) {
			return
		}

		if err := p.decryptRendering(ctx); err != nil {
			p.fail(api.SourceRendered, reasonDecrypt, true, err)
			return
		}
		err = p.selectRendering(ctx)
	}
	if err != nil {
		p.fail(api.SourceRendered, reasonRender, ctx.Err() != nil || transient(err), err)
		return
	}
	if p.candidate, err = p.buildCandidate(ctx); err != nil {
		p.fail(api.SourceRendered, reasonDecrypt, true, err)
	}
}

func getSigners(s *api.Source) git.Signers {
	if s.Spec.Verify == nil {
		return git.Signers{}
	}
	return git.Signers{AllowedSigners: s.Spec.Verify.AllowedSigners, OpenPGP: s.Spec.Verify.OpenPGPKeys}
}

// isOutdated reports whether a sync was requested after the load of this pass began.
func (p *pass) isOutdated() bool {
	p.loop.mu.Lock()
	defer p.loop.mu.Unlock()
	return p.mark != p.source.Annotations[api.AnnotationSync] || p.memory.asked.After(p.began) || p.memory.woken.After(p.began)
}
