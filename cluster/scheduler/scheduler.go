// Package scheduler decides which node runs each pod, and says why when none
// can.
//
// Place is pure: it takes a Snapshot of nodes and pods and returns Decisions.
// Pods are placed one after another, each seeing the room that those before
// have taken, so a node is never given more than it can hold. The controller
// around it runs a round for whatever has changed: all pods that are waiting
// are placed together and bound by one transaction. Changes during a round make
// the next one; nothing waits for a timer.
//
// The more important pods come first. For one that fits nowhere, pods of lower
// priority are deleted from one node, as few and as unimportant as do, and the room
// is kept for it: every round works out anew for whom, so nothing is promised to a
// pod that has gone.
//
// A binding depends on the pod being as it was seen. Between rounds nobody else
// binds, so the room seen is the room there is.
package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/binding"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	component = "scheduler"
	// maxBatch bounds the pods bound by one transaction.
	maxBatch = 250
)

// round is the one key of the queue: a round places everything that waits.
var round = object.Key{Kind: "Round", Name: "all"}

type reconciler struct {
	controller.Env
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.Pod, Map: podMatters},
			{Kind: api.Node, Map: nodeMatters},
			{Kind: api.Namespace, Map: startRound},
			{Kind: api.PersistentVolumeClaim, Map: startRound},
			{Kind: api.PersistentVolume, Map: startRound},
			{Kind: api.StorageClass, Map: startRound},
		},
		Reconciler: &reconciler{env},
	})
}

func startRound(context.Context, controller.Change) []object.Key { return []object.Key{round} }

// podMatters starts a round for every change of a pod that can make it or
// another pod schedulable.
func podMatters(_ context.Context, c controller.Change) []object.Key {
	if !c.Old.IsZero() && !c.New.IsZero() {
		a, errA := api.Decode[corev1.Pod](c.Old)
		b, errB := api.Decode[corev1.Pod](c.New)
		if errA == nil && errB == nil && a.UID == b.UID && a.Spec.NodeName == b.Spec.NodeName && ended(a) == ended(b) &&
			a.DeletionTimestamp.Equal(b.DeletionTimestamp) && maps.Equal(a.Labels, b.Labels) {
			return nil
		}
	}
	return []object.Key{round}
}

// nodeMatters starts a round when what a node offers has changed.
func nodeMatters(_ context.Context, c controller.Change) []object.Key {
	if !c.Old.IsZero() && !c.New.IsZero() {
		a, errA := api.Decode[corev1.Node](c.Old)
		b, errB := api.Decode[corev1.Node](c.New)
		if errA == nil && errB == nil && sameOffer(a, b) {
			return nil
		}
	}
	return []object.Key{round}
}

// waits reports whether a pod is to be placed.
func waits(p *corev1.Pod) bool {
	return p.Spec.NodeName == "" && p.DeletionTimestamp == nil && !ended(p)
}

func ended(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// Reconcile runs one round.
func (r *reconciler) Reconcile(ctx context.Context, _ object.Key) (controller.Result, error) {
	failed := map[object.Key]error{}
	for {
		s, waiting, err := r.snapshot(ctx)
		if err != nil {
			return controller.Result{}, err
		}
		waiting = slices.DeleteFunc(waiting, func(p Pod) bool { return failed[p.Object.Key()] != nil })
		if len(waiting) == 0 || r.commitAll(ctx, Place(s, waiting), failed) {
			return controller.Result{}, errors.Join(slices.Collect(maps.Values(failed))...)
		}
	}
}

// commitAll commits decisions in batches, and singly once a batch is rejected.
// It adds the rejected pods to failed. It stops and returns false at a decision
// that may rely on a rejected one: the rest must be placed again.
func (r *reconciler) commitAll(ctx context.Context, decisions []Decision, failed map[object.Key]error) bool {
	stale := false
	for batch := range slices.Chunk(decisions, maxBatch) {
		if !stale && len(batch) > 1 && r.commit(ctx, batch) == nil {
			continue
		}
		for _, d := range batch {
			if stale && dependsOnOtherPods(d.Pod.Pod) {
				return false
			}
			err := r.commit(ctx, []Decision{d})
			if err == nil {
				continue
			}
			stale, failed[d.Pod.Object.Key()] = true, err
			if !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) && !apierrors.IsAlreadyExists(err) {
				r.Record(ctx, component, d.Pod.Object, corev1.EventTypeWarning, "FailedScheduling", "Binding rejected: "+err.Error())
			}
		}
	}
	return true
}

