package impact

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelpers "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/object"
)

// listRollouts finds out which pods come and go, and what capacity that takes.
func (p *assessor) listRollouts() (out []plan.Rollout, capacity []plan.Capacity) {
	if !slices.ContainsFunc(p.Items, func(it *change.Item) bool { return it.Action != plan.Unchanged }) {
		return nil, nil
	}
	before, after := map[corev1.ResourceName]*resource.Quantity{}, map[corev1.ResourceName]*resource.Quantity{}
	for _, it := range p.Items {
		was, had := workload.ReadPods(it.Live)
		is, has := workload.ReadPods(it.Result)
		if it.Action == plan.Orphan || it.Action == plan.Keep || it.LeftBy != "" || was == nil && is == nil {
			continue
		}
		addRequests(before, was, had)
		addRequests(after, is, has)

		r := it.CountPods()
		if r.Stops > 0 && hasRunToEnd(it.Live) {
			r.Stops = 0
		}
		if had > 0 && slices.Contains(p.input.Schedule.Restarted, it.Key) {
			out = append(out, plan.Rollout{Key: it.Key, Starts: cmp.Or(has, had), Stops: had, Rebound: true})
		} else if it.Action != plan.Unchanged && r.ChangesPods() {
			r.Sources = it.ListRestartSources()
			out = append(out, r)
		}
	}

	for _, it := range p.Provisioned {
		if r := it.CountPods(); r.ChangesPods() {
			r.Provisioned = true
			out = append(out, r)
		}
	}

	for name, b := range before {
		if after[name] == nil {
			after[name] = resource.NewQuantity(0, b.Format)
		}
	}
	for name, a := range after {
		b := before[name]
		if b == nil {
			b = resource.NewQuantity(0, a.Format)
		}
		if a.Cmp(*b) != 0 {
			capacity = append(capacity, plan.Capacity{Resource: string(name), Before: b.String(), After: a.String()})
		}
	}
	slices.SortFunc(capacity, func(a, b plan.Capacity) int { return cmp.Compare(a.Resource, b.Resource) })
	return out, capacity
}

// hasRunToEnd reports whether a live object is a Job or Pod that has completed or failed.
func hasRunToEnd(live object.Object) bool {
	return manifest.IsJobOrPod(live.Key()) && hook.HasEnded(live)
}

// addRequests adds the requests of n pods, including init containers, sidecars and overhead.
func addRequests(sum map[corev1.ResourceName]*resource.Quantity, spec *corev1.PodSpec, n int64) {
	if spec == nil {
		return
	}
	for name, q := range resourcehelpers.PodRequests(&corev1.Pod{Spec: *spec}, resourcehelpers.PodResourcesOptions{}) {
		if sum[name] == nil {
			sum[name] = resource.NewQuantity(0, q.Format)
		}
		q.Mul(n)
		sum[name].Add(q)
	}
}

// findDisruptions describes the replacements that interrupt a service or skip a canary.
func (p *assessor) findDisruptions() map[object.Key]string {
	disruptions := map[object.Key]string{}
	for _, it := range p.Items {
		if it.Action != plan.Replace || !order.IsLongRunning(it.Live) {
			continue
		}

		_, running := workload.ReadPods(it.Live)
		serves := slices.ContainsFunc(p.result.Interruptions, func(i plan.Interruption) bool { return i.Key == it.Key && i.Reason == order.ReasonReplaced })
		switch {
		case serves && !it.KeepsPods && p.Undoes == nil:
			disruptions[it.Key] = cmp.Or(it.Disruption, plan.PodsStopFirst)
		case running > 0 && it.DeclaresCanary() && !p.input.SkipsCanaries && p.Rollback == 0:
			disruptions[it.Key] = plan.CanarySkipped
		}
	}
	return disruptions
}
