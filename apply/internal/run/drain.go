package run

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
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// drainer reads the pods of the release that are to end.
type drainer struct{ *session }

// drainStep passes when no pod of the release is stopping.
type drainStep struct {
	*session
	stopping object.Key
}

func (s *drainStep) advance(ctx context.Context) (status, error) {
	var deletions []plan.Write
	for _, o := range s.plan.Objects {
		if o.Action == plan.Delete {
			deletions = append(deletions, plan.NewWrite(o))
		}
	}

	old, err := drainer{s.session}.findOldPods(ctx, deletions)
	if err != nil || old.stopping.Name == "" {
		return passed, err
	}

	reported := s.stopping
	s.stopping = old.stopping
	return s.awaitOldPod(s.stopping, reported), nil
}

// awaitOldPod returns the status of a step that waits for a pod. It reports the pod unless it has done so last.
func (r *session) awaitOldPod(pod, reported object.Key) status {
	const message = "it is stopping; the Services and access that it uses stay until it has ended"
	pending := Progress{Key: pod, Status: converge.Status{State: converge.Moving, Reason: "OldPod", Message: message}}
	if pod != reported {
		r.options.Progress(pending)
	}
	return waitFor(oldPodsInterval, pending)
}

// findOwnerKey returns the key under which a workload's pods have their Dependencies.
func findOwnerKey(k object.Key, leftBy string) object.Key {
	if leftBy != "" {
		return api.Deployment.Key(k.Namespace, leftBy)
	}
	return k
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
func (r drainer) findOldPods(ctx context.Context, pending []plan.Write) (old oldPods, _ error) {
	old.retiring = map[object.Key]object.Key{}
	workloads := map[string][]plan.ObjectPlan{} // by namespace
	for _, o := range r.plan.Objects {
		if o.Base != nil && access.IsWorkload(o.GetBase()) || o.LeftBy != "" || order.IsRule(o.GetBase()) {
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
			case slices.ContainsFunc(pending, func(x plan.Write) bool { return x.Key == workload.Key }):
				old.retiring[findOwnerKey(workload.Key, workload.LeftBy)] = o.Key()
				old.last = o.Key()
			case workload.Action == plan.Delete && !slices.ContainsFunc(r.result.Unpruned, func(p Progress) bool { return p.Key == workload.Key }):
				old.stopping = o.Key()
			}
		}
	}

	old.last = cmp.Or(old.stopping, old.last)
	return old, nil
}

// findPodWorkload returns the entry of workloads that owns a pod, directly or through one of sets, or nil.
func findPodWorkload(pod object.Object, sets []object.Object, workloads []plan.ObjectPlan) *plan.ObjectPlan {
	for o := pod; !o.IsZero() && o.Controller() != nil; o = findSet(sets, o.Controller().UID) {
		if i := slices.IndexFunc(workloads, func(w plan.ObjectPlan) bool { return w.Base.UID == o.Controller().UID }); i >= 0 {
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
func (r *session) listForDrain(ctx context.Context, kind api.Kind, namespace string) ([]object.Object, error) {
	list, err := r.client.List(ctx, kind, api.ListOptions{Namespace: namespace})
	if err == nil {
		return list.Items, nil
	}
	if !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("read %s: %w", kind.Resource, err)
	}

	r.result.Warnings.Add(fmt.Sprintf("old pods may lose their connections before they end: waiting for them needs the right to list %s in namespace %s", kind.Resource, namespace))
	return nil, nil
}

// awaitsDeletedPod reports whether the Run still waits for a node to confirm that a pod has ended.
// A lost node never confirms that, so the Run goes on with a warning once the pod is overdue.
func (r *session) awaitsDeletedPod(pod *corev1.Pod) bool {
	if !podstate.IsOverdue(pod, time.Now()) {
		return true
	}

	r.result.Warnings.Add(fmt.Sprintf("node %s has not confirmed the end of %s, whose grace period is over; if the pod still runs, it may lose its connections",
		pod.Spec.NodeName, api.Pod.Key(pod.Namespace, pod.Name)))
	return false
}

// labelsStep passes once no pod runs that the release's policies would shut out.
type labelsStep struct{ *session }

const oldPodsInterval = time.Second

func (s labelsStep) advance(ctx context.Context) (status, error) {
	pending, err := s.listOldPods(ctx)
	if err != nil || len(pending) == 0 {
		return passed, err
	}

	for _, p := range pending {
		s.options.Progress(p)
	}
	return waitFor(oldPodsInterval, pending...), nil
}

// listOldPods returns the pods that still need the open policies: those that no policy selects,
// as a CronJob's earlier pods, and those that are stopping.
func (r labelsStep) listOldPods(ctx context.Context) (pending []Progress, _ error) {
	enforced := map[string][]object.Object{}
	workloads := map[string]bool{} // by UID
	for _, o := range r.plan.Objects {
		outcome := o.Object
		if o.Action == plan.Unchanged {
			outcome = o.GetBase()
		}
		if lower.IsDefaultPolicy(outcome) {
			enforced[o.Key.Namespace] = append(enforced[o.Key.Namespace], outcome)
		}
		if o.Base != nil && !outcome.IsZero() && access.IsWorkload(outcome) {
			workloads[o.Base.UID] = true
		}
	}

	for namespace, policies := range enforced {
		pods, err := r.listPodsOf(ctx, namespace, workloads)
		if err != nil {
			return nil, err
		}

		for _, pod := range pods {
			if r.needsRolloutPolicy(pod, policies) {
				const message = "it is stopping or lacks the labels that the policies select, and nothing is enforced until it has ended; if it stays, delete it and apply again"
				pending = append(pending, Progress{Key: pod.Key(), Status: converge.Status{State: converge.Moving, Reason: "OldPod", Message: message}})
			}
		}
	}

	slices.SortFunc(pending, func(a, b Progress) int { return manifest.CompareKeys(a.Key, b.Key) })
	return pending, nil
}

// listPodsOf returns the pods of some workloads, directly or through a ReplicaSet or Job.
func (r labelsStep) listPodsOf(ctx context.Context, namespace string, workloads map[string]bool) (pods []object.Object, _ error) {
	for _, kind := range []api.Kind{api.ReplicaSet, api.Job, api.Pod} {
		objects, err := r.listForDrain(ctx, kind, namespace)
		if err != nil {
			return nil, err
		}

		for _, o := range objects {
			owner := o.Controller()
			switch {
			case owner == nil || !workloads[owner.UID]:
			case api.Pod.Is(o):
				pods = append(pods, o)
			default:
				workloads[o.Meta().UID] = true
			}
		}
	}
	return pods, nil
}

func (r labelsStep) needsRolloutPolicy(o object.Object, policies []object.Object) bool {
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil || podstate.Ended(pod) {
		return false
	}

	if pod.DeletionTimestamp != nil {
		return r.awaitsDeletedPod(pod)
	}
	return !slices.ContainsFunc(policies, func(policy object.Object) bool { return lower.Selects(policy, o) })
}
