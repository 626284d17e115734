package dependency

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// unit is the smallest piece of work: a consumer workload, a pod that acts for none, a
// Binding that may have lost its Dependency, a Dependency whose nodes are to be counted
// or, with a zero reference, what observe mode adds to a namespace.
type unit struct {
	namespace string
	api.WorkloadReference
}

func newUnit(namespace, kind, name string) unit {
	return unit{namespace, api.WorkloadReference{Kind: kind, Name: name}}
}

// formatConsumer returns the spec.consumer of the unit's Grants.
func (u unit) formatConsumer() string {
	if u.Kind == "" {
		return ""
	}
	return u.Kind + "/" + u.Name
}

// read is one query: an object, or without a name the objects of a kind, in a namespace
// or in all, that match the term if there is one.
type read struct {
	object.Key
	term object.Term
}

// subscriber is a unit with the queries of its last resolution.
type subscriber struct {
	unit
	queries []*query
	// delay is how long it lets changes accumulate; see enqueueLater.
	delay time.Duration
}

// query is a read with the units that depend on its result.
type query struct {
	read
	readers map[*subscriber]struct{}
}

// tracker knows what each unit read when it was last resolved, and which units must be
// resolved again. A read is recorded before it happens, so no later change is missed.
type tracker struct {
	mu          sync.Mutex // guards the rest
	subscribers map[unit]*subscriber
	queries     map[read]*query
	// fields are those that have been queried, by kind.
	fields map[string][]*object.Field
	// queues holds the stale units by namespace, oldest first.
	queues map[string][]unit
	queued map[unit]bool
	// timers holds, by namespace, when units become stale without a change.
	timers map[string]map[unit]time.Time
}

func newTracker() *tracker {
	return &tracker{
		subscribers: map[unit]*subscriber{}, queries: map[read]*query{}, fields: map[string][]*object.Field{},
		queues: map[string][]unit{}, queued: map[unit]bool{}, timers: map[string]map[unit]time.Time{},
	}
}

func (t *tracker) record(u unit, r read) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, q := t.subscribers[u], t.queries[r]
	if s == nil {
		s = &subscriber{unit: u}
		t.subscribers[u] = s
	}
	if q == nil {
		// The strings may be substrings that keep whole old documents alive.
		r.Namespace, r.Name, r.term.Value = strings.Clone(r.Namespace), strings.Clone(r.Name), strings.Clone(r.term.Value)
		q = &query{r, map[*subscriber]struct{}{}}
		t.queries[r] = q
	}
	q.readers[s], s.queries = struct{}{}, append(s.queries, q)
	if f := r.term.Field; f != nil && !slices.Contains(t.fields[r.Kind], f) {
		t.fields[r.Kind] = append(t.fields[r.Kind], f)
	}
}

// forget drops a unit's reads and its timer.
func (t *tracker) forget(u unit) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.subscribers[u]; s != nil {
		for _, q := range s.queries {
			if delete(q.readers, s); len(q.readers) == 0 {
				delete(t.queries, q.read)
			}
		}
		delete(t.subscribers, u)
	}
	if delete(t.timers[u.namespace], u); len(t.timers[u.namespace]) == 0 {
		delete(t.timers, u.namespace)
	}
}

// findReaders returns the units with a read whose result a change may alter.
func (t *tracker) findReaders(c controller.Change) (units []unit) {
	key := c.Object().Key()
	t.mu.Lock()
	fields := t.fields[key.Kind]
	t.mu.Unlock()
	reads := []read{{Key: key}}
	addLists := func(term object.Term) {
		for _, namespace := range []string{key.Namespace, ""} {
			reads = append(reads, read{object.Key{Group: key.Group, Kind: key.Kind, Namespace: namespace}, term})
		}
	}
	addLists(object.Term{})
	for _, f := range fields {
		for _, o := range []object.Object{c.Old, c.New} {
			if o.IsZero() {
				continue
			}
			for _, value := range f.Values(o) {
				addLists(object.Term{Field: f, Value: value})
			}
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range reads {
		if q := t.queries[r]; q != nil {
			for s := range q.readers {
				units = append(units, s.unit)
			}
		}
	}
	return units
}

// enqueue marks units as stale, and returns the keys of their namespaces.
func (t *tracker) enqueue(units ...unit) (keys []object.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range units {
		if !t.queued[u] {
			t.queued[u], t.queues[u.namespace] = true, append(t.queues[u.namespace], u)
		}
		keys = append(keys, api.Namespace.Key("", u.namespace))
	}
	return slices.Compact(keys)
}

// enqueueAll marks every unit with recorded reads as stale.
func (t *tracker) enqueueAll() []object.Key {
	t.mu.Lock()
	units := slices.Collect(maps.Keys(t.subscribers))
	t.mu.Unlock()
	return t.enqueue(units...)
}

func (t *tracker) countQueued(namespace string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.queues[namespace])
}

// dequeue removes up to n stale units of a namespace.
func (t *tracker) dequeue(namespace string, n int) []unit {
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := t.queues[namespace]
	n = min(n, len(queue))
	if t.queues[namespace] = queue[n:]; n == len(queue) {
		delete(t.queues, namespace)
	}
	for _, u := range queue[:n] {
		delete(t.queued, u)
	}
	return queue[:n:n]
}

func (t *tracker) setDelay(u unit, d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.subscribers[u]; s != nil {
		s.delay = d
	}
}

// enqueueLater marks units as stale after their delays, and returns the keys of their
// namespaces.
func (t *tracker) enqueueLater(now time.Time, units []unit) (keys []object.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range units {
		var delay time.Duration
		if s := t.subscribers[u]; s != nil {
			delay = s.delay
		}
		t.setTimerLocked(u, now.Add(delay))
		keys = append(keys, api.Namespace.Key("", u.namespace))
	}
	return slices.Compact(keys)
}

// setTimer makes a unit stale at a time, unless it has an earlier timer.
func (t *tracker) setTimer(u unit, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setTimerLocked(u, at)
}

func (t *tracker) setTimerLocked(u unit, at time.Time) {
	if t.timers[u.namespace] == nil {
		t.timers[u.namespace] = map[unit]time.Time{}
	}
	if was, ok := t.timers[u.namespace][u]; !ok || at.Before(was) {
		t.timers[u.namespace][u] = at
	}
}

// readTimers returns the units of a namespace that are due, and the time until the
// first of all its timers, which is 0 if there is none.
func (t *tracker) readTimers(namespace string, now time.Time) (due []unit, next time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for u, at := range t.timers[namespace] {
		if !at.After(now) {
			due = append(due, u)
		}
		if left := max(time.Millisecond, at.Sub(now)); next == 0 || left < next {
			next = left
		}
	}
	return due, next
}
