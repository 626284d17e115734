package controller

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// watcher follows one kind for one controller. seen holds the last state of
// each object, shared with the store, so that a change tells what was before
// and a relist finds what has gone.
type watcher struct {
	c    *Controller
	w    Watch
	seen map[objectName]object.Object
}

type objectName struct{ namespace, name string }

func nameOf(o object.Object) objectName { return objectName{o.Namespace(), o.Name()} }

func newWatcher(c *Controller, w Watch) *watcher {
	return &watcher{c: c, w: w, seen: map[objectName]object.Object{}}
}

// run follows the kind until ctx ends.
func (w *watcher) run(ctx context.Context) {
	var rev uint64
	pause := sleep.NewBackoff(w.c.o.MinBackoff, w.c.o.MaxBackoff)
	for ctx.Err() == nil {
		reached, err := w.follow(ctx, rev)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && reached > rev:
			rev = reached
			pause.Reset()
			continue
		case gone(err):
			reached = 0
		case err != nil:
			w.c.o.Logger.Warn("restart watch", logKind, w.w.Kind.Kind, logError, err)
		}

		rev = reached
		pause.Wait(ctx) // also without an error: a watch that closes at once must not spin
	}
}

// follow delivers changes after rev until the watch ends, and returns the
// revision reached. rev 0 lists first.
func (w *watcher) follow(ctx context.Context, rev uint64) (uint64, error) {
	if rev == 0 {
		list, err := w.c.o.Client.List(ctx, w.w.Kind, w.w.ListOptions)
		if err != nil {
			return 0, err
		}
		w.replace(ctx, list.Items)
		if w.w.Listed != nil {
			for _, k := range w.w.Listed() {
				w.c.q.Add(k)
			}
		}
		rev = list.Revision
	}
	o := w.w.ListOptions
	o.FewBookmarks = true
	events, err := w.c.o.Client.Watch(ctx, w.w.Kind, rev, o)
	if err != nil {
		return rev, err
	}
	for e := range events {
		rev = max(rev, e.Revision)
		if e.Type == api.Bookmark {
			continue
		}
		key := nameOf(e.Object)
		change := Change{Old: w.seen[key]}
		if e.Type == api.Deleted {
			// The last state may carry more than what was last seen.
			change.Old = e.Object
			delete(w.seen, key)
		} else {
			change.New = e.Object
			w.seen[key] = e.Object
		}
		w.deliver(ctx, change)
	}
	return rev, nil
}

// replace makes items the present state and delivers the differences.
func (w *watcher) replace(ctx context.Context, items []object.Object) {
	now := make(map[objectName]object.Object, len(items))
	for _, o := range items {
		key := nameOf(o)
		now[key] = o
		old := w.seen[key]
		if !old.IsZero() && old.Meta().ResourceVersion == o.Meta().ResourceVersion {
			continue
		}
		w.deliver(ctx, Change{Old: old, New: o})
	}
	for key, old := range w.seen {
		if _, ok := now[key]; !ok {
			w.deliver(ctx, Change{Old: old})
		}
	}
	w.seen = now
}

func (w *watcher) deliver(ctx context.Context, c Change) {
	if w.w.Map == nil {
		w.c.q.Add(c.Object().Key())
		return
	}
	for _, k := range w.w.Map(ctx, c) {
		w.c.q.Add(k)
	}
}

func gone(err error) bool { return apierrors.IsGone(err) || apierrors.IsResourceExpired(err) }
