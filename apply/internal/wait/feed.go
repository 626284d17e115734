package wait

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// maxConcurrentLists bounds the list requests that a feed has in flight.
const maxConcurrentLists = 16

// watchScope is one kind in one namespace.
type watchScope struct {
	kind      api.Kind
	namespace string
	// wanted are the objects that are waited for: true to exist, false to be gone.
	wanted map[object.Key]bool
	// explains is set if the scope's other objects are needed too, for a View.
	explains bool
}

// listWatchScopes returns what must be watched for a goal.
func listWatchScopes(ctx context.Context, goal Goal) ([]*watchScope, error) {
	scopes := map[object.Key]*watchScope{}
	ensure := func(kind api.Kind, namespace string) *watchScope {
		id := kind.Key(namespace, "")
		if scopes[id] == nil {
			scopes[id] = &watchScope{kind: kind, namespace: id.Namespace, wanted: map[object.Key]bool{}}
		}
		return scopes[id]
	}
	for i, k := range slices.Concat(goal.Done, goal.Gone) {
		stays := i < len(goal.Done)
		kind, ok, err := goal.FindKind(ctx, k)
		switch {
		case err != nil:
			return nil, err
		case !ok && stays:
			return nil, fmt.Errorf("wait: kind of %s is not served", k)
		case !ok:
			continue // gone with its kind
		}
		ensure(kind, k.Namespace).wanted[k] = stays
		if k.Namespace != "" && converge.HasStatus(k) {
			for _, related := range append(converge.ListViewKinds(k), api.EventKind) {
				ensure(related, k.Namespace).explains = true
			}
		}
	}
	return slices.Collect(maps.Values(scopes)), nil
}

// isSettled reports whether a list shows that there is nothing to watch for.
func (s *watchScope) isSettled(items []object.Object) bool {
	exists := map[object.Key]bool{}
	for _, o := range items {
		if _, wanted := s.wanted[o.Key()]; wanted && (converge.HasStatus(o.Key()) || o.Meta().DeletionTimestamp != "") {
			return false
		}
		exists[o.Key()] = true
	}
	for k, stays := range s.wanted {
		if exists[k] != stays {
			return false
		}
	}
	return !s.explains
}

// update is a list of one scope, or one change in it.
type update struct {
	scope *watchScope
	// isFirst marks the first list, and isRelist one after a gap in the watch.
	isFirst, isRelist bool
	// isForbidden says that only the wanted objects could be read.
	isForbidden bool
	events      []api.Event
	// failure is why the scope is not followed at present, and err ends the feed.
	failure, err error
}

// feed lists and watches several scopes until its context ends.
type feed struct {
	client  api.Client
	updates chan update
	// changed has a token if an update may be unread.
	changed chan struct{}
	listing chan struct{} // a semaphore
	group   sync.WaitGroup
}

// newFeed starts one goroutine for each scope; wait waits for them.
func newFeed(ctx context.Context, c api.Client, scopes []*watchScope) *feed {
	f := &feed{client: c, updates: make(chan update, 256), changed: make(chan struct{}, 1), listing: make(chan struct{}, maxConcurrentLists)}
	for _, s := range scopes {
		f.group.Go(func() { f.run(ctx, s) })
	}
	return f
}

func (f *feed) wait() { f.group.Wait() }

// run follows one scope. A refusal of the first list is reported; other failures
// are retried, since a server may restart or lose its leader. While a watch
// fails, and without the right to list, it polls.
func (f *feed) run(ctx context.Context, s *watchScope) {
	listed, began := false, time.Now()
	var watchErr error
	pause := sleep.NewBackoff(50*time.Millisecond, 2*time.Second)
	for ctx.Err() == nil {
		items, revision, err := f.list(ctx, s)
		switch {
		case err == nil:
			n := update{scope: s, isFirst: !listed, isRelist: listed, isForbidden: revision == 0, failure: watchErr}
			listed = true
			for _, item := range items {
				n.events = append(n.events, api.Event{Type: api.Added, Object: item})
			}
			f.send(ctx, n)
			if s.isSettled(items) {
				return
			}
			if revision > 0 {
				watchErr = f.watch(ctx, s, revision)
			}
		case !listed && ctx.Err() == nil && (!request.IsUnanswered(err) || time.Since(began) > request.Patience):
			f.send(ctx, update{err: err})
			return
		case ctx.Err() == nil:
			f.send(ctx, update{scope: s, failure: err})
		}
		pause.Wait(ctx)
	}
}

// list reads a scope. The revision is 0 if it cannot be watched.
func (f *feed) list(ctx context.Context, s *watchScope) (items []object.Object, revision uint64, err error) {
	f.listing <- struct{}{}
	defer func() { <-f.listing }()
	list, err := f.client.List(ctx, s.kind, api.ListOptions{Namespace: s.namespace})
	switch {
	case err == nil:
		return list.Items, list.Revision, nil
	case apierrors.IsNotFound(err): // its CRD was deleted
		return nil, 0, nil
	case !apierrors.IsForbidden(err):
		return nil, 0, fmt.Errorf("read %s: %w", s.kind.Resource, err)
	}
	for k := range s.wanted {
		o, err := request.Get(ctx, f.client, k)
		if err != nil {
			return nil, 0, err
		}
		if !o.IsZero() {
			items = append(items, o)
		}
	}
	return items, 0, nil
}

// watch passes changes on until the watch ends. It returns an error if it failed
// before any change arrived.
func (f *feed) watch(ctx context.Context, s *watchScope, from uint64) error {
	// A watch has a context of its own, so that it ends with this function.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := f.client.Watch(ctx, s.kind, from, api.ListOptions{Namespace: s.namespace, ReportFailure: true})
	worked := false
	if err == nil {
		for e := range events {
			if err = e.Err; err == nil && e.Type != api.Bookmark {
				worked = true
				f.send(ctx, update{scope: s, events: []api.Event{e}})
			}
		}
	}
	if err == nil || worked {
		return nil
	}
	return fmt.Errorf("the watch of %s failed, so they were polled: %w", s.kind.Resource, err)
}

func (f *feed) send(ctx context.Context, u update) {
	select {
	case f.updates <- u:
	case <-ctx.Done():
	}

	select {
	case f.changed <- struct{}{}:
	default:
	}
}
