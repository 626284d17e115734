package statefulset

import (
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/internal/revision"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// replaceAfter is how long a pod that has ended stays before it is made
	// again, so that one that always fails does not spin.
	replaceAfter = 10 * time.Second
	// recoverWithin is how long an update waits for a running pod of the current
	// revision to become ready again, before it replaces the pod out of order.
	recoverWithin = time.Minute
	// takenWait is how often a name that another pod has is looked at again.
	takenWait = 5 * time.Second
	// maxBatch bounds the pods created or deleted by one transaction.
	maxBatch = 250
)

// pod is one pod of a StatefulSet.
type pod struct {
	object object.Object
	*corev1.Pod
}

func (p pod) revision() string { return p.Labels[appsv1.StatefulSetRevisionLabel] }

// input is all that a plan depends on.
type input struct {
	set  *appsv1.StatefulSet
	pods map[int]pod
	// taken are numbers whose names other pods have.
	taken map[int]bool
	// update is the revision of the present template, current the one that an
	// update under way replaces; else they are the same.
	update, current revision.Revision
	now             time.Time
}

// uses reports whether a revision may still be needed.
func (in input) uses(r revision.Revision) bool {
	return r.Name == in.update.Name || r.Name == in.current.Name ||
		slices.ContainsFunc(slices.Collect(maps.Values(in.pods)), func(p pod) bool { return p.revision() == r.Name })
}

// creation is a pod that is to be made.
type creation struct {
	number   int
	revision revision.Revision
	service  string
}

// decision is the next step of a StatefulSet.
type decision struct {
	create []creation
	delete []pod
	status appsv1.StatefulSetStatus
	// blocked is the name of a pod that cannot be made yet, because another has it.
	blocked string
	// again is when to look again though nothing has changed; 0 is never.
	again time.Duration
}

// plan decides from in alone.
func plan(in input) *decision {
	p := &decision{}
	first, end := numbers(in.set)
	if p.fill(in, first, end) && p.shrink(in, first, end) {
		p.roll(in, first, end)
	}
	p.create, p.delete = p.create[:min(len(p.create), maxBatch)], p.delete[:min(len(p.delete), maxBatch)]
	p.count(in, first, end)
	return p
}

// numbers returns the first number that has a pod, and the first after them.
func numbers(s *appsv1.StatefulSet) (first, end int) {
	if s.Spec.Ordinals != nil {
		first = int(s.Spec.Ordinals.Start)
	}
	n := 1
	if s.Spec.Replicas != nil {
		n = int(*s.Spec.Replicas)
	}
	return first, first + n
}

func (in input) ordered() bool {
	return in.set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
}

func (in input) rolling() bool {
	return in.set.Spec.UpdateStrategy.Type != appsv1.OnDeleteStatefulSetStrategyType
}

// partition is the first number that an update reaches.
func (in input) partition(first int) int {
	if r := in.set.Spec.UpdateStrategy.RollingUpdate; r != nil && r.Partition != nil {
		return first + int(*r.Partition)
	}
	return first
}

// next is the revision of which pods are made now, from the partition on. While
// an update has not proven itself, what is lost comes back as it was.
func (in input) next() revision.Revision {
	for _, p := range in.pods {
		if in.rolling() && p.revision() == in.update.Name && !in.available(p) {
			return in.current
		}
	}
	return in.update
}

func (in input) available(p pod) bool {
	_, ok, _ := podstate.Ready(p.Pod, in.set.Spec.MinReadySeconds, in.now)
	return ok && p.DeletionTimestamp == nil && !podstate.Ended(p.Pod)
}

