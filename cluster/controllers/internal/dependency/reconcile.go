package dependency

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// maxOperations bounds one transaction. A batch that needs more gets
// several, in the order in which each is safe without the next.
const maxOperations = 500

// batchSize bounds the units that are written together, and so the work that one
// write conflict wastes.
const batchSize = 32

// attempts is how often a batch that lost a race against another writer,
// usually a node agent reporting a pod's status, starts over at once.
const attempts = 5

type reconciler struct {
	client  api.Client
	now     func() time.Time
	options access.Options
	tracker *tracker
	drains  drains
}

// Reconcile resolves the units of the namespace k names that are stale when it starts.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	due, _ := r.tracker.readTimers(k.Name, r.now())
	r.tracker.enqueue(due...)
	var errs []error
	var failed []unit
	for left := r.tracker.countQueued(k.Name); left > 0 && ctx.Err() == nil; {
		units := r.takeBatch(ctx, k)
		left -= len(units)
		var err error
		for range attempts {
			if err = r.reconcileBatch(ctx, units); !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) && !apierrors.IsAlreadyExists(err) {
				break
			}
		}
		if err != nil {
			errs, failed = append(errs, err), append(failed, units...)
		}
	}
	if r.tracker.enqueue(failed...); len(errs) > 0 {
		return controller.Result{}, fmt.Errorf("grant in namespace %s: %w", k.Name, errors.Join(errs...))
	}
	_, next := r.tracker.readTimers(k.Name, r.now())
	return controller.Result{RequeueAfter: next}, nil
}

// takeBatch dequeues the next units of a namespace. In observe mode each pod is in the
// namespace's own Grants, so those are resolved with every batch, after its pods.
func (r *reconciler) takeBatch(ctx context.Context, namespace object.Key) []unit {
	if o, err := r.client.Get(ctx, namespace); err != nil || !r.options.Observes(o) {
		return r.tracker.dequeue(namespace.Name, batchSize)
	}
	observed := unit{namespace: namespace.Name}
	units := r.tracker.dequeue(namespace.Name, math.MaxInt)
	return append(slices.DeleteFunc(units, func(u unit) bool { return u == observed }), observed)
}

func (r *reconciler) reconcileBatch(ctx context.Context, units []unit) error {
	b := &batch{wanted: map[string]bool{}}
	var others, counts []unit
	for _, u := range units {
		if u.Kind == api.DependencyKind.Kind {
			counts = append(counts, u)
		} else {
			others = append(others, u)
		}
	}
	// Counts come last, so that they can skip the statuses that a consumer writes.
	for _, u := range append(others, counts...) {
		if err := r.planUnit(ctx, u, b); err != nil {
			return err
		}
	}
	remove := b.listRemovals()
	err := r.commit(ctx, slices.Concat(b.write, b.bindings, b.pods, remove, b.statuses))
	if err == nil || !refused(err) {
		return err
	}
	// One object that admission refuses must not hold up the rest, least of all
	// a revocation.
	if err := r.commit(ctx, slices.Concat(b.write, remove)); err != nil {
		return err
	}
	var errs []error
	for _, op := range slices.Concat(b.bindings, b.pods, b.statuses) {
		errs = append(errs, r.commit(ctx, []api.Operation{op}))
	}
	return errors.Join(errs...)
}

// commit does the operations in order, in as few transactions as may be.
func (r *reconciler) commit(ctx context.Context, ops []api.Operation) error {
	for part := range slices.Chunk(ops, maxOperations) {
		if _, err := r.client.Transact(ctx, api.Transaction{Operations: part}); err != nil {
			return err
		}
	}
	return nil
}

// refused reports whether trying again cannot help.
func refused(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) || apierrors.IsRequestEntityTooLargeError(err)
}

// precondition makes an operation that fails when the object has changed.
func precondition(a api.Action, o object.Object) api.Operation {
	return api.Operation{Action: a, UID: o.Meta().UID, ResourceVersion: o.Meta().ResourceVersion}
}

// planPods says of every live pod whether it may start. Once it may, that stays.
// digest stands for the variables that it then gets.
func (r *reconciler) planPods(p access.Policy, pods []object.Object, digest string) ([]api.Operation, error) {
	waiting := map[string]access.Edge{}
	for _, e := range p.Edges {
		if !e.Unbound && (e.Start != "ready" || e.Phase == access.Ready) {
			continue
		}
		for _, f := range e.Spec.From {
			if _, ok := waiting[f.PodUID]; !ok {
				waiting[f.PodUID] = e
			}
		}
	}
	var ops []api.Operation
	for _, o := range pods {
		pod, err := api.Decode[corev1.Pod](o)
		if err != nil || !access.Live(pod) || granted(pod) {
			continue
		}
		c := corev1.PodCondition{Type: api.ConditionGranted, Status: corev1.ConditionTrue, Reason: "Committed", Message: digest}
		if e, ok := waiting[o.Meta().UID]; ok {
			c.Status, c.Reason = corev1.ConditionFalse, "WaitingForDependency"
			c.Message = fmt.Sprintf("start=ready on %s: %s", cmp.Or(e.Spec.Denied, e.Spec.ServiceNamespace+"/"+e.Spec.ServiceName), e.Message)
			if e.Unbound {
				c.Message = "Dependency " + e.Spec.Dependency + " is not bound: " + e.Message
			}
		}
		next, changed := r.condition(pod, c)
		if !changed {
			continue
		}
		op := precondition(api.ActionUpdateStatus, o)
		// The registry reads only the status, and encoding the rest is costly.
		status := &corev1.Pod{Namespace: pod.Namespace, Name: pod.Name, Status: next.Status}
		if op.Object, err = api.Encode(api.Pod, status); err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// condition returns a copy of pod with c, and whether that changes anything.
func (r *reconciler) condition(pod *corev1.Pod, c corev1.PodCondition) (*corev1.Pod, bool) {
	next := pod.DeepCopy()
	c.LastTransitionTime.Time = r.now().UTC().Truncate(time.Second)
	for i, old := range next.Status.Conditions {
		if old.Type != c.Type {
			continue
		}
		if old.Status == c.Status && old.Reason == c.Reason && old.Message == c.Message {
			return nil, false
		}
		if old.Status == c.Status {
			c.LastTransitionTime = old.LastTransitionTime
		}
		next.Status.Conditions[i] = c
		return next, true
	}
	next.Status.Conditions = append(next.Status.Conditions, c)
	return next, true
}
