package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// A pod that stops still finishes its requests. What it calls, and the rules that let it, are
// therefore removed only after it has ended.

// pruneStep commits the deferred deletions, and repeats that while some wait for a pod.
// What remains after RunOptions.Timeout is left to a later apply.
type pruneStep struct {
	*Run
	end time.Time
	// gone collects the deleted objects.
	gone *[]object.Key
}

func (r *Run) buildPruneStep(gone *[]object.Key) step {
	s := step{phase: PhasePrune, action: &pruneStep{Run: r, gone: gone}, timeout: noTimeout}
	if r.options.Poll {
		s.timeout = 0 // a controller comes back
	}
	return s
}

func (s *pruneStep) advance(ctx context.Context) (status, error) {
	if s.end.IsZero() {
		s.end = time.Now().Add(s.options.Timeout)
	}

	reported := s.draining
	deleted, err := s.prune(ctx)
	*s.gone = append(*s.gone, deleted...)
	if err != nil || s.draining.Name == "" || time.Now().After(s.end) {
		return passed, err
	}

	return s.awaitOldPod(s.draining, reported), nil
}

// drainStep passes when no pod of the release is stopping.
type drainStep struct {
	*Run
	stopping object.Key
}

func (s *drainStep) advance(ctx context.Context) (status, error) {
	deletions := slices.DeleteFunc(slices.Clone(s.Plan.Objects), func(o ObjectPlan) bool { return o.Action != Delete })
	old, err := s.findOldPods(ctx, deletions)
	if err != nil || old.stopping.Name == "" {
		return passed, err
	}

	reported := s.stopping
	s.stopping = old.stopping
	return s.awaitOldPod(s.stopping, reported), nil
}

// awaitOldPod returns the status of a step that waits for a pod. It reports the pod unless it has done so last.
func (r *Run) awaitOldPod(pod, reported object.Key) status {
	const message = "it is stopping; the Services and access that it uses stay until it has ended"
	pending := Progress{Key: pod, Status: converge.Status{State: converge.Moving, Reason: "OldPod", Message: message}}
	if pod != reported {
		r.options.Progress(pending)
	}
	return retryAfter(oldPodsInterval, &WaitError{Pending: []Progress{pending}, Cause: context.DeadlineExceeded})
}

// keepForOldPods takes the changes that an old pod would notice out of those of PhasePrune.
func (r *Run) keepForOldPods(ctx context.Context, changes []ObjectPlan) (due []ObjectPlan, err error) {
	isNoticed := func(o ObjectPlan) bool { return carriesRequests(o) || len(o.NeededBy) > 0 || o.LeftBy != "" }
	if len(r.Plan.Keys()) == 0 || !slices.ContainsFunc(changes, isNoticed) {
		return changes, nil // the release is being deleted, or no pod can notice
	}

	old, err := r.findOldPods(ctx, changes)
	if err != nil {
		return nil, err
	}

	// A workload goes after the workloads that call it. The members of a cycle go together.
	isCalled := func(o ObjectPlan) bool {
		return slices.ContainsFunc(o.NeededBy, func(k object.Key) bool { return old.retiring[k].Name != "" })
	}
	isCycle := !slices.ContainsFunc(changes, func(o ObjectPlan) bool { return old.retiring[findOwnerKey(o)].Name != "" && !isCalled(o) })
	isHeld := func(o ObjectPlan) bool {
		return len(o.NeededBy) > 0 && (old.stopping.Name != "" || isCalled(o) && !isCycle)
	}

	holdsWorkload := slices.ContainsFunc(changes, isHeld)
	for _, o := range changes {
		waits := isHeld(o)
		if !order.IsLongRunning(o.baseObject()) {
			waits = holdsWorkload || old.last.Name != "" && (carriesRequests(o) || containsOthers(o.Key))
		}

		if waits {
			r.draining = old.last
			r.keep(o.Key, old.last.String()+" is still stopping")
			continue
		}

		// On Writ's cluster, a pod has its access through its owner.
		o.outlastsPods = r.Plan.Target.backend().servesWritKinds() && old.retiring[findOwnerKey(o)].Name != ""
		due = append(due, o)
	}
	return due, nil
}

// carriesRequests reports whether an object is a Service, or a rule about connections.
func carriesRequests(o ObjectPlan) bool {
	return order.IsRule(o.baseObject()) || hasKind(o.Key, api.Service) || hasKind(o.Key, api.OfferKind) || hasKind(o.Key, api.NetworkPolicy)
}

// containsOthers reports whether other objects must be deleted before k.
func containsOthers(k object.Key) bool {
	return hasKind(k, api.Namespace) || hasKind(k, api.Definition) || hasKind(k, api.ServiceClassKind) || hasKind(k, api.BlueprintKind)
}