// fill makes the pods that are missing and replaces those that have ended or
// are broken. It reports whether the
// others may be looked at: with OrderedReady, when all are available.
func (p *decision) fill(in input, first, end int) bool {
	next := in.next()
	for n := first; n < end; n++ {
		q, there := in.pods[n]
		want := next
		if in.rolling() && n < in.partition(first) {
			want = in.current
		}
		switch {
		case in.taken[n]:
			p.blocked = podName(in.set.Name, n)
			p.wait(takenWait)
		case !there:
			p.create = append(p.create, creation{n, want, in.set.Spec.ServiceName})
		case q.DeletionTimestamp != nil:
			// Its name is free when it is gone.
		case podstate.Ended(q.Pod):
			if left := replaceAfter - in.now.Sub(podstate.EndTime(q.Pod)); left > 0 {
				p.wait(left)
			} else {
				p.delete = append(p.delete, q)
			}
		case in.available(q):
			continue
		case in.rolling() && q.revision() != want.Name && q.revision() != in.update.Name:
			if left := in.timeToRecover(q); left > 0 {
				p.wait(left)
			} else {
				p.delete = append(p.delete, q)
			}
		default:
			if _, _, left := podstate.Ready(q.Pod, in.set.Spec.MinReadySeconds, in.now); left > 0 {
				p.wait(left)
			}
		}
		if in.ordered() {
			return false
		}
	}
	return true
}

// timeToRecover returns how much longer an update waits for an unavailable pod. It waits
// only for one of the current revision whose containers all run.
func (in input) timeToRecover(q pod) time.Duration {
	statuses := q.Status.ContainerStatuses
	if q.revision() != in.current.Name || len(statuses) == 0 || slices.ContainsFunc(statuses, func(c corev1.ContainerStatus) bool { return c.State.Running == nil }) {
		return 0
	}
	for _, c := range q.Status.Conditions {
		if c.Type == corev1.PodReady {
			return recoverWithin - in.now.Sub(c.LastTransitionTime.Time)
		}
	}
	return 0
}

// shrink removes the pods that are too many, the last first. With OrderedReady it
// keeps an unavailable pod while an earlier one is unavailable too. It reports whether
// there are none.
func (p *decision) shrink(in input, first, end int) bool {
	var extra []int
	for n := range in.pods {
		if n < first || n >= end {
			extra = append(extra, n)
		}
	}
	slices.Sort(extra)
	firstUnavailable := slices.IndexFunc(extra, func(n int) bool { return !in.available(in.pods[n]) })
	for i, n := range slices.Backward(extra) {
		q := in.pods[n]
		if in.ordered() && !in.available(q) && i != firstUnavailable {
			if _, _, left := podstate.Ready(q.Pod, in.set.Spec.MinReadySeconds, in.now); left > 0 {
				p.wait(left)
			}
		} else if q.DeletionTimestamp == nil {
			p.delete = append(p.delete, q)
		}
		if in.ordered() {
			break
		}
	}
	return len(extra) == 0
}

// roll replaces the last pod that is not of the present template, when all after
// it are available.
func (p *decision) roll(in input, first, end int) {
	if !in.rolling() {
		return
	}
	for n := end - 1; n >= in.partition(first); n-- {
		q, there := in.pods[n]
		if !there || !in.available(q) {
			return
		}
		if q.revision() != in.update.Name {
			if !slices.ContainsFunc(p.delete, func(d pod) bool { return d.Pod == q.Pod }) {
				p.delete = append(p.delete, q)
			}
			return
		}
	}
}

func (p *decision) wait(t time.Duration) {
	if p.again == 0 || t < p.again {
		p.again = t
	}
}

// count works out the status as it is before the decision is carried out.
func (p *decision) count(in input, first, end int) {
	s := appsv1.StatefulSetStatus{
		ObservedGeneration: in.set.Generation, CollisionCount: in.set.Status.CollisionCount, Conditions: in.set.Status.Conditions,
		CurrentRevision: in.current.Name, UpdateRevision: in.update.Name,
	}
	for _, q := range in.pods {
		if podstate.Ended(q.Pod) {
			continue
		}
		s.Replicas++
		ready, available, _ := podstate.Ready(q.Pod, in.set.Spec.MinReadySeconds, in.now)
		if ready {
			s.ReadyReplicas++
		}
		if available {
			s.AvailableReplicas++
		}
		if q.DeletionTimestamp != nil {
			continue
		}
		if q.revision() == in.current.Name {
			s.CurrentReplicas++
		}
		if q.revision() == in.update.Name {
			s.UpdatedReplicas++
		}
	}
	if n := int32(end - first); s.UpdatedReplicas == n && s.Replicas == n && s.ReadyReplicas == n {
		s.CurrentRevision, s.CurrentReplicas = s.UpdateRevision, s.UpdatedReplicas
	}
	p.status = s
}
