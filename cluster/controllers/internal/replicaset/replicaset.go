// Package replicaset keeps as many pods as each ReplicaSet asks for, and each
// ReplicationController, which is its ancestor and worked on as one.
//
// A ReplicaSet's pods are those that name it as controller by UID. The registry
// releases a relabelled pod, and the ReplicaSet adopts the orphans that it selects.
//
// All pods missing are created in one
// transaction together with the status that counts them, and likewise deleted.
// Pods that failed stay a while as evidence, and slow down their replacement:
// the delay is worked out from them, so a restart of the server changes nothing.
package replicaset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/adoption"
	"github.com/writ-dev/writ/cluster/object"
)

// maxBatch bounds the pods created or deleted by one transaction.
const maxBatch = 250

type reconciler struct {
	controller.Env
	name    string
	kind    api.Kind
	adopter adoption.Adopter
}

// New makes the controller of ReplicaSets.
func New(env controller.Env) (*controller.Controller, error) {
	return start(env, "replicaset-controller", api.ReplicaSet)
}

// NewReplicationController makes the controller of ReplicationControllers.
func NewReplicationController(env controller.Env) (*controller.Controller, error) {
	return start(env, "replication-controller", api.ReplicationController)
}

func start(env controller.Env, name string, k api.Kind) (*controller.Controller, error) {
	env = env.WithDefaults()
	adopter := adoption.Adopter{Env: env, Component: name, Owner: k, Child: api.Pod}
	return controller.New(controller.Options{
		Name: name,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: k},
			adopter.Watch(),
		},
		Reconciler: &reconciler{env, name, k, adopter},
		Workers:    4,
	})
}

// decode returns o as a ReplicaSet.
func decode(o object.Object) (*appsv1.ReplicaSet, error) {
	if o.Kind() == api.ReplicaSet.Kind {
		return api.Decode[appsv1.ReplicaSet](o)
	}
	c, err := api.Decode[corev1.ReplicationController](o)
	if err != nil {
		return nil, err
	}
	rs := &appsv1.ReplicaSet{ObjectMeta: c.ObjectMeta, Spec: appsv1.ReplicaSetSpec{Replicas: c.Spec.Replicas, MinReadySeconds: c.Spec.MinReadySeconds}}
	rs.Spec.Selector = &metav1.LabelSelector{MatchLabels: c.Spec.Selector}
	if c.Spec.Template != nil {
		rs.Spec.Template = *c.Spec.Template
	}
	for _, f := range c.Status.Conditions {
		rs.Status.Conditions = append(rs.Status.Conditions, appsv1.ReplicaSetCondition{
			Type: appsv1.ReplicaSetConditionType(f.Type), Status: f.Status, LastTransitionTime: f.LastTransitionTime, Reason: f.Reason, Message: f.Message,
		})
	}
	return rs, nil
}

// Reconcile creates or deletes pods of the ReplicaSet and writes its status.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) || err == nil && o.Meta().DeletionTimestamp != "" {
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	rs, err := decode(o)
	if err != nil {
		return controller.Result{}, err
	}
	if adopted, err := r.adopter.Adopt(ctx, o); adopted || err != nil {
		return controller.Result{}, err
	}
	pods, err := r.pods(ctx, o)
	if err != nil {
		return controller.Result{}, err
	}
	if released, err := r.releaseUnselected(ctx, rs, pods); err != nil || released {
		return controller.Result{}, err // the pod changes trigger the next pass
	}
	now := r.Now()
	p := plan(rs, pods, now)
	ops, err := r.operations(o, rs, p)
	if err != nil {
		return controller.Result{}, err
	}
	status := p.status(rs, now, nil)
	more := p.create > maxBatch || len(p.delete) > maxBatch
	if err := r.commit(ctx, o, ops, status); err != nil {
		if p.create == 0 || apierrors.IsConflict(err) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return controller.Result{}, err
		}
		return controller.Result{}, r.fewer(ctx, o, rs, p, err)
	}
	if more {
		return controller.Result{RequeueAfter: time.Nanosecond}, nil
	}
	return controller.Result{RequeueAfter: p.again}, nil
}