// findOwnerKey returns the key under which a workload's pods have their Dependencies.
func findOwnerKey(o ObjectPlan) object.Key {
	if o.LeftBy != "" {
		return api.Deployment.Key(o.Key.Namespace, o.LeftBy)
	}
	return o.Key
}

// oldPods are the pods of a release that are to end.
type oldPods struct {
	// stopping is one that is stopping, or whose workload is deleted.
	stopping object.Key
	// retiring has a pod of each workload that is yet to be deleted.
	retiring map[object.Key]object.Key
	// last is any of them, or zero.
	last object.Key
}

// findOldPods reads the pods of the release. pending are the changes that PhasePrune has yet to commit.
func (r *Run) findOldPods(ctx context.Context, pending []ObjectPlan) (old oldPods, _ error) {
	old.retiring = map[object.Key]object.Key{}
	workloads := map[string][]ObjectPlan{} // by namespace
	for _, o := range r.Plan.Objects {
		if o.Base != nil && access.IsWorkload(o.baseObject()) || o.LeftBy != "" || order.IsRule(o.baseObject()) {
			workloads[o.Key.Namespace] = append(workloads[o.Key.Namespace], o)
		}
	}

	for _, namespace := range slices.Sorted(maps.Keys(workloads)) {
		pods, err := r.listForDrain(ctx, api.Pod, namespace)
		if err != nil {
			return old, err
		}
		sets, err := r.listForDrain(ctx, api.ReplicaSet, namespace)
		if err != nil {
			return old, err
		}

		for _, o := range pods {
			pod, err := api.Decode[corev1.Pod](o)
			if err != nil || pod.Status.Phase != corev1.PodRunning {
				continue
			}

			switch workload := findPodWorkload(o, sets, workloads[namespace]); {
			case workload == nil && !isAbandoned(o, sets):
			case pod.DeletionTimestamp != nil:
				if r.awaitsDeletedPod(pod) {
					old.stopping = o.Key()
				}
			case slices.ContainsFunc(pending, func(x ObjectPlan) bool { return x.Key == workload.Key }):
				old.retiring[findOwnerKey(*workload)] = o.Key()
				old.last = o.Key()
			case workload.Action == Delete && !slices.ContainsFunc(r.Unpruned, func(p Progress) bool { return p.Key == workload.Key }):
				old.stopping = o.Key()
			}
		}
	}

	old.last = cmp.Or(old.stopping, old.last)
	return old, nil
}

// findPodWorkload returns the entry of workloads that owns a pod, directly or through one of sets, or nil.
func findPodWorkload(pod object.Object, sets []object.Object, workloads []ObjectPlan) *ObjectPlan {
	for o := pod; !o.IsZero() && o.Controller() != nil; o = findSet(sets, o.Controller().UID) {
		if i := slices.IndexFunc(workloads, func(w ObjectPlan) bool { return w.Base.UID == o.Controller().UID }); i >= 0 {
			return &workloads[i]
		}
	}
	return nil
}

func findSet(sets []object.Object, uid string) object.Object {
	if i := slices.IndexFunc(sets, func(o object.Object) bool { return o.Meta().UID == uid }); i >= 0 {
		return sets[i]
	}
	return object.Object{}
}

// isAbandoned reports whether the owner of a stopping pod may be one that an earlier pass has deleted.
func isAbandoned(pod object.Object, sets []object.Object) bool {
	owner := pod.Controller()
	if owner == nil || pod.Meta().DeletionTimestamp == "" {
		return false
	}

	set := findSet(sets, owner.UID)
	return owner.Kind != api.ReplicaSet.Kind || set.IsZero() || set.Meta().DeletionTimestamp != ""
}

// listForDrain lists pods or their owners. If the user may not, it warns and returns none.
func (r *Run) listForDrain(ctx context.Context, kind api.Kind, namespace string) ([]object.Object, error) {
	list, err := r.client.List(ctx, kind, api.ListOptions{Namespace: namespace})
	if err == nil {
		return list.Items, nil
	}
	if !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("read %s: %w", kind.Resource, err)
	}

	r.warnOnce(fmt.Sprintf("old pods may lose their connections before they end: waiting for them needs the right to list %s in namespace %s", kind.Resource, namespace))
	return nil, nil
}

// awaitsDeletedPod reports whether the Run still waits for a node to confirm that a pod has ended.
// A lost node never confirms that, so the Run goes on with a warning once the pod is overdue.
func (r *Run) awaitsDeletedPod(pod *corev1.Pod) bool {
	if !podstate.IsOverdue(pod, time.Now()) {
		return true
	}

	r.warnOnce(fmt.Sprintf("node %s has not confirmed the end of %s, whose grace period is over; if the pod still runs, it may lose its connections",
		pod.Spec.NodeName, api.Pod.Key(pod.Namespace, pod.Name)))
	return false
}
