package nodeagent

import (
	"context"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// sink receives the objects of one kind: all of them, then changes.
type sink interface {
	replace(items []object.Object, revision uint64)
	apply(e api.Event)
	// progress says that no change up to revision is outstanding.
	progress(revision uint64)
}

// Pauses between attempts to reach the server.
const (
	minPause = 50 * time.Millisecond
	maxPause = 5 * time.Second
)

// follow keeps s at the state of the cluster until ctx ends. When the watch
// ends it resumes where it was. After an error it relists, so that a node that
// was cut off does not replay access that has been revoked since.
func (a *agent) follow(ctx context.Context, k api.Kind, o api.ListOptions, s sink) error {
	var revision uint64
	pause := sleep.NewBackoff(minPause, maxPause)
	for ctx.Err() == nil {
		reached, err := a.followOnce(ctx, k, o, s, revision)
		if ctx.Err() != nil {
			break
		}
		if err == nil && reached > revision {
			pause.Reset()
		}
		if err != nil {
			reached = 0
			a.log.Warn("restart watch", "kind", k.Kind, "error", err.Error())
		}
		revision = reached
		pause.Wait(ctx)
	}
	return ctx.Err()
}

// followOnce lists, if revision is 0, and follows one watch to its end.
func (a *agent) followOnce(ctx context.Context, k api.Kind, o api.ListOptions, s sink, revision uint64) (uint64, error) {
	if revision == 0 {
		list, err := a.o.Client.List(ctx, k, o)
		if err != nil {
			return 0, err
		}
		s.replace(list.Items, list.Revision)
		a.programs.markListed(k)
		revision = list.Revision
	}
	events, err := a.o.Client.Watch(ctx, k, revision, o)
	if err != nil {
		return revision, err
	}
	for e := range events {
		revision = max(revision, e.Revision)
		if e.Type == api.Bookmark {
			s.progress(e.Revision)
		} else {
			s.apply(e)
		}
	}
	return revision, nil
}

// signal wakes one goroutine; raising it repeatedly counts once.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
