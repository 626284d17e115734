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
// The controller keeps its state between rounds and reads only the pods that have
// changed. A pod that fits nowhere is tried again after a change that may help it.
//
// A binding depends on the pod being as it was seen. Pods with another
// spec.schedulerName are left to that scheduler, and count once they are bound.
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
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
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
	cache *cache
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{env, newCache()}
	retry := func(context.Context, controller.Change) []object.Key {
		r.cache.retryAll.Store(true)
		return []object.Key{round}
	}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.Pod, Map: func(_ context.Context, c controller.Change) []object.Key {
				r.cache.markStale(c.Object().Key())
				if old, now, ok := controller.DecodeUpdate[corev1.Pod](c); ok && isSamePod(old, now) {
					return nil
				}
				return []object.Key{round}
			}, Listed: func() []object.Key {
				r.cache.loaded.Store(false)
				return []object.Key{round}
			}},
			{Kind: api.Node, Map: func(ctx context.Context, c controller.Change) []object.Key {
				if old, now, ok := controller.DecodeUpdate[corev1.Node](c); ok && sameOffer(old, now) {
					return nil
				}
				return retry(ctx, c)
			}},
			// A namespace matters only through the labels by which its pods are selected.
			{Kind: api.Namespace, Map: func(ctx context.Context, c controller.Change) []object.Key {
				if c.Old.IsZero() || c.New.IsZero() || maps.Equal(c.Old.Meta().Labels, c.New.Meta().Labels) {
					return nil
				}
				return retry(ctx, c)
			}, Listed: func() []object.Key {
				r.cache.retryAll.Store(true) // a list may hide a change of labels
				return []object.Key{round}
			}},
			{Kind: api.PersistentVolumeClaim, Map: retry},
			{Kind: api.PersistentVolume, Map: retry},
			{Kind: api.StorageClass, Map: retry},
		},
		Reconciler: r,
	})
}

// isSamePod is false for every change of a pod that can make it or another pod
// schedulable.
func isSamePod(a, b *corev1.Pod) bool {
	hasSameSpec := a.UID == b.UID && a.Generation == b.Generation && a.Spec.NodeName == b.Spec.NodeName
	hasSameState := podstate.Ended(a) == podstate.Ended(b) && a.DeletionTimestamp.Equal(b.DeletionTimestamp)
	return hasSameSpec && hasSameState && maps.Equal(a.Labels, b.Labels)
}

// waits reports whether a pod is to be placed.
func waits(p *corev1.Pod) bool {
	return p.Spec.NodeName == "" && p.DeletionTimestamp == nil && !podstate.Ended(p) &&
		cmp.Or(p.Spec.SchedulerName, corev1.DefaultSchedulerName) == corev1.DefaultSchedulerName
}

// Reconcile runs one round.
func (r *reconciler) Reconcile(ctx context.Context, _ object.Key) (controller.Result, error) {
	failed := map[object.Key]error{}
	for {
		waiting, err := r.cache.refreshPods(ctx, r.Client)
		if err != nil {
			return controller.Result{}, err
		}
		decisions, err := r.decide(ctx, slices.DeleteFunc(waiting, func(p Pod) bool { return failed[p.Object.Key()] != nil }))
		if err != nil {
			return controller.Result{}, err
		}
		done := r.commitAll(ctx, decisions, failed)
		if r.cache.finishRound(decisions, len(failed) == 0); done {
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

// decide places the waiting pods. It reads the other objects after the pods, so what
// was applied with a pod is present.
func (r *reconciler) decide(ctx context.Context, waiting []Pod) ([]Decision, error) {
	if len(waiting) == 0 {
		return nil, nil
	}
	var s Snapshot
	var errs [4]error
	s.Nodes, errs[0] = controller.List[corev1.Node](ctx, r.Client, api.Node, "")
	s.Budgets, errs[1] = controller.List[policyv1.PodDisruptionBudget](ctx, r.Client, api.DisruptionBudget, "")
	s.Namespaces, errs[2] = controller.List[corev1.Namespace](ctx, r.Client, api.Namespace, "")
	if slices.ContainsFunc(waiting, func(p Pod) bool { return len(volume.ClaimNames(&p.Spec)) > 0 }) {
		s.Storage, errs[3] = binding.Load(ctx, r.Client)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	return placeAll(r.cache.refreshRooms(s), s, waiting), nil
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
		podstate.MarkDisrupted(s, corev1.PodReasonPreemptionByScheduler, "preempting to accommodate a higher priority pod", r.Now())
		op, changed, err := controller.StatusOperation(v.Object, s)
		if err != nil {
			return nil, err
		}
		if op.ResourceVersion = v.Object.Meta().ResourceVersion; changed {
			ops = append(ops, op)
		}
		ops = append(ops, controller.DeleteOperation(v.Object))
	}
	s := d.Pod.Status.DeepCopy()
	s.NominatedNodeName = d.Nominated
	refused := r.condition(corev1.PodScheduled, corev1.ConditionFalse, corev1.PodReasonUnschedulable, d.Message)
	refused.ObservedGeneration, s.ObservedGeneration = d.Pod.Generation, d.Pod.Generation
	setCondition(s, refused)
	op, changed, err := controller.StatusOperation(d.Pod.Object, s)
	if op.ResourceVersion = d.Pod.Object.Meta().ResourceVersion; changed {
		ops = append(ops, op)
	}
	return ops, err
}

// bind gives the pod its node, and its claims their volumes.
func (r *reconciler) bind(d Decision) ([]api.Operation, error) {
	target, err := api.Encode(api.Pod, &corev1.Pod{Namespace: d.Pod.Namespace, Name: d.Pod.Name, Spec: corev1.PodSpec{NodeName: d.Node}})
	if err != nil {
		return nil, err
	}
	ops := []api.Operation{{Action: api.ActionBind, Object: target, UID: string(d.Pod.UID), ResourceVersion: d.Pod.ResourceVersion}}
	for _, b := range d.bindings {
		more, err := b.Operations()
		if err != nil {
			return nil, err
		}
		ops = append(ops, more...)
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
