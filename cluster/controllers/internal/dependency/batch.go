package dependency

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// batch collects the writes of several units of one namespace.
type batch struct {
	write, bindings, pods, statuses []api.Operation
	// owned are the live Grants of the units, and wanted the names that their edges
	// have. A Grant changes units when its Dependency changes consumers.
	owned  []object.Object
	wanted map[string]bool
}

func (b *batch) listRemovals() (ops []api.Operation) {
	for _, o := range b.owned {
		if !b.wanted[o.Name()] {
			op := precondition(api.ActionDelete, o)
			op.Object = o
			ops = append(ops, op)
		}
	}
	return ops
}

// planUnit resolves a unit, records what that reads, and adds its writes to b.
func (r *reconciler) planUnit(ctx context.Context, u unit, b *batch) error {
	// Reading Grants and Leases subscribes to nothing.
	untracked := newView(ctx, r.client, nil)
	if u.Kind == api.DependencyKind.Kind {
		return r.planNodeCount(untracked, u, b)
	}
	r.tracker.forget(u)
	v := newView(ctx, r.client, func(made read) { r.tracker.record(u, made) })
	if u.Kind == api.BindingKind.Kind {
		return r.planOrphanedBinding(v, u, b)
	}

	grants := untracked.Find(api.GrantKind, "", index.ByConsumer(u.namespace, u.formatConsumer()))
	b.owned = append(b.owned, grants...)
	draining := r.drains.wrapView(v, u, grants, r.now())

	var policy access.Policy
	var pods []object.Object
	if u.Kind == "" {
		policy = r.options.ResolveObserved(draining, u.namespace)
	} else {
		pods = listUnitPods(v, u)
		policy = access.ResolveConsumer(draining, u.namespace, u.WorkloadReference)
	}

	state := resolveVariables(v, u, policy, pods, r.now())
	restart, err := planRestart(v, u, &state, r.now())
	if err != nil {
		return err
	}
	b.pods = append(b.pods, restart...)

	for _, e := range policy.Edges {
		if err := r.planEdge(untracked, e, state, b); err != nil {
			return err
		}
	}
	bindings, due, err := planBindings(v, policy, len(state.stale) > 0, r.now())
	if err != nil {
		return err
	}
	due = append(due, r.drains.save(u, draining)...)
	if !state.learnedAt.IsZero() {
		due = append(due, state.learnedAt)
	}
	if len(due) > 0 {
		r.tracker.setTimer(u, slices.MinFunc(due, time.Time.Compare))
	}
	conditions, err := r.planPods(policy, pods, state.digest)
	b.bindings, b.pods = append(b.bindings, bindings...), append(b.pods, conditions...)
	if len(policy.Edges)+len(pods) == 0 {
		r.tracker.forget(u) // a new pod or Dependency names its unit directly
	}
	return errors.Join(err, v.err, untracked.err)
}

// listUnitPods returns the pods whose condition a unit decides.
func listUnitPods(v *view, u unit) []object.Object {
	if u.Kind == api.Pod.Kind {
		if pod, ok := v.Get(api.Pod.Key(u.namespace, u.Name)); ok && findPodUnit(v, pod) == u {
			return []object.Object{pod}
		}
	}
	return access.ListPods(v, u.namespace, u.WorkloadReference)
}

// findPodUnit returns the unit of a pod's workload, or else that of the pod.
func findPodUnit(v *view, pod object.Object) unit {
	if w, ok := access.WorkloadOf(v, pod); ok {
		return newUnit(pod.Namespace(), w.Kind, w.Name)
	}
	return newUnit(pod.Namespace(), api.Pod.Kind, pod.Name())
}

// planOrphanedBinding removes a Binding whose Dependency is gone.
func (r *reconciler) planOrphanedBinding(v *view, u unit, b *batch) error {
	binding, bound := v.Get(api.BindingKind.Key(u.namespace, u.Name))
	if !bound {
		r.tracker.forget(u)
	} else if _, declared := v.Get(api.DependencyKind.Key(u.namespace, u.Name)); !declared {
		b.bindings = append(b.bindings, controller.DeleteOperation(binding))
	}
	return v.err
}

// planEdge adds the writes of an edge's Grant and of its Dependency's status.
func (r *reconciler) planEdge(v *view, e access.Edge, state variables, b *batch) error {
	b.wanted[e.Grant] = true
	op, g := api.Operation{Action: api.ActionCreate}, api.Grant{}
	live, exists := v.Get(api.GrantKind.Key("", e.Grant))
	if exists {
		was, err := api.Decode[api.Grant](live)
		if err != nil {
			return err
		}
		op, g = precondition(api.ActionUpdate, live), *was
	}
	if !exists || !equality.Semantic.DeepEqual(g.Spec, e.Spec) {
		g.Name, g.Spec, live = e.Grant, e.Spec, object.Object{}
		var err error
		if op.Object, err = api.Encode(api.GrantKind, &g); err != nil {
			return err
		}
		b.write = append(b.write, op)
	}
	if e.Dependency.IsZero() {
		return nil
	}
	status, err := r.planStatus(e, r.countNodes(v, e.Dependency, e.Spec.Nodes, live), state.describeRestart(e.Spec.Consumer))
	b.statuses = append(b.statuses, status...)
	return err
}
