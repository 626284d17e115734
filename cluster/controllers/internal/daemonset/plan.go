package daemonset

import (
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/internal/podstate"
)

// replaceAfter is how long a pod that has ended stays before another takes its
// place, so that one that always fails does not spin.
const replaceAfter = 10 * time.Second

// input is all that a plan depends on.
type input struct {
	set   *appsv1.DaemonSet
	pods  []pod
	nodes []*corev1.Node
	// hash names the present template.
	hash string
	now  time.Time
}

// uses reports whether a pod is of the template that hash names.
func (in input) uses(hash string) bool {
	return slices.ContainsFunc(in.pods, func(p pod) bool { return p.Labels[appsv1.ControllerRevisionHashLabelKey] == hash })
}

// decision is the next step of a DaemonSet.
type decision struct {
	// create are the nodes that get a pod.
	create []string
	delete []pod
	status appsv1.DaemonSetStatus
	// again is when to look again though nothing has changed; 0 is never.
	again time.Duration
}

func (p *decision) wait(t time.Duration) {
	if t > 0 && (p.again == 0 || t < p.again) {
		p.again = t
	}
}

// place is a node with what the DaemonSet has on it.
type place struct {
	name string
	// now is the pod of the present template, before one of an earlier one; each
	// nil when there is none.
	now, before *pod
	// busy says that a pod is still going, or has just ended.
	busy bool
	// available says that some pod there is.
	available bool
}

// plan decides from in alone.
func plan(in input) *decision {
	p := &decision{status: appsv1.DaemonSetStatus{ObservedGeneration: in.set.Generation, CollisionCount: in.set.Status.CollisionCount, Conditions: in.set.Status.Conditions}}
	on := map[string][]pod{}
	for _, q := range in.pods {
		name := affinity.Pinned(&q.Spec)
		on[name] = append(on[name], q)
	}
	spec := specFor(in.set)
	// NoSchedule taints keep new pods away but do not evict running ones.
	running := spec.DeepCopy()
	running.Tolerations = append(running.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule})
	var places []*place
	for _, n := range in.nodes {
		pods := on[n.Name]
		delete(on, n.Name)
		if affinity.Refuse(n, spec) != "" {
			if len(pods) > 0 {
				p.status.NumberMisscheduled++
			}
			if affinity.Refuse(n, running) == "" {
				pods = slices.DeleteFunc(pods, func(q pod) bool { return q.Spec.NodeName != "" && !podstate.Ended(q.Pod) })
			}
			p.clear(pods)
			continue
		}
		places = append(places, p.look(in, n.Name, pods))
	}
	for _, pods := range on { // on nodes that are gone
		p.clear(pods)
	}
	p.status.DesiredNumberScheduled = int32(len(places))
	p.status.NumberUnavailable = p.status.DesiredNumberScheduled - p.status.NumberAvailable
	for _, l := range places {
		if l.now == nil && l.before == nil && !l.busy {
			p.create = append(p.create, l.name)
		}
	}
	if in.set.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType {
		p.roll(in, places)
	}
	slices.Sort(p.create)
	slices.SortFunc(p.delete, func(a, b pod) int { return strings.Compare(a.Name, b.Name) })
	return p
}

// clear deletes pods that do not belong on their node.
func (p *decision) clear(pods []pod) {
	for _, q := range pods {
		if q.DeletionTimestamp == nil {
			p.delete = append(p.delete, q)
		}
	}
}

// look finds out what a node that should have a pod has, and counts it. It
// removes what has ended, and what is there twice.
func (p *decision) look(in input, name string, pods []pod) *place {
	l := &place{name: name}
	// The oldest of each template stays.
	slices.SortFunc(pods, func(a, b pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	ready := false
	for i := range pods {
		q := &pods[i]
		switch {
		case q.DeletionTimestamp != nil:
			l.busy = true
			continue
		case podstate.Ended(q.Pod):
			if left := replaceAfter - in.now.Sub(podstate.EndTime(q.Pod)); left > 0 {
				p.wait(left)
			} else {
				p.delete = append(p.delete, *q)
			}
			l.busy = true // The pod's deletion brings us back.
			continue
		}
		slot := &l.before
		if q.Labels[appsv1.ControllerRevisionHashLabelKey] == in.hash {
			slot = &l.now
		}
		if *slot != nil {
			p.delete = append(p.delete, *q)
			continue
		}
		*slot = q
		r, a, left := podstate.Ready(q.Pod, in.set.Spec.MinReadySeconds, in.now)
		ready, l.available = ready || r, l.available || a
		p.wait(left)
	}
	for _, c := range []struct {
		is bool
		n  *int32
	}{{l.now != nil || l.before != nil, &p.status.CurrentNumberScheduled}, {l.now != nil, &p.status.UpdatedNumberScheduled}, {ready, &p.status.NumberReady}, {l.available, &p.status.NumberAvailable}} {
		if c.is {
			*c.n++
		}
	}
	return l
}

// roll takes one step of a rolling update.
func (p *decision) roll(in input, places []*place) {
	unavailable, surge := bounds(in.set, len(places))
	for _, l := range places {
		if !l.available {
			unavailable--
		}
		if l.now != nil && l.before != nil {
			surge--
		}
	}
	for _, l := range places {
		if l.before == nil {
			continue
		}
		_, available, _ := podstate.Ready(l.before.Pod, in.set.Spec.MinReadySeconds, in.now)
		switch {
		case !available:
			// Nobody misses it; its node is counted already.
			p.delete = append(p.delete, *l.before)
		case l.now != nil:
			if _, ok, _ := podstate.Ready(l.now.Pod, in.set.Spec.MinReadySeconds, in.now); ok {
				p.delete = append(p.delete, *l.before)
			}
		case surge > 0 && !l.busy:
			p.create = append(p.create, l.name)
			surge--
		case unavailable > 0:
			p.delete = append(p.delete, *l.before)
			unavailable--
		}
	}
}

// bounds returns how many nodes may be without an available pod, and how many
// may have two. Percentages are of the nodes that have one, and round up.
func bounds(d *appsv1.DaemonSet, nodes int) (unavailable, surge int) {
	unavailable = 1
	if r := d.Spec.UpdateStrategy.RollingUpdate; r != nil {
		for _, b := range []struct {
			v *intstr.IntOrString
			n *int
		}{{r.MaxUnavailable, &unavailable}, {r.MaxSurge, &surge}} {
			if b.v != nil {
				if n, err := intstr.GetScaledValueFromIntOrPercent(b.v, nodes, true); err == nil {
					*b.n = n
				}
			}
		}
	}
	if unavailable <= 0 && surge <= 0 {
		unavailable = 1
	}
	return unavailable, surge
}
