// Package dependency turns Dependencies into Grants, which node agents
// enforce, and says when a pod's containers may start.
//
// The unit of work is a consumer workload. It is resolved by cluster/access when
// something that it read has changed, and compared with the Grants that exist. The
// stale units of one namespace are handled in batches, and what differs is
// written in one transaction: new and changed Grants, the condition
// api.ConditionGranted of the pods they name, stale Grants removed, and the
// status of the Dependencies. So an edge that stays valid is never missing for
// a moment, and no pod is told to start before its grants are committed.
//
// Grants have no owner references, for they are cluster-scoped and what they
// stand for is not: they belong to the Dependency whose UID is in their name,
// and this controller removes them when that is gone.
//
// The controller must run as the system identity. It never polls: timers
// serve the credentials of Bindings, end drains, and merge the heartbeats of nodes.
package dependency

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// New makes the controller of a cluster with the default settings.
func New(env controller.Env) (*controller.Controller, error) {
	return NewWithOptions(env, access.Options{})
}

// NewWithOptions makes the controller with cluster-wide settings.
func NewWithOptions(env controller.Env, options access.Options) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{client: env.Client, now: env.Now, options: options, tracker: newTracker()}
	r.drains.deadlines = map[unit]map[departure]time.Time{}
	watches := []controller.Watch{
		{Kind: api.DependencyKind, Map: func(ctx context.Context, c controller.Change) []object.Key {
			if isRecount(c) {
				return nil
			}
			return r.invalidate(findConsumerUnit)(ctx, c)
		}},
		{Kind: api.Pod, Map: when(podFacts, r.invalidate(r.findPodUnits))},
		{Kind: api.BindingKind, Map: r.invalidate(func(_ context.Context, o object.Object) []unit {
			return []unit{newUnit(o.Namespace(), o.Kind(), o.Name())}
		})},
		{Kind: api.Namespace, Map: when(func(o object.Object) any { return labelsOf(o) }, r.invalidate(func(_ context.Context, o object.Object) []unit {
			return []unit{{namespace: o.Name()}}
		}))},
		{Kind: api.Lease, Namespace: corev1.NamespaceNodeLease, Map: func(_ context.Context, c controller.Change) []object.Key {
			return r.tracker.enqueueLater(r.now(), r.tracker.findReaders(c))
		}},
		{Kind: api.GrantKind, Map: r.invalidateGrant},
	}
	for _, k := range []api.Kind{api.EndpointSlice, api.Service, api.OfferKind, api.ServiceClassKind, api.NetworkPolicy, api.Secret} {
		watches = append(watches, controller.Watch{Kind: k, Map: r.invalidate(nil)})
	}
	for _, k := range api.Workloads {
		if k.Kind != api.Pod.Kind {
			watches = append(watches, controller.Watch{Kind: k, Map: when(workloadFacts, r.invalidate(r.findPodUnits))})
		}
	}
	for i := range watches {
		watches[i].Listed = r.tracker.enqueueAll
	}
	return controller.New(controller.Options{Name: "dependency", Env: env, Watches: watches, Reconciler: r, Workers: 2})
}

type mapper = func(context.Context, controller.Change) []object.Key

// invalidate marks the units that have read a changed object as stale, and those that
// findUnits, which may be nil, returns for its last state.
func (r *reconciler) invalidate(findUnits func(context.Context, object.Object) []unit) mapper {
	return func(ctx context.Context, c controller.Change) []object.Key {
		units := r.tracker.findReaders(c)
		if findUnits != nil {
			units = append(units, findUnits(ctx, c.Object())...)
		}
		return r.tracker.enqueue(units...)
	}
}

func findConsumerUnit(_ context.Context, o object.Object) []unit {
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return nil
	}
	return []unit{{o.Namespace(), d.Spec.Consumer}}
}

// findPodUnits returns the units of a pod, or of the pods below a workload, that hold
// an address. The client reads memory, and fails only when it is stopping.
func (r *reconciler) findPodUnits(ctx context.Context, o object.Object) (units []unit) {
	v := newView(ctx, r.client, nil)
	for _, owned := range access.ListOwnedPods(v, o) {
		if pod, err := api.Decode[corev1.Pod](owned); err == nil && access.Live(pod) {
			units = append(units, findPodUnit(v, owned))
		}
	}
	return units
}

// workloadFacts is what decides whom a workload's pods act for.
func workloadFacts(o object.Object) any {
	facts := [3]string{o.Meta().UID}
	if ref := o.Controller(); ref != nil {
		facts[1] = ref.UID
	}
	if ref := access.FindPrincipal(o); ref != nil {
		facts[2] = ref.UID
	}
	return facts
}

// when passes on only changes in which facts differs; facts must be comparable.
func when(facts func(object.Object) any, next mapper) mapper {
	return func(ctx context.Context, c controller.Change) []object.Key {
		if !c.Old.IsZero() && !c.New.IsZero() && facts(c.Old) == facts(c.New) {
			return nil
		}
		return next(ctx, c)
	}
}

// labelsOf is what NetworkPolicies select by, as text that can be compared.
func labelsOf(o object.Object) string { return labels.Set(o.Meta().Labels).String() }

// podFacts is what of a pod decides about access: who it is, whether it holds an
// address, and its labels. Readiness arrives through the EndpointSlices. A deletion
// may not: a Grant for every port keeps a pod that lacks the Service's ports, and so is in no slice.
func podFacts(o object.Object) any {
	type facts struct {
		uid, controller, ip, labels string
		live, granted, deleted      bool
	}
	f := facts{uid: o.Meta().UID, labels: labelsOf(o), deleted: o.Meta().DeletionTimestamp != ""}
	if r := o.Controller(); r != nil {
		f.controller = r.UID
	}
	if pod, err := api.Decode[corev1.Pod](o); err == nil {
		f.ip, f.live, f.granted = pod.Status.PodIP, access.Live(pod), granted(pod)
	}
	return f
}

// invalidateGrant makes sure that Grants are looked at once, after a restart,
// and again when one vanishes.
func (r *reconciler) invalidateGrant(_ context.Context, c controller.Change) []object.Key {
	if !c.Old.IsZero() && !c.New.IsZero() {
		return nil
	}
	g, err := api.Decode[api.Grant](c.Object())
	if err != nil || g.Spec.ConsumerNamespace == "" {
		return nil
	}
	kind, name, _ := strings.Cut(g.Spec.Consumer, "/")
	return r.tracker.enqueue(newUnit(g.Spec.ConsumerNamespace, kind, name))
}

func granted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == api.ConditionGranted && c.Status == corev1.ConditionTrue
	})
}
