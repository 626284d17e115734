package apply

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// hasOpenPolicies reports whether PhasePrune deletes a policy that lifts an isolation.
func (r *Run) hasOpenPolicies() bool {
	isLeftOver := func(o ObjectPlan) bool { return lower.IsOpenPolicy(o.baseObject()) }
	return r.addsRolloutPolicies() && slices.ContainsFunc(r.Plan.RolloutPolicies, lower.IsOpenPolicy) || slices.ContainsFunc(r.Plan.Objects, isLeftOver)
}

// oldPodsStep passes once no pod runs that the release's policies would shut out.
type oldPodsStep struct{ *Run }

const oldPodsInterval = time.Second

func (s oldPodsStep) advance(ctx context.Context) (status, error) {
	pending, err := s.listOldPods(ctx)
	if err != nil || len(pending) == 0 {
		return passed, err
	}

	for _, p := range pending {
		s.options.Progress(p)
	}
	return retryAfter(oldPodsInterval, &WaitError{Pending: pending, Cause: context.DeadlineExceeded}), nil
}

// listOldPods returns the pods that still need the open policies: those that lack Writ's
// labels, as a CronJob's may, and those that are stopping.
func (r *Run) listOldPods(ctx context.Context) (pending []Progress, _ error) {
	if !r.hasOpenPolicies() {
		return nil, nil
	}

	enforced := map[string]bool{}
	workloads := map[string]bool{} // by UID
	for _, o := range r.Plan.Objects {
		outcome := o.Object
		if o.Action == Unchanged {
			outcome = o.baseObject()
		}
		if lower.IsDefaultPolicy(outcome) {
			enforced[o.Key.Namespace] = true
		}
		if o.Base != nil && lower.FindRelease(outcome) != "" {
			workloads[o.Base.UID] = true
		}
	}

	for namespace := range enforced {
		pods, err := r.listPodsOf(ctx, namespace, workloads)
		if err != nil {
			return nil, err
		}

		for _, pod := range pods {
			if r.needsRolloutPolicy(pod) {
				const message = "it is stopping or lacks Writ's labels, and nothing is enforced until it has ended; if it stays, delete it and apply again"
				pending = append(pending, Progress{Key: pod.Key(), Status: converge.Status{State: converge.Moving, Reason: "OldPod", Message: message}})
			}
		}
	}

	slices.SortFunc(pending, func(a, b Progress) int { return compareKeys(a.Key, b.Key) })
	return pending, nil
}

// listPodsOf returns the pods of some workloads, directly or through a ReplicaSet or Job.
func (r *Run) listPodsOf(ctx context.Context, namespace string, workloads map[string]bool) (pods []object.Object, _ error) {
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

func (r *Run) needsRolloutPolicy(o object.Object) bool {
	pod, err := api.Decode[corev1.Pod](o)
	if err != nil || podstate.Ended(pod) {
		return false
	}

	if pod.DeletionTimestamp != nil {
		return r.awaitsDeletedPod(pod)
	}
	return lower.FindRelease(o) == ""
}
