package wait

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Watcher follows the objects of a goal. It is not safe for concurrent use.
type Watcher struct {
	evaluator
	client   api.Client
	feed     *feed
	stop     context.CancelFunc
	progress func(Progress)
	objects  []object.Key // those of the goal

	seen    map[object.Key]object.Object
	classes classCache
	// events are those not reported yet.
	events []object.Object
	// refusals are the causes that repeatsRefusal has seen.
	refusals map[string]bool
	// failures has the error of each scope that is not followed at present.
	failures map[*watchScope]error
	// unlisted counts the scopes that have not been listed yet.
	unlisted int

	last map[object.Key]converge.Status
	// ready are the objects that were done and have not changed since.
	ready map[object.Key]bool
	// nodesDue is when the wait for nodes ends, once nothing else is pending.
	began, nodesDue time.Time
}

// Watch follows a goal until ctx ends or Close is called. Check calls progress.
func Watch(ctx context.Context, c api.Client, goal Goal, progress func(Progress)) (*Watcher, error) {
	discoveryCtx, cancel := context.WithTimeout(ctx, request.Patience)
	defer cancel()
	scopes, err := listWatchScopes(discoveryCtx, goal)
	if err != nil {
		return nil, err
	}

	ctx, stop := context.WithCancel(ctx)
	return &Watcher{
		evaluator: newEvaluator(goal, c), client: c, feed: newFeed(ctx, c, scopes), stop: stop, progress: progress,
		objects: slices.Concat(goal.Done, goal.Gone), unlisted: len(scopes), began: time.Now(),
		seen: map[object.Key]object.Object{}, classes: classCache{}, failures: map[*watchScope]error{},
		last: map[object.Key]converge.Status{}, ready: map[object.Key]bool{}, refusals: map[string]bool{},
	}, nil
}

// Close ends the watches.
func (w *Watcher) Close() {
	w.stop()
	w.feed.wait()
}

// Changed receives a value when Check may have a new result.
func (w *Watcher) Changed() <-chan struct{} { return w.feed.changed }

// Check evaluates all that has arrived, and reports what has changed.
func (w *Watcher) Check(ctx context.Context) (Result, error) {
	for range len(w.feed.updates) {
		if err := w.applyUpdate(<-w.feed.updates); err != nil {
			return Result{}, err
		}
	}

	w.recheck = time.Time{}
	if w.unlisted == 0 {
		if err := w.evaluateAll(ctx); err != nil {
			return Result{}, err
		}
		w.reportEvents()
		w.timeNodes()
	}

	result := Result{Recheck: w.recheck}
	for _, k := range w.objects {
		status := cmp.Or(w.last[k], converge.Status{State: converge.Moving, Message: "no status yet"})
		result.Statuses = append(result.Statuses, Progress{Key: k, Status: status})
	}
	for _, err := range w.failures {
		if err != nil && !slices.Contains(result.Unread, err.Error()) {
			result.Unread = append(result.Unread, err.Error())
		}
	}
	slices.Sort(result.Unread)
	return result, nil
}

// applyUpdate updates what has been seen, and returns the feed's error.
func (w *Watcher) applyUpdate(u update) error {
	if u.err != nil {
		return u.err
	}

	w.failures[u.scope] = u.failure
	if u.isFirst {
		w.unlisted--
	}
	if u.isForbidden {
		w.noteForbidden(u.scope.kind, u.scope.namespace)
	}
	if u.isRelist {
		for k := range w.seen {
			if k == u.scope.kind.Key(u.scope.namespace, k.Name) {
				w.forget(k)
			}
		}
	}

	for _, e := range u.events {
		if !e.Object.IsZero() && w.forget(e.Object.Key()) && e.Type != api.Deleted {
			w.remember(e.Object, u)
		}
	}
	return nil
}

// forget drops what was seen of an object, unless that is the result of an expiring Job.
func (w *Watcher) forget(k object.Key) bool {
	if last, isSeen := w.seen[k]; isSeen && slices.Contains(w.goal.Expiring, k) && converge.FindVerdict(converge.Of(last, converge.View{})) != api.VerdictUnknown {
		return false
	}

	delete(w.seen, k)
	delete(w.ready, k)
	return true
}

func (w *Watcher) remember(o object.Object, u update) {
	w.seen[o.Key()] = o

	switch {
	case api.Pod.Is(o):
		if pod, err := api.Decode[corev1.Pod](o); err == nil {
			w.noteStarts(pod, !u.isFirst)
		}
	case !api.EventKind.Is(o), u.isRelist, u.isFirst && occurredBefore(o, w.goal.NotBefore):
	default:
		w.events = append(w.events, o)
	}
}

func (w *Watcher) evaluateAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, request.Patience)
	defer cancel()
	for _, k := range w.goal.Done {
		w.classes.load(ctx, w.client, w.seen[k])
	}

	views := w.buildViews()
	for _, k := range w.goal.Done {
		if w.ready[k] {
			continue
		}
		s, err := w.evaluate(ctx, k, w.seen[k], views[k.Namespace])
		if err != nil {
			return err
		}
		if s.State == converge.Done && w.last[k].Reason == ReasonSettling {
			s = w.confirmSettled(ctx, k, s)
		}
		if s.State == converge.Done && slices.Contains(w.goal.Spreading, k) {
			s = evaluateSpread(w.seen[k], s, !w.nodesDue.IsZero() && !time.Now().Before(w.nodesDue))
		}

		// An unbound claim stops being ready when a pod starts to use it.
		_, isUnbound := converge.FindStorageClass(w.seen[k])
		w.ready[k] = s.State == converge.Done && !isUnbound
		w.report(k, s)
	}

	for _, k := range w.goal.Gone {
		w.report(k, w.evaluateGone(w.seen[k]))
	}
	return nil
}

func (w *Watcher) report(k object.Key, s converge.Status) {
	if w.last[k] != s {
		w.last[k] = s
		w.progress(Progress{Key: k, Status: s})
	}
}

// timeNodes starts the wait for nodes once nothing else is pending.
func (w *Watcher) timeNodes() {
	awaitsMore := slices.ContainsFunc(w.objects, func(k object.Key) bool {
		return w.last[k].State != converge.Done && w.last[k].Reason != ReasonNodesBehind
	})
	if awaitsMore {
		w.nodesDue = time.Time{}
		return
	}

	if w.nodesDue.IsZero() {
		w.nodesDue = slices.MinFunc([]time.Time{time.Now().Add(NodePatience), w.goal.Deadline}, time.Time.Compare)
	}
	w.recheckAt(w.nodesDue)
}

// buildViews returns a View for each namespace.
func (w *Watcher) buildViews() map[string]converge.View {
	byNamespace := map[string][]object.Object{}
	for k, o := range w.seen {
		byNamespace[k.Namespace] = append(byNamespace[k.Namespace], o)
	}
	views := map[string]converge.View{}
	for namespace, objects := range byNamespace {
		slices.SortFunc(objects, func(a, b object.Object) int { return strings.Compare(a.Name(), b.Name()) })
		views[namespace] = converge.View{Objects: append(objects, w.classes.list()...)}
	}
	return views
}
