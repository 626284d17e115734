// Package node notices nodes that fell silent, and frees what ran on them.
//
// An agent renews the Lease named like its node in kube-node-lease. The
// controller measures silence by its own clock, from the moment it saw the
// last renewal, so a node's clock cannot make it look dead or alive. After the
// lease's duration the node's Ready condition becomes Unknown and its pods are
// no longer ready.
//
// NoExecute taints evict the pods that do not tolerate them. A not-ready or
// unreachable node gets the taint of that name, which pods tolerate for
// Options.EvictAfter unless they set tolerationSeconds. While most nodes are
// unreachable, that taint evicts nothing.
//
// An unreachable node may still run its pods, so an evicted pod keeps its name
// and address until its agent confirms, the Node is deleted, or the Node is
// tainted out-of-service. Time alone never removes it.
package node

import (
	"cmp"
	"context"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	component = "node-controller"
	// LeaseNamespace holds the nodes' leases.
	leaseNamespace = corev1.NamespaceNodeLease
	// defaultSilence is how long a lease lasts that does not say so itself.
	defaultSilence = 40 * time.Second
	// maxBatch bounds the pods removed by one transaction.
	maxBatch = 250
)

// Options configure the controller.
type Options struct {
	controller.Env
	// GracePeriod is how long a node may miss heartbeats before it is
	// unreachable; 0 means the duration of its Lease.
	GracePeriod time.Duration
	// EvictAfter is how long a pod tolerates a not-ready or unreachable node by
	// default; 0 means one minute.
	EvictAfter time.Duration
}

type reconciler struct {
	Options
	mu    sync.Mutex // guards heard and addressed
	heard map[string]heartbeat
	// addressed holds the nodes that have no pod waiting for an address.
	addressed map[string]bool
	// exposed holds, by node, when each exposure was first seen. Only the one
	// worker uses it.
	exposed map[string]map[exposure]time.Time
	// paused holds the nodes whose evictions an outage has stopped. Only the worker uses it.
	paused map[string]bool
}

// heartbeat is the last renewal seen of a node's lease.
type heartbeat struct {
	uid, renewal string
	at           time.Time
	// grace is how long the renewal lasts.
	grace time.Duration
}

// New makes the controller.
func New(o Options) (*controller.Controller, error) {
	o.Env = o.WithDefaults()
	if o.EvictAfter <= 0 {
		o.EvictAfter = time.Minute
	}
	r := &reconciler{Options: o, heard: map[string]heartbeat{}, addressed: map[string]bool{}, paused: map[string]bool{}, exposed: map[string]map[exposure]time.Time{}}
	return controller.New(controller.Options{
		Name: component,
		Env:  o.Env,
		Watches: []controller.Watch{
			{Kind: api.Node},
			{Kind: api.Lease, Namespace: leaseNamespace, Map: leaseToNode},
			{Kind: api.Pod, Map: r.podToNode},
		},
		Reconciler: r,
	})
}

func leaseToNode(_ context.Context, c controller.Change) []object.Key {
	return []object.Key{api.Node.Key("", c.Object().Name())}
}

// podToNode names the node of a pod that has just been bound, deleted or given
// other tolerations: the node may be gone, tainted or unreachable.
func (r *reconciler) podToNode(_ context.Context, c controller.Change) []object.Key {
	if c.New.IsZero() {
		return nil
	}
	p, err := api.Decode[corev1.Pod](c.New)
	if err != nil || p.Spec.NodeName == "" {
		return nil
	}
	if awaitsAddress(p) {
		r.setAddressed(p.Spec.NodeName, false)
	} else if !c.Old.IsZero() {
		if was, err := api.Decode[corev1.Pod](c.Old); err == nil && was.Status.PodIP == p.Status.PodIP && was.Generation == p.Generation && was.DeletionTimestamp.Equal(p.DeletionTimestamp) {
			return nil
		}
	}
	return []object.Key{api.Node.Key("", p.Spec.NodeName)}
}

// Reconcile judges one node.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		r.forget(k.Name)
		if err := r.Client.Delete(ctx, api.Lease.Key(leaseNamespace, k.Name), ""); err != nil && !apierrors.IsNotFound(err) {
			return controller.Result{}, err
		}
		return controller.Result{}, r.evict(ctx, k.Name, "its node no longer exists", func(o object.Object) bool {
			p, err := api.Decode[corev1.Pod](o)
			return err == nil && awaitsAddress(p)
		})
	}
	if err != nil {
		return controller.Result{}, err
	}
	n, err := api.Decode[corev1.Node](o)
	if err != nil {
		return controller.Result{}, err
	}
	last, duration, err := r.listen(ctx, n)
	if err != nil {
		return controller.Result{}, err
	}
	left := duration - r.Now().Sub(last)
	unreachable := left <= 0
	if unreachable {
		if err := r.silence(ctx, o, n); err != nil {
			return controller.Result{}, err
		}
	}
	if err := r.syncHealthTaint(ctx, k); err != nil {
		return controller.Result{}, err
	}
	next, err := r.evictUnlessOutage(ctx, o, n, unreachable)
	if err == nil && isOutOfService(n) {
		err = r.evict(ctx, n.Name, "its node is out of service", func(p object.Object) bool { return p.Meta().DeletionTimestamp == "" })
	}
	if !unreachable {
		next = min(left, next)
	}
	if err == nil {
		err = r.bindWaitingPods(ctx, n.Name)
	}
	return controller.Result{RequeueAfter: next}, err
}

// listen returns when the node was last heard of, by our clock, and how long
// that is good for. A new controller gives every node a full lease.
func (r *reconciler) listen(ctx context.Context, n *corev1.Node) (time.Time, time.Duration, error) {
	renewal, duration := "", defaultSilence
	o, err := r.Client.Get(ctx, api.Lease.Key(leaseNamespace, n.Name))
	switch {
	case err == nil:
		lease, err := api.Decode[coordinationv1.Lease](o)
		if err != nil {
			return time.Time{}, 0, err
		}
		if lease.Spec.RenewTime != nil {
			renewal = lease.Spec.RenewTime.UTC().Format(time.RFC3339Nano)
		}
		if s := lease.Spec.LeaseDurationSeconds; s != nil && *s > 0 {
			duration = time.Duration(*s) * time.Second
		}
	case !apierrors.IsNotFound(err):
		return time.Time{}, 0, err
	}
	// An agent without a lease is heard of by its Ready condition.
	if c := readiness(&n.Status); renewal == "" && c != nil && c.Status != corev1.ConditionUnknown {
		renewal = "ready/" + c.LastHeartbeatTime.UTC().Format(time.RFC3339Nano)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	h, ok := r.heard[n.Name]
	if !ok || h.uid != string(n.UID) || renewal != "" && h.renewal != renewal {
		h = heartbeat{uid: string(n.UID), renewal: renewal, at: r.Now()}
	}
	h.grace = cmp.Or(r.GracePeriod, duration)
	r.heard[n.Name] = h
	return h.at, h.grace, nil
}

func (r *reconciler) forget(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.heard, name)
	delete(r.addressed, name)
	delete(r.exposed, name)
	delete(r.paused, name)
}

func readiness(s *corev1.NodeStatus) *corev1.NodeCondition {
	for i := range s.Conditions {
		if s.Conditions[i].Type == corev1.NodeReady {
			return &s.Conditions[i]
		}
	}
	return nil
}
