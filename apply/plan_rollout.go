package apply

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelpers "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
)

// Rollout describes a workload whose pods start, stop or are replaced.
type Rollout struct {
	// Key identifies the workload.
	Key object.Key `json:"key"`
	// Starts is the number of pods that start, including replacements.
	Starts int64 `json:"starts,omitempty"`
	// Stops is the number of pods that stop, including those that are replaced.
	Stops int64 `json:"stops,omitempty"`
	// Path is the changed field that causes running pods to be replaced, if any.
	Path string `json:"path,omitempty"`
	// Pos is the source position of that change.
	Pos diag.Position `json:"pos,omitzero"`
	// Provisioned is set for a workload of a provisioned instance.
	Provisioned bool `json:"provisioned,omitempty"`
	// Rebound is set if the server replaces the pods, because their Dependencies' variables change.
	Rebound bool `json:"rebound,omitempty"`
	// PerNode is set for a new DaemonSet, whose number of pods is not known yet.
	PerNode bool `json:"perNode,omitempty"`
}

func (r Rollout) changesPods() bool { return r.Starts+r.Stops > 0 || r.PerNode }

// Capacity is the total request for one resource by all pods of a plan's workloads.
type Capacity struct {
	// Resource is the resource's name, such as "cpu" or "memory".
	Resource string `json:"resource"`
	// Before is the total before the apply, as a Kubernetes quantity such as "500m".
	Before string `json:"before"`
	// After is the total after the apply, as a Kubernetes quantity.
	After string `json:"after"`
}

// rollouts finds out which pods come and go, and what capacity that takes.
func (p *planner) rollouts() (out []Rollout, capacity []Capacity) {
	if !slices.ContainsFunc(p.items, func(it *item) bool { return it.Action != Unchanged }) {
		return nil, nil
	}
	before, after := map[corev1.ResourceName]*resource.Quantity{}, map[corev1.ResourceName]*resource.Quantity{}
	for _, it := range p.items {
		was, had := workload.ReadPods(it.live)
		is, has := workload.ReadPods(it.result)
		if it.Action == Orphan || it.Action == Keep || it.LeftBy != "" || was == nil && is == nil {
			continue
		}
		addRequests(before, was, had)
		addRequests(after, is, has)

		r := it.planRollout()
		if r.Stops > 0 && hasRunToEnd(it.live) {
			r.Stops = 0
		}
		if had > 0 && slices.Contains(p.order.Restarted, it.Key) {
			out = append(out, Rollout{Key: it.Key, Starts: cmp.Or(has, had), Stops: had, Rebound: true})
		} else if it.Action != Unchanged && r.changesPods() {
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
			capacity = append(capacity, Capacity{string(name), b.String(), a.String()})
		}
	}
	slices.SortFunc(capacity, func(a, b Capacity) int { return cmp.Compare(a.Resource, b.Resource) })
	return out, capacity
}

// hasRunToEnd reports whether a live object is a Job or Pod that has completed or failed.
func hasRunToEnd(live object.Object) bool {
	return isJobOrPod(live.Key()) && hook.HasEnded(live)
}

// planRollout counts the pods of a workload that start and stop.
func (it *item) planRollout() Rollout {
	_, had := workload.ReadPods(it.live)
	_, has := workload.ReadPods(it.result)
	if it.Action == Create && hasKind(it.Key, api.DaemonSet) {
		return Rollout{Key: it.Key, PerNode: true}
	}
	if it.hold.EndsCanary {
		return Rollout{Key: it.Key, Starts: max(0, has-had), Stops: max(0, had-has) + workload.ReadNumber(it.live, "status", "updatedReplicas", 0)}
	}
	if it.hold.ChangedPath != "" {
		return Rollout{Key: it.Key, Starts: has, Stops: had, Path: it.hold.ChangedPath, Pos: it.origin.Field(it.hold.ChangedPath)}
	}
	if it.Action == Replace && !it.onlyGrows() {
		return Rollout{Key: it.Key, Starts: has, Stops: had, Path: it.immutable, Pos: it.Pos}
	}
	for _, c := range it.Changes {
		if (it.Action == Update || it.onlyGrows()) && strings.HasPrefix(c.Path, api.InTemplate) && it.rollsPods() {
			return Rollout{Key: it.Key, Starts: has, Stops: had, Path: c.Path, Pos: c.Pos}
		}
	}
	return Rollout{Key: it.Key, Starts: max(0, has-had), Stops: max(0, had-has)}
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

// readers warns of pods that go on with values which the plan changes: what is
// read as environment is read once, when a container starts.
func (p *planner) readers() {
	rolled := map[object.Key]bool{}
	for _, it := range p.items {
		for _, c := range it.Changes {
			rolled[it.Key] = rolled[it.Key] || strings.HasPrefix(c.Path, ".spec.template")
		}
	}
	for _, source := range p.items {
		if source.Action != Update || source.Key.Group != "" || source.Key.Kind != api.ConfigMap.Kind && source.Key.Kind != api.Secret.Kind {
			continue
		}
		if lower.IsVariableLogin(source.doc) { // the old login stays valid
			continue
		}

		var names []string
		for _, it := range p.items {
			spec, n := workload.ReadPods(it.result)
			keepsPods := spec != nil && n > 0 && it.Action != Create && !rolled[it.Key]
			followsValues := restartsForValues(it.doc) || hasKind(it.Key, api.Job) // a Job runs once
			if keepsPods && it.Key.Namespace == source.Key.Namespace && readsEnvironment(it.result, source.Key) && !followsValues {
				names = append(names, it.Key.String())
			}
		}
		if len(names) > 0 {
			p.warnings = append(p.warnings, fmt.Sprintf("%s provides environment variables to %s: running pods keep the old values until they restart; "+
				"run 'kubectl rollout restart' after the apply, or rename the %s with each change", source.Key, display.ListSome(names), source.Key.Kind))
		}
	}
}

func readsEnvironment(workload object.Object, k object.Key) bool {
	if !bytes.Contains(workload.JSON(), []byte(k.Name)) {
		return false // saves decoding it
	}
	return slices.ContainsFunc(reference.List(workload, reference.Environment), func(r reference.Reference) bool { return r.Target == k })
}

// lost tells what is gone for good when an object is replaced.
func lost(it *item) []string {
	out := []string{"its UID", "its status"}
	switch it.kind.GVK() {
	case api.Deployment.GVK(), api.DaemonSet.GVK(), api.StatefulSet.GVK():
		out = append(out, "its rollout history")
	case api.Job.GVK():
		out = append(out, "its completions")
	case api.Service.GVK():
		if s, err := api.Decode[corev1.Service](it.live); err == nil && s.Spec.ClusterIP != "" && s.Spec.ClusterIP != corev1.ClusterIPNone {
			out = append(out, "its address "+s.Spec.ClusterIP)
		}
	}
	return out
}
