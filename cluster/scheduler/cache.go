package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// cache is what the scheduler keeps between rounds, so that a round costs as much as
// has changed. Watches call markStale and set the flags; the rest belongs to the one worker.
type cache struct {
	mu    sync.Mutex // guards stale
	stale map[object.Key]bool
	// retryAll says that a node, the labels of a namespace or storage have changed.
	retryAll atomic.Bool
	// loaded is false when stale may be incomplete.
	loaded atomic.Bool

	// pods are those that are bound or wait for this scheduler.
	pods map[object.Key]Pod
	// A waiting pod is active, or parked until a change may let it fit.
	active, parked map[object.Key]bool
	// bound holds each node's pods, sorted by namespace and name.
	bound map[string][]holder
	// rooms lacks the nodes whose pods have changed.
	rooms      map[string]*room
	namespaces []*corev1.Namespace
}

func newCache() *cache {
	return &cache{
		stale: map[object.Key]bool{}, pods: map[object.Key]Pod{}, active: map[object.Key]bool{}, parked: map[object.Key]bool{},
		bound: map[string][]holder{}, rooms: map[string]*room{},
	}
}

func (c *cache) markStale(keys ...object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range keys {
		c.stale[k] = true
	}
}

// refreshPods reads the stale pods, and returns the active ones by priority, then by age.
func (c *cache) refreshPods(ctx context.Context, client api.Client) ([]Pod, error) {
	if !c.loaded.Swap(true) {
		list, err := client.List(ctx, api.Pod, api.ListOptions{})
		if err != nil {
			c.loaded.Store(false)
			return nil, err
		}
		for _, o := range list.Items {
			c.markStale(o.Key())
		}
		c.markStale(slices.Collect(maps.Keys(c.pods))...)
	}
	c.mu.Lock()
	stale := slices.Collect(maps.Keys(c.stale))
	c.stale = map[object.Key]bool{}
	c.mu.Unlock()
	var freed, added bool
	for _, k := range stale {
		p, err := readPod(ctx, client, k)
		if err != nil {
			c.markStale(stale...)
			c.retryAll.Store(true)
			return nil, err
		}
		old := c.pods[k]
		changed := old.Pod == nil || p.Pod == nil || !isSamePod(old.Pod, p.Pod)
		freed, added = freed || changed && isBound(old), added || changed && isBound(p)
		c.replacePod(k, old, p, changed)
	}
	if freed = c.retryAll.Swap(false) || freed; freed || added {
		for k := range c.parked {
			if freed || dependsOnOtherPods(c.pods[k].Pod) {
				delete(c.parked, k)
				c.active[k] = true
			}
		}
	}
	waiting := make([]Pod, 0, len(c.active))
	for k := range c.active {
		waiting = append(waiting, c.pods[k])
	}
	slices.SortFunc(waiting, func(a, b Pod) int {
		return cmp.Or(cmp.Compare(api.GetPriority(b.Pod), api.GetPriority(a.Pod)), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), compareNames(a, b))
	})
	return waiting, nil
}

// readPod returns the zero Pod for one that is gone or does not concern the scheduler.
func readPod(ctx context.Context, client api.Client, k object.Key) (Pod, error) {
	o, err := client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		return Pod{}, nil
	} else if err != nil {
		return Pod{}, err
	}
	p, err := api.Decode[corev1.Pod](o)
	if err != nil || p.Spec.NodeName == "" && !waits(p) {
		return Pod{}, err
	}
	return Pod{Object: o, Pod: p}, nil
}

func isBound(p Pod) bool { return p.Pod != nil && p.Spec.NodeName != "" }

func compareNames(a, b Pod) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// replacePod replaces old by p; either may be zero. changed says whether they differ to
// the scheduler.
func (c *cache) replacePod(k object.Key, old, p Pod, changed bool) {
	if old.Object == p.Object {
		return
	}
	locate := func(p Pod) (node string, i int) {
		node = p.Spec.NodeName
		delete(c.rooms, node)
		i, _ = slices.BinarySearchFunc(c.bound[node], p, func(h holder, p Pod) int { return compareNames(h.Pod, p) })
		return node, i
	}
	if isBound(old) {
		node, i := locate(old)
		if c.bound[node] = slices.Delete(c.bound[node], i, i+1); len(c.bound[node]) == 0 {
			delete(c.bound, node)
		}
	}
	if changed {
		delete(c.active, k)
		delete(c.parked, k)
	}
	switch c.pods[k] = p; {
	case p.Pod == nil:
		delete(c.pods, k)
	case isBound(p):
		node, i := locate(p)
		c.bound[node] = slices.Insert(c.bound[node], i, newHolder(p))
	case changed:
		c.active[k] = true
	}
}

// refreshRooms returns the rooms of s.Nodes, in their order.
func (c *cache) refreshRooms(s Snapshot) []*room {
	// Decoded objects are shared, so an unchanged one has the same address.
	if !slices.Equal(c.namespaces, s.Namespaces) || len(c.rooms) > len(s.Nodes) {
		c.namespaces, c.rooms = s.Namespaces, map[string]*room{}
	}
	rooms := make([]*room, len(s.Nodes))
	for i, n := range s.Nodes {
		if rooms[i] = c.rooms[n.Name]; rooms[i] == nil || rooms[i].node != n {
			rooms[i] = newRoom(n, c.bound[n.Name], s.Namespaces)
			c.rooms[n.Name] = rooms[i]
		}
	}
	return rooms
}

// finishRound drops what the decisions assumed, so that the next round reads the outcome.
// It parks the refused pods unless a write failed or a nomination holds capacity, since
// either may be why they were refused.
func (c *cache) finishRound(decisions []Decision, committed bool) {
	park := committed && !slices.ContainsFunc(decisions, func(d Decision) bool { return d.Nominated != "" })
	for _, d := range decisions {
		k := d.Pod.Object.Key()
		c.markStale(k)
		for _, v := range d.Victims {
			c.markStale(v.Object.Key())
		}
		delete(c.rooms, cmp.Or(d.Node, d.Nominated))
		if park && d.Node == "" {
			delete(c.active, k)
			c.parked[k] = true
		}
	}
}
