// Package job runs the pods of each Job until enough have succeeded or too
// many have failed.
//
// Every pod carries the finalizer batch.kubernetes.io/job-tracking. When it
// has ended, one transaction adds it to the counts in the Job's status and
// takes the finalizer off: so each pod is counted exactly once, whatever
// deletes it or restarts meanwhile, and the limits hold by counting pods, not
// attempts of this controller. A pod that this controller itself deletes loses
// the finalizer in the same transaction, and counts only if the Job is failing.
// The failures of an index are annotations of its pods, so its last failed pod
// keeps the finalizer until it has a replacement.
//
// A Job fails when more than backoffLimit attempts have failed: failed pods
// and restarts of containers alike, so that Never and OnFailure agree. The
// delay before a failed pod is replaced follows from the pods' own times.
package job

import (
	"context"
	"fmt"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/adoption"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	component = "job-controller"
	// finalizer marks pods that are not counted yet.
	finalizer = batchv1.JobTrackingFinalizer
	// maxBatch bounds the pods created, counted or deleted by one transaction.
	maxBatch = 250
)

type reconciler struct {
	controller.Env
	adopter adoption.Adopter
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{env, adoption.Adopter{Env: env, Component: component, Owner: api.Job, Child: api.Pod, Prepare: trackOrphan}}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.Job},
			{Kind: api.Pod, Map: r.mapPod},
		},
		Reconciler: r,
		Workers:    4,
	})
}

// pod is one pod of a Job.
type pod struct {
	object object.Object
	*corev1.Pod
	// isPrerequisite is set if the Job is a workflow step or a hook.
	isPrerequisite bool
}

func (p pod) tracked() bool { return slices.Contains(p.Finalizers, finalizer) }

// trackOrphan restores the finalizer of a pod that has not ended. One that has may be counted already.
func trackOrphan(_ object.Object, orphan *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(orphan.Object, "status", "phase")
	if phase != string(corev1.PodSucceeded) && phase != string(corev1.PodFailed) && !slices.Contains(orphan.GetFinalizers(), finalizer) {
		orphan.SetFinalizers(append(orphan.GetFinalizers(), finalizer))
	}
	return true
}

// mapPod names the Job that controls or may adopt a pod, and the pod itself if it is an orphan.
func (r *reconciler) mapPod(ctx context.Context, c controller.Change) []object.Key {
	keys := r.adopter.Watch().Map(ctx, c)
	if !c.New.IsZero() && isOrphan(c.New) {
		keys = append(keys, c.New.Key())
	}
	return keys
}

// isOrphan reports whether a pod has the finalizer but no Job to remove it.
func isOrphan(o object.Object) bool {
	ref := o.Controller()
	return (ref == nil || ref.Kind != api.Job.Kind || ref.APIVersion != api.Job.APIVersion()) && slices.Contains(o.Meta().Finalizers, finalizer)
}

// Reconcile takes the next step of a Job, or releases an orphaned pod.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if err != nil && !apierrors.IsNotFound(err) {
		return controller.Result{}, err
	}
	gone := err != nil
	if k.Kind == api.Pod.Kind {
		if gone || !isOrphan(o) {
			return controller.Result{}, nil
		}
		typed, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return controller.Result{}, err
		}
		return controller.Result{}, r.forget(ctx, []pod{{object: o, Pod: typed}})
	}
	var job *batchv1.Job
	uid := ""
	if !gone {
		uid = o.Meta().UID
		if job, err = api.Decode[batchv1.Job](o); err != nil {
			return controller.Result{}, err
		}
	}
	mine, others, err := r.pods(ctx, k, uid)
	if err != nil {
		return controller.Result{}, err
	}
	if err := r.forget(ctx, others); err != nil {
		return controller.Result{}, err
	}
	if gone || job.DeletionTimestamp != nil {
		return controller.Result{}, r.forget(ctx, mine)
	}
	if adopted, err := r.adopter.Adopt(ctx, o); adopted || err != nil {
		return controller.Result{}, err
	}
	if changed, err := r.releasePods(ctx, job, mine); changed || err != nil {
		return controller.Result{}, err
	}

	for i := range mine {
		mine[i].isPrerequisite = isPrerequisite(job)
	}
	in := input{job: job, pods: mine, now: r.Now()}
	p := plan(in)
	changed := false
	err = r.Commit(ctx, component, o, len(p.create), func(n int) ([]api.Operation, error) {
		p.status.Active -= int32(len(p.create) - n)
		p.create = p.create[:n]
		ops, err := p.operations(o, in)
		changed = len(ops) > 0
		return ops, err
	})
	if err != nil {
		return controller.Result{}, fmt.Errorf("step %s: %w", k, err)
	}
	if changed && p.event != "" {
		r.Record(ctx, component, o, p.eventType, p.event, p.message)
	}
	return controller.Result{RequeueAfter: p.again}, nil
}

// pods returns the pods that the Job with that UID controls, and tracked pods
// of earlier Jobs of the name.
func (r *reconciler) pods(ctx context.Context, k object.Key, uid string) (mine, others []pod, err error) {
	list, err := controller.Find(ctx, r.Client, api.Pod, k.Namespace, index.ByControllerName(k.Namespace, k.Name))
	if err != nil {
		return nil, nil, err
	}
	for _, item := range list {
		ref := item.Controller()
		if ref == nil || ref.Kind != k.Kind || ref.Name != k.Name || controller.GroupOf(ref.APIVersion) != k.Group {
			continue
		}
		typed, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, nil, err
		}
		p := pod{object: item, Pod: typed}
		switch {
		case ref.UID == uid:
			mine = append(mine, p)
		case p.tracked():
			others = append(others, p)
		}
	}
	return mine, others, nil
}

// forget takes the finalizer off pods whose Job is gone or going.
func (r *reconciler) forget(ctx context.Context, pods []pod) error {
	var ops []api.Operation
	for _, p := range pods {
		if !p.tracked() {
			continue
		}
		op, err := untrack(p)
		if err != nil {
			return err
		}
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return nil
	}
	_, err := r.Client.Transact(ctx, api.Transaction{Operations: ops})
	return err
}

// untrack returns the operation that takes the finalizer off.
func untrack(p pod) (api.Operation, error) {
	next := p.DeepCopy()
	next.Finalizers = slices.DeleteFunc(next.Finalizers, func(f string) bool { return f == finalizer })
	return controller.UpdateOperation(api.Pod, next)
}

// operations puts the decision into one transaction. Counting depends on the
// Job being as it was read, else a pod could be counted in a status that is
// then lost.
func (p *decision) operations(o object.Object, in input) ([]api.Operation, error) {
	var ops []api.Operation
	for _, c := range p.counted {
		op, err := untrack(c)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	for _, v := range p.delete {
		if v.tracked() {
			op, err := untrack(v)
			if err != nil {
				return nil, err
			}
			ops = append(ops, op)
		}
		ops = append(ops, controller.DeleteOperation(v.object))
	}
	for _, a := range p.create {
		op, err := controller.CreateOperation(api.Pod, newPod(o, in.job, a))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	if p.remove {
		return append(ops, controller.DeleteOperation(o)), nil
	}
	op, changed, err := controller.StatusOperation(o, p.status)
	if err != nil {
		return nil, err
	}
	if changed {
		op.ResourceVersion = o.Meta().ResourceVersion
		ops = append(ops, op)
	}
	return ops, nil
}
