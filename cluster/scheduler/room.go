package scheduler

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelpers "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// defaultPods is how many pods a node takes that does not say.
	defaultPods = 110
	// maxAddresses is how many pods a node's /24 has addresses for, those
	// included that have ended and are not removed yet.
	maxAddresses = 253
)

// refusal is why a node cannot take a pod.
type refusal string

// amounts are quantities by resource, in milli-units for cpu and whole units
// for all others, rounded up. Placing a pod reads cpu and memory of every node,
// so those are not in the map.
type amounts struct {
	cpu, memory int64
	others      map[corev1.ResourceName]int64
}

func (a *amounts) get(name corev1.ResourceName) int64 {
	switch name {
	case corev1.ResourceCPU:
		return a.cpu
	case corev1.ResourceMemory:
		return a.memory
	}
	return a.others[name]
}

func (a *amounts) add(name corev1.ResourceName, n int64) {
	switch name {
	case corev1.ResourceCPU:
		a.cpu += n
	case corev1.ResourceMemory:
		a.memory += n
	default:
		a.others[name] += n
	}
}

func toAmounts(l corev1.ResourceList) amounts {
	out := amounts{others: map[corev1.ResourceName]int64{}}
	for name, q := range l {
		out.add(name, amount(name, q))
	}
	return out
}

func amount(name corev1.ResourceName, q resource.Quantity) int64 {
	if name == corev1.ResourceCPU {
		return q.MilliValue()
	}
	return q.Value()
}

// request is an amount of one resource.
type request struct {
	name   corev1.ResourceName
	amount int64
}

// listRequests returns a pod's peak demand, including sidecars and overhead, sorted by
// name. Defaulting has already turned limits into missing requests.
func listRequests(p *corev1.Pod) (need []request) {
	for name, q := range resourcehelpers.PodRequests(p, resourcehelpers.PodResourcesOptions{}) {
		need = append(need, request{name, amount(name, q)})
	}
	slices.SortFunc(need, func(a, b request) int { return cmp.Compare(a.name, b.name) })
	return need
}

// room is a node with what is taken of it.
type room struct {
	node        *corev1.Node
	allocatable amounts
	used        amounts
	batch       batchShare
	// pods have not ended; addresses are held by all.
	pods, addresses, maxPods int
	workloads                map[string]int
	// holders are the pods that have not ended.
	holders []holder
	// hasTerms is set if a holder has pod affinity or anti-affinity.
	hasTerms bool
	// These are the node's conditions.
	ready, diskPressure, memoryPressure bool
}

func newRoom(n *corev1.Node, bound []holder, namespaces []*corev1.Namespace) *room {
	offer := n.Status.Allocatable
	if len(offer) == 0 {
		offer = n.Status.Capacity
	}
	r := &room{node: n, allocatable: toAmounts(offer), used: toAmounts(nil), batch: newBatchShare(n), maxPods: defaultPods, workloads: map[string]int{}}
	r.ready, r.diskPressure, r.memoryPressure = affinity.IsReady(n), hasCondition(n, corev1.NodeDiskPressure), hasCondition(n, corev1.NodeMemoryPressure)
	if q, ok := offer[corev1.ResourcePods]; ok {
		r.maxPods = int(q.Value())
	}
	for _, h := range bound {
		h.terms = parseTerms(h.Pod.Pod, namespaces)
		r.addHolder(h)
	}
	return r
}

// count adds (delta 1) or removes (-1) the use of a pod that has not ended.
func (r *room) count(h *holder, delta int) {
	r.addresses += delta
	r.pods += delta
	for _, n := range h.need {
		r.used.add(n.name, int64(delta)*n.amount)
	}
	if h.batch {
		r.batch.count(h.need, delta)
	}
}

// addHolder records a pod that is bound or nominated to the node.
func (r *room) addHolder(h holder) {
	if podstate.Ended(h.Pod.Pod) {
		r.addresses++
		return
	}
	r.count(&h, 1)
	if h.DeletionTimestamp == nil {
		r.workloads[workload(h.Object)]++
	}
	r.holders = append(r.holders, h)
	r.hasTerms = r.hasTerms || !h.terms.isEmpty()
}

// refuse returns why the node cannot take the pod; nothing when it can.
func (r *room) refuse(c *candidate) []refusal {
	if why := cmp.Or(r.exclude(c.Pod.Pod), c.filter(r.node)); why != "" {
		return []refusal{why}
	}
	return r.full(c.need, c.batch)
}

// exclude returns why the node is not for the pod, however much room it has.
func (r *room) exclude(p *corev1.Pod) refusal {
	switch {
	case r.node.DeletionTimestamp != nil:
		return "being deleted"
	case !r.ready:
		return "not ready"
	case r.diskPressure && !toleratesPressure(p, corev1.TaintNodeDiskPressure):
		return "under disk pressure"
	case r.memoryPressure && podstate.QOSClass(p) == corev1.PodQOSBestEffort && !toleratesPressure(p, corev1.TaintNodeMemoryPressure):
		return "under memory pressure"
	}
	return refusal(affinity.Refuse(r.node, &p.Spec))
}

func hasCondition(n *corev1.Node, kind corev1.NodeConditionType) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// toleratesPressure applies the taint that Kubernetes derives from a condition.
func toleratesPressure(p *corev1.Pod, key string) bool {
	_, ok := affinity.TolerationLimit(&p.Spec, &corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
	return ok
}

// full returns what the node has too little of for a batch pod, or a service.
func (r *room) full(need []request, batch bool) []refusal {
	var why []refusal
	if r.pods >= r.maxPods {
		why = append(why, "too many pods")
	} else if r.addresses >= maxAddresses {
		why = append(why, "no free pod IP")
	}
	for _, n := range need {
		if n.amount > 0 && n.amount > r.computeFree(n.name, batch) {
			why = append(why, r.describeShortage(n, batch))
		}
	}
	return why
}

// score is higher the fewer pods of the same workload the node has, and, with
// less weight, the less of it is taken.
func (r *room) score(need []request, owner string, most int) float64 {
	spread := 1.0
	if most > 0 {
		spread = 1 - float64(r.workloads[owner])/float64(most)
	}
	free, kinds := 0.0, 0.0
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if total := r.allocatable.get(name); total > 0 {
			left := total - r.used.get(name)
			for _, n := range need {
				if n.name == name {
					left -= n.amount
				}
			}
			free += float64(max(left, 0)) / float64(total) // batch pods may overcommit
			kinds++
		}
	}
	// The number of pods counts as well: many ask for nothing.
	free += 1 - float64(r.pods)/float64(max(r.maxPods, 1))
	kinds++
	return (2*spread + free/kinds) / 3
}

// sameOffer reports whether two states of a node are equal to the scheduler.
func sameOffer(a, b *corev1.Node) bool {
	return a.UID == b.UID && affinity.IsReady(a) == affinity.IsReady(b) && a.Spec.Unschedulable == b.Spec.Unschedulable &&
		hasCondition(a, corev1.NodeDiskPressure) == hasCondition(b, corev1.NodeDiskPressure) &&
		hasCondition(a, corev1.NodeMemoryPressure) == hasCondition(b, corev1.NodeMemoryPressure) &&
		equality.Semantic.DeepEqual(a.Spec.Taints, b.Spec.Taints) &&
		maps.Equal(a.Labels, b.Labels) && (a.DeletionTimestamp == nil) == (b.DeletionTimestamp == nil) &&
		equality.Semantic.DeepEqual(a.Status.Allocatable, b.Status.Allocatable) &&
		equality.Semantic.DeepEqual(a.Status.Capacity, b.Status.Capacity)
}
