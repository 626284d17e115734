package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/disruption"
)

// holder is a pod on a node. One that is leaving gives its room back without being
// asked to.
type holder struct {
	Pod
	need    []request
	terms   podTerms
	leaving bool
	batch   bool
	// nominated is set for a pod that waits for preemption on the node.
	nominated bool
}

func newHolder(p Pod) holder {
	return holder{Pod: p, need: listRequests(p.Pod), leaving: p.DeletionTimestamp != nil, batch: api.IsBatch(p.Pod)}
}

// mayPreempt reports whether h may take the place of victim. Batch pods give way
// even to a pod whose policy is never to preempt.
func (h *holder) mayPreempt(victim *holder) bool {
	return api.GetPriority(victim.Pod.Pod) < api.GetPriority(h.Pod.Pod) && (victim.batch || !neverPreempts(h.Pod.Pod))
}

func neverPreempts(p *corev1.Pod) bool {
	return p.Spec.PreemptionPolicy != nil && *p.Spec.PreemptionPolicy == corev1.PreemptNever
}

// budgets count what preemption may still take of each disruption budget.
type budgets struct {
	list []*policyv1.PodDisruptionBudget
	left []int32
}

func newBudgets(list []*policyv1.PodDisruptionBudget) *budgets {
	b := &budgets{list: list}
	for _, x := range list {
		b.left = append(b.left, x.Status.DisruptionsAllowed)
	}
	return b
}

// spent reports whether the loss of a pod would violate a budget.
func (b *budgets) spent(p Pod) bool {
	for i, x := range b.list {
		if b.left[i] <= 0 && disruption.Covers(x, p.Namespace, p.Labels) {
			return true
		}
	}
	return false
}

func (b *budgets) take(p Pod) {
	for i, x := range b.list {
		if disruption.Covers(x, p.Namespace, p.Labels) {
			b.left[i]--
		}
	}
}

// offer is what it takes for a node to have room.
type offer struct {
	room *room
	// victims are indexes of the room's holders.
	victims []int
	// violations counts the victims whose budgets are spent; highest and sum are
	// of the victims' priorities.
	violations int
	highest    int32
	sum        int64
	youngest   time.Time
}

// better prefers to break no promise, then to hurt what matters least, then few
// pods, then those that have run for the shortest time.
func (o *offer) better(than *offer) bool {
	return cmp.Or(cmp.Compare(o.violations, than.violations), cmp.Compare(o.highest, than.highest), cmp.Compare(o.sum, than.sum),
		cmp.Compare(len(o.victims), len(than.victims)), than.youngest.Compare(o.youngest)) < 0
}

// preempt finds the node that can best make room for a pod that fits nowhere, and
// keeps that room for it.
func preempt(nodes []*room, b *budgets, c *candidate, d *Decision) {
	p := d.Pod
	if c.batch {
		return
	}
	var best *offer
	for _, r := range nodes {
		if neverPreempts(p.Pod) && r.batch.pods == 0 || r.exclude(p.Pod) != "" {
			continue
		}
		if o := r.makeRoom(c, b); o != nil && (best == nil || o.better(best)) {
			best = o
		}
	}
	if best == nil {
		return
	}
	for _, i := range best.victims {
		h := &best.room.holders[i]
		h.leaving = true
		b.take(h.Pod)
		d.Victims = append(d.Victims, h.Pod)
	}
	d.Nominated = best.room.node.Name
	if len(d.Victims) > 0 {
		d.Message += fmt.Sprintf("; preempting %d lower-priority pod(s) on %s", len(d.Victims), d.Nominated)
	} else {
		d.Message += "; waiting for preemption on " + d.Nominated
	}
	best.room.addHolder(holder{Pod: p, need: c.need, terms: c.terms, nominated: true})
}

// makeRoom says which pods of lower priority must go for p to fit; nil when it
// would not fit without all of them.
func (r *room) makeRoom(p *candidate, b *budgets) *offer {
	after := &room{allocatable: r.allocatable, used: r.used, batch: r.batch, pods: r.pods, addresses: r.addresses, maxPods: r.maxPods}
	after.used.others = maps.Clone(r.used.others)
	fits := func() bool { return len(after.full(p.need, p.batch)) == 0 && p.filter(r.node) == "" }
	removed := map[int]bool{}
	remove := func(i int) {
		after.count(&r.holders[i], -1)
		p.count(&r.holders[i], r.node, -1)
		removed[i] = true
	}
	restore := func(i int) {
		after.count(&r.holders[i], 1)
		p.count(&r.holders[i], r.node, 1)
		delete(removed, i)
	}
	defer func() { // the next node must see p's counts unchanged
		for i := range removed {
			restore(i)
		}
	}()
	var lower []int
	for i, h := range r.holders {
		if !p.mayPreempt(&h) {
			continue
		}
		if remove(i); !h.leaving {
			lower = append(lower, i)
		}
	}
	if !fits() {
		return nil
	}
	// Those that matter most may stay if there is still room: first those that
	// are promised not to go.
	promised := func(i int) int {
		if b.spent(r.holders[i].Pod) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(lower, func(i, j int) int {
		a, c := r.holders[i].Pod, r.holders[j].Pod
		return cmp.Or(cmp.Compare(promised(i), promised(j)), cmp.Compare(api.GetPriority(c.Pod), api.GetPriority(a.Pod)), a.CreationTimestamp.Compare(c.CreationTimestamp.Time))
	})
	o := &offer{room: r}
	for _, i := range lower {
		h := r.holders[i]
		if restore(i); fits() {
			continue
		}
		remove(i)
		if o.victims = append(o.victims, i); promised(i) == 0 {
			o.violations++
		}
		if n := api.GetPriority(h.Pod.Pod); len(o.victims) == 1 || n > o.highest {
			o.highest = n
		}
		o.sum += int64(api.GetPriority(h.Pod.Pod)) + 1<<31 // each counts, whatever its priority
		if h.CreationTimestamp.After(o.youngest) {
			o.youngest = h.CreationTimestamp.Time
		}
	}
	if len(o.victims) == 0 {
		o.highest = -1 << 31
	}
	return o
}
