// Package daemonset keeps one pod of each DaemonSet on every node that suits it.
//
// A node suits when it and the pod want each other, as cluster/affinity says; a
// pod is pinned to its node, and the scheduler binds it there when there is
// room. What to do is worked out by a pure function from the DaemonSet, its pods
// and the nodes.
//
// Invariant of a rolling update: no more than maxUnavailable nodes are without
// an available pod for the update's sake, or, with maxSurge, none: then a new
// pod is available beside the old one before that goes.
package daemonset

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/adoption"
	"github.com/writ-dev/writ/cluster/internal/revision"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	component = "daemonset-controller"
	// maxBatch bounds the pods created or deleted by one transaction.
	maxBatch = 250
)

type reconciler struct {
	controller.Env
	adopter adoption.Adopter
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{env, adoption.Adopter{Env: env, Component: component, Owner: api.DaemonSet, Child: api.Pod}}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.DaemonSet},
			r.adopter.Watch(),
			{Kind: api.Node, Map: r.all},
		},
		Reconciler: r,
		Workers:    4,
	})
}

// all names every DaemonSet, when a node comes or goes or changes what it wants.
func (r *reconciler) all(ctx context.Context, c controller.Change) []object.Key {
	if a, b, ok := controller.DecodeUpdate[corev1.Node](c); ok && maps.Equal(a.Labels, b.Labels) && equality.Semantic.DeepEqual(a.Spec.Taints, b.Spec.Taints) {
		return nil
	}
	list, err := r.Client.List(ctx, api.DaemonSet, api.ListOptions{})
	if err != nil {
		r.Logger.Warn("list daemon sets for a node", "error", err)
		return nil
	}
	keys := make([]object.Key, len(list.Items))
	for i, o := range list.Items {
		keys[i] = o.Key()
	}
	return keys
}

// pod is one pod of a DaemonSet.
type pod struct {
	object object.Object
	*corev1.Pod
}

// Reconcile takes the next step for a DaemonSet.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, d, err := controller.Live[appsv1.DaemonSet](ctx, r.Client, k)
	if err != nil {
		return controller.Result{}, err
	}
	if d == nil {
		return controller.Result{}, nil
	}
	if adopted, err := r.adopter.AdoptWithRevisions(ctx, o); adopted || err != nil {
		return controller.Result{}, err
	}
	history, err := revision.Read(ctx, r.Client, o)
	if err != nil {
		return controller.Result{}, err
	}
	present, ops, err := history.Present(api.DaemonSet, o, &d.Spec.Template)
	if err != nil {
		return controller.Result{}, err
	}
	in := input{set: d, hash: present.Hash(), now: r.Now()}
	if in.pods, in.nodes, err = r.world(ctx, o); err != nil {
		return controller.Result{}, err
	}
	p := plan(in)
	ops = append(ops, history.Forget(d.Spec.RevisionHistoryLimit, func(h revision.Revision) bool { return h.Name == present.Name || in.uses(h.Hash()) })...)
	err = r.Commit(ctx, component, o, min(len(p.create), maxBatch), func(n int) ([]api.Operation, error) {
		more, err := p.operations(o, in, n)
		return slices.Concat(ops, more), err
	})
	if err != nil {
		return controller.Result{}, fmt.Errorf("step %s: %w", k, err)
	}
	if len(p.create) > maxBatch || len(p.delete) > maxBatch {
		return controller.Result{RequeueAfter: time.Nanosecond}, nil
	}
	return controller.Result{RequeueAfter: p.again}, nil
}

// world returns the pods that o controls, and all nodes.
func (r *reconciler) world(ctx context.Context, o object.Object) ([]pod, []*corev1.Node, error) {
	controlled, err := controller.ListControlled(ctx, r.Client, api.Pod, o)
	if err != nil {
		return nil, nil, err
	}
	var pods []pod
	for _, item := range controlled {
		typed, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, nil, err
		}
		pods = append(pods, pod{item, typed})
	}
	list, err := r.Client.List(ctx, api.Node, api.ListOptions{})
	if err != nil {
		return nil, nil, err
	}
	var nodes []*corev1.Node
	for _, item := range list.Items {
		n, err := api.Decode[corev1.Node](item)
		if err != nil {
			return nil, nil, err
		}
		if n.DeletionTimestamp == nil {
			nodes = append(nodes, n)
		}
	}
	return pods, nodes, nil
}

// operations makes the decision's changes, at most a batch of each, and creates
// n pods.
func (p *decision) operations(o object.Object, in input, n int) ([]api.Operation, error) {
	var ops []api.Operation
	for _, v := range p.delete[:min(len(p.delete), maxBatch)] {
		ops = append(ops, controller.DeleteOperation(v.object))
	}
	for _, node := range p.create[:n] {
		op, err := controller.CreateOperation(api.Pod, newPod(o, in, node))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	op, changed, err := controller.StatusOperation(o, p.status)
	if err != nil {
		return nil, err
	}
	if changed {
		ops = append(ops, op)
	}
	return ops, nil
}

func newPod(o object.Object, in input, node string) *corev1.Pod {
	t := in.set.Spec.Template.DeepCopy()
	labels := maps.Clone(t.Labels)
	labels[appsv1.ControllerRevisionHashLabelKey] = in.hash
	t.Spec = *specFor(in.set)
	t.Spec.Affinity = affinity.Pin(t.Spec.Affinity, node)
	return &corev1.Pod{
		GenerateName: o.Name() + "-", Namespace: o.Namespace(), Labels: labels, Annotations: t.Annotations, Finalizers: t.Finalizers,
		OwnerReferences: []metav1.OwnerReference{controller.ControllerReference(api.DaemonSet, o)},
		Spec:            t.Spec,
	}
}

// specFor is what the pods of d are: a cordoned, not-ready or unreachable node is
// still one that they serve.
func specFor(d *appsv1.DaemonSet) *corev1.PodSpec {
	s := d.Spec.Template.Spec.DeepCopy()
	s.Tolerations = append(s.Tolerations, corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule})
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		s.Tolerations = append(s.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute})
	}
	return s
}