// releaseUnselected orphans the pods that the selector no longer matches, as
// after a change to a ReplicationController's selector.
func (r *reconciler) releaseUnselected(ctx context.Context, rs *appsv1.ReplicaSet, pods []pod) (bool, error) {
	selector, err := metav1.LabelSelectorAsSelector(rs.Spec.Selector)
	if err != nil || !selector.Matches(labels.Set(rs.Spec.Template.Labels)) {
		return false, err // replacements would not match either
	}
	var ops []api.Operation
	for _, p := range pods {
		if len(ops) == maxBatch || selector.Matches(labels.Set(p.Labels)) {
			continue
		}
		next := p.DeepCopy()
		next.OwnerReferences = slices.DeleteFunc(next.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.UID == rs.UID })
		op, err := controller.UpdateOperation(api.Pod, next)
		if err != nil {
			return false, err
		}
		ops = append(ops, op)
	}
	if len(ops) > 0 {
		_, err = r.Client.Transact(ctx, api.Transaction{Operations: ops})
	}
	return len(ops) > 0, err
}

// fewer creates the pods that nothing was wrong with, such as those that a quota
// had room for, and says in the status why the others are missing.
func (r *reconciler) fewer(ctx context.Context, o object.Object, rs *appsv1.ReplicaSet, p *decision, failure error) error {
	refused, reason := controller.Refused(failure, o.Name())
	r.Record(ctx, r.name, o, corev1.EventTypeWarning, "FailedCreate", "Error creating: "+reason)
	if p.create = min(p.create, maxBatch) - refused; refused == 0 || p.create < 0 {
		p.create = 0
	}
	ops, err := r.operations(o, rs, p)
	if err != nil {
		return err
	}
	if err := r.commit(ctx, o, ops, p.status(rs, r.Now(), errors.New(reason))); err != nil {
		return err
	}
	return fmt.Errorf("create pods of %s: %w", o.Key(), failure)
}

// commit writes ops and the status in one transaction.
func (r *reconciler) commit(ctx context.Context, o object.Object, ops []api.Operation, status appsv1.ReplicaSetStatus) error {
	op, changed, err := controller.StatusOperation(o, status)
	if err != nil {
		return err
	}
	if changed {
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return nil
	}
	_, err = r.Client.Transact(ctx, api.Transaction{Operations: ops})
	return err
}

// pods returns the pods that o controls.
func (r *reconciler) pods(ctx context.Context, o object.Object) ([]pod, error) {
	controlled, err := controller.ListControlled(ctx, r.Client, api.Pod, o)
	if err != nil {
		return nil, err
	}
	var pods []pod
	for _, item := range controlled {
		typed, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, err
		}
		pods = append(pods, pod{object: item, Pod: typed})
	}
	return pods, nil
}

// operations makes p's creations and deletions, at most a batch of each.
func (r *reconciler) operations(o object.Object, rs *appsv1.ReplicaSet, p *decision) ([]api.Operation, error) {
	var ops []api.Operation
	for i := range min(len(p.delete), maxBatch) {
		ops = append(ops, controller.DeleteOperation(p.delete[i].object))
	}
	for range min(p.create, maxBatch) {
		op, err := controller.CreateOperation(api.Pod, newPod(r.kind, o, rs))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

func newPod(k api.Kind, o object.Object, rs *appsv1.ReplicaSet) *corev1.Pod {
	t := rs.Spec.Template.DeepCopy()
	return &corev1.Pod{
		GenerateName: rs.Name + "-", Namespace: rs.Namespace,
		Labels: t.Labels, Annotations: t.Annotations, Finalizers: t.Finalizers,
		OwnerReferences: []metav1.OwnerReference{controller.ControllerReference(k, o)},
		Spec:            t.Spec,
	}
}