// snapshot reads the nodes, what runs on them, and what waits, the most important
// and of those the oldest first.
func (r *reconciler) snapshot(ctx context.Context) (Snapshot, []Pod, error) {
	var s Snapshot
	pods, err := r.Client.List(ctx, api.Pod, api.ListOptions{})
	if err != nil {
		return s, nil, err
	}
	var waiting []Pod
	for _, o := range pods.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return s, nil, err
		}
		switch q := (Pod{Object: o, Pod: p}); {
		case p.Spec.NodeName != "":
			s.Bound = append(s.Bound, q)
		case waits(p):
			waiting = append(waiting, q)
		}
	}
	slices.SortStableFunc(waiting, func(a, b Pod) int {
		return cmp.Or(cmp.Compare(priority(b.Pod), priority(a.Pod)), a.CreationTimestamp.Compare(b.CreationTimestamp.Time))
	})
	if len(waiting) == 0 {
		return s, nil, nil
	}
	// These are read after the pods, so what was applied with a pod is present.
	var errs [4]error
	s.Nodes, errs[0] = controller.List[corev1.Node](ctx, r.Client, api.Node, "")
	s.Budgets, errs[1] = controller.List[policyv1.PodDisruptionBudget](ctx, r.Client, api.DisruptionBudget, "")
	s.Namespaces, errs[2] = controller.List[corev1.Namespace](ctx, r.Client, api.Namespace, "")
	s.Storage, errs[3] = binding.Load(ctx, r.Client)
	return s, waiting, errors.Join(errs[:]...)
}

// commit binds the placed pods of a batch and tells why the others wait.
func (r *reconciler) commit(ctx context.Context, batch []Decision) error {
	var ops []api.Operation
	var refused []Decision
	for _, d := range batch {
		list, err := r.operations(d)
		if err != nil {
			return err
		}
		if ops = append(ops, list...); len(list) > 0 && d.Node == "" {
			refused = append(refused, d)
		}
	}
	if len(ops) == 0 {
		return nil
	}
	if _, err := r.Client.Transact(ctx, api.Transaction{Operations: ops}); err != nil {
		return err
	}
	for _, d := range refused {
		r.Record(ctx, component, d.Pod.Object, corev1.EventTypeWarning, "FailedScheduling", d.Message)
		for _, v := range d.Victims {
			r.Record(ctx, component, v.Object, corev1.EventTypeNormal, "Preempted", fmt.Sprintf("Preempted by pod %s/%s on node %s", d.Pod.Namespace, d.Pod.Name, d.Nominated))
		}
	}
	return nil
}

// operations returns what a decision changes: the pod, and what makes room for it.
func (r *reconciler) operations(d Decision) ([]api.Operation, error) {
	if d.Node != "" {
		return r.bind(d)
	}
	var ops []api.Operation
	for _, v := range d.Victims {
		s := v.Status.DeepCopy()
		setCondition(s, r.condition(corev1.DisruptionTarget, corev1.ConditionTrue, corev1.PodReasonPreemptionByScheduler, "preempting to accommodate a higher priority pod"))
		op, changed, err := controller.StatusOperation(v.Object, s)
		if err != nil {
			return nil, err
		}
		if changed {
			ops = append(ops, op)
		}
		ops = append(ops, controller.DeleteOperation(v.Object))
	}
	s := d.Pod.Status.DeepCopy()
	s.NominatedNodeName = d.Nominated
	setCondition(s, r.condition(corev1.PodScheduled, corev1.ConditionFalse, corev1.PodReasonUnschedulable, d.Message))
	op, changed, err := controller.StatusOperation(d.Pod.Object, s)
	if op.ResourceVersion = d.Pod.Object.Meta().ResourceVersion; changed {
		ops = append(ops, op)
	}
	return ops, err
}

// bind gives the pod its node; one that was promised is no longer.
func (r *reconciler) bind(d Decision) ([]api.Operation, error) {
	tree := d.Pod.Object.Tree()
	spec, ok := tree["spec"].(map[string]any)
	if !ok {
		return nil, nil
	}
	spec["nodeName"] = d.Node
	next, err := object.FromTree(tree)
	if err != nil {
		return nil, err
	}
	m := next.Meta()
	ops := []api.Operation{{Action: api.ActionUpdate, Object: next, UID: m.UID, ResourceVersion: m.ResourceVersion}}
	for _, b := range d.bindings {
		more, err := b.Operations()
		if err != nil {
			return nil, err
		}
		ops = append(ops, more...)
	}
	if d.Pod.Status.NominatedNodeName != "" {
		s := d.Pod.Status.DeepCopy()
		s.NominatedNodeName = ""
		op, _, err := controller.StatusOperation(d.Pod.Object, s)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

func (r *reconciler) condition(kind corev1.PodConditionType, status corev1.ConditionStatus, reason, message string) corev1.PodCondition {
	return corev1.PodCondition{Type: kind, Status: status, Reason: reason, Message: message, LastTransitionTime: metav1.NewTime(r.Now().UTC().Truncate(time.Second))}
}

// setCondition replaces the condition of c's type.
func setCondition(s *corev1.PodStatus, c corev1.PodCondition) {
	i := slices.IndexFunc(s.Conditions, func(was corev1.PodCondition) bool { return was.Type == c.Type })
	if i < 0 {
		s.Conditions = append(s.Conditions, c)
		return
	}
	if s.Conditions[i].Status == c.Status {
		c.LastTransitionTime = s.Conditions[i].LastTransitionTime
	}
	s.Conditions[i] = c
}
