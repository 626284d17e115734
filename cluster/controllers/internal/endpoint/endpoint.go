// Package endpoint keeps the EndpointSlices and the Endpoints of each Service.
//
// A Service's slices are worked out whole from the Service and the pods that
// it selects, with names that follow from their content's kind, and compared
// with what is there; the differences commit as one transaction. A Service
// without a selector gets slices that mirror its Endpoints. Slices that carry
// another manager's label are never touched.
package endpoint

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	component = "endpoint-controller"
	// The values of the managed-by label of our slices. Earlier releases wrote legacyManager.
	manager       = "endpointslice-controller.k8s.io"
	mirrorManager = "endpointslicemirroring-controller.k8s.io"
	legacyManager = "endpointslice-controller.writ.dev"
)

func isManaged(slice object.Object) bool {
	by := slice.Meta().Labels[discoveryv1.LabelManagedBy]
	return by == manager || by == mirrorManager || by == legacyManager
}

type reconciler struct {
	controller.Env
	services index.Selectors
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{Env: env}
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.Service, Map: r.indexService},
			{Kind: api.OfferKind, Map: toNamedService},
			{Kind: api.Endpoints, Map: func(ctx context.Context, c controller.Change) []object.Key {
				if isGenerated(c.Object()) && (c.Old.IsZero() || isGenerated(c.Old)) {
					return nil
				}
				return toNamedService(ctx, c)
			}},
			{Kind: api.Pod, Map: r.selecting},
			{Kind: api.ReplicaSet, Map: r.findServicesBelow},
			{Kind: api.Job, Map: r.findServicesBelow},
			{Kind: api.EndpointSlice, Map: toService},
		},
		Reconciler: r,
		Workers:    4,
	})
}

// toNamedService names the Service with the name of the object that changed.
func toNamedService(_ context.Context, c controller.Change) []object.Key {
	return []object.Key{api.Service.Key(c.Object().Namespace(), c.Object().Name())}
}

// indexService records a Service's selector. The reconcile that follows sees the pods
// that changed before.
func (r *reconciler) indexService(_ context.Context, c controller.Change) []object.Key {
	var selector map[string]string
	if !c.New.IsZero() {
		if svc, err := api.Decode[corev1.Service](c.New); err == nil && len(svc.Spec.Selector) > 0 {
			selector = svc.Spec.Selector
		}
	}
	r.services.Set(c.Object().Key(), selector)
	return []object.Key{c.Object().Key()}
}

// selecting names the Services that select a pod, before or after a change
// that matters to them.
func (r *reconciler) selecting(ctx context.Context, c controller.Change) []object.Key {
	if !matters(c) {
		return nil
	}
	return append(r.services.Find(c.Old, c.New), r.findMirroring(ctx, c.Object())...)
}

// findServicesBelow names the Services of the pods of a ReplicaSet or Job that was
// orphaned or adopted. The pods then act for another workload, which an Offer may admit.
func (r *reconciler) findServicesBelow(ctx context.Context, c controller.Change) (keys []object.Key) {
	if c.Old.IsZero() || c.New.IsZero() || equality.Semantic.DeepEqual(c.Old.Controller(), c.New.Controller()) {
		return nil
	}
	pods, _ := controller.ListControlled(ctx, r.Client, api.Pod, c.New) // The client reads memory.
	for _, pod := range pods {
		keys = append(keys, r.selecting(ctx, controller.Change{New: pod})...)
	}
	return keys
}

// matters reports whether a change of a pod can change an endpoint.
func matters(c controller.Change) bool {
	a, b, ok := controller.DecodeUpdate[corev1.Pod](c)
	if !ok {
		return true
	}
	return a.Status.PodIP != b.Status.PodIP || usable(a) != usable(b) || podstate.IsReady(a) != podstate.IsReady(b) ||
		(a.DeletionTimestamp == nil) != (b.DeletionTimestamp == nil) || !maps.Equal(a.Labels, b.Labels) ||
		a.UID != b.UID || !equality.Semantic.DeepEqual(a.OwnerReferences, b.OwnerReferences)
}

// toService names the Service of one of our slices.
func toService(_ context.Context, c controller.Change) []object.Key {
	o := c.Object()
	if !isManaged(o) {
		return nil
	}
	return []object.Key{api.Service.Key(o.Namespace(), o.Meta().Labels[discoveryv1.LabelServiceName])}
}

// Reconcile makes a Service's slices what they should be.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, svc, err := controller.Live[corev1.Service](ctx, r.Client, k)
	if err != nil {
		return controller.Result{}, err
	}
	if svc == nil {
		return controller.Result{}, nil // The slices go with their owner.
	}
	have, err := r.slices(ctx, o)
	if err != nil {
		return controller.Result{}, err
	}
	want, err := r.buildSlices(ctx, o, svc)
	if err != nil {
		return controller.Result{}, err
	}
	ops, err := differences(want, have)
	if err != nil || len(ops) == 0 {
		return controller.Result{}, err
	}
	_, err = r.Client.Transact(ctx, api.Transaction{Operations: ops})
	return controller.Result{}, err
}

func (r *reconciler) buildSlices(ctx context.Context, o object.Object, svc *corev1.Service) ([]*discoveryv1.EndpointSlice, error) {
	switch {
	case svc.Spec.Type == corev1.ServiceTypeExternalName:
		return nil, nil
	case svc.Spec.ClusterIP == api.APIServiceIP:
		// Pods reach the servers at no other address: each node relays this one.
		s := newSlice(o, svc, "", 0)
		s.Ports = resolve(svc, &corev1.Pod{})
		s.Endpoints = []discoveryv1.Endpoint{{Addresses: []string{api.APIServiceIP}, Conditions: discoveryv1.EndpointConditions{Ready: new(true)}}}
		return []*discoveryv1.EndpointSlice{s}, nil
	case len(svc.Spec.Selector) == 0:
		return r.mirrorEndpoints(ctx, o, svc)
	}
	pods, err := r.pods(ctx, svc)
	return build(o, svc, pods), err
}

// slices returns our slices of a Service by name; slices of an earlier Service
// of the name are among them only until they are collected.
func (r *reconciler) slices(ctx context.Context, svc object.Object) (map[string]*discoveryv1.EndpointSlice, error) {
	list, err := controller.Find(ctx, r.Client, api.EndpointSlice, svc.Namespace(), index.ByLabel(svc.Namespace(), discoveryv1.LabelServiceName, svc.Name()))
	if err != nil {
		return nil, err
	}
	out := map[string]*discoveryv1.EndpointSlice{}
	for _, o := range list {
		if !isManaged(o) || o.Meta().DeletionTimestamp != "" {
			continue
		}
		s, err := api.Decode[discoveryv1.EndpointSlice](o)
		if err != nil {
			return nil, err
		}
		out[o.Name()] = s
	}
	return out, nil
}

// pods returns the pods that a Service selects and that have an address.
func (r *reconciler) pods(ctx context.Context, svc *corev1.Service) ([]*corev1.Pod, error) {
	list, err := r.Client.List(ctx, api.Pod, api.ListOptions{Namespace: svc.Namespace, LabelSelector: labels.Set(svc.Spec.Selector).String()})
	if err != nil {
		return nil, err
	}
	get := r.newGetter(ctx)
	offer := access.FindOffer(get, svc.Namespace, svc.Name)
	var pods []*corev1.Pod
	for _, o := range list.Items {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return nil, err
		}
		if usable(p) && access.IsBackend(get, offer, o) {
			pods = append(pods, p)
		}
	}
	return pods, nil
}

func (r *reconciler) newGetter(ctx context.Context) access.GetterFunc {
	return func(k object.Key) (object.Object, bool) {
		o, err := r.Client.Get(ctx, k)
		return o, err == nil // The client reads memory.
	}
}

// differences returns the operations that turn have into want.
func differences(want []*discoveryv1.EndpointSlice, have map[string]*discoveryv1.EndpointSlice) ([]api.Operation, error) {
	var ops []api.Operation
	keep := map[string]bool{}
	for _, w := range want {
		keep[w.Name] = true
		h, ok := have[w.Name]
		if !ok {
			op, err := controller.CreateOperation(api.EndpointSlice, w)
			if err != nil {
				return nil, err
			}
			ops = append(ops, op)
			continue
		}
		if same(w, h) {
			continue
		}
		next := h.DeepCopy()
		next.Endpoints, next.Ports, next.OwnerReferences = w.Endpoints, w.Ports, w.OwnerReferences
		next.Labels = maps.Clone(w.Labels)
		op, err := controller.UpdateOperation(api.EndpointSlice, next)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if !keep[name] {
			o, err := api.Encode(api.EndpointSlice, have[name])
			if err != nil {
				return nil, err
			}
			ops = append(ops, controller.DeleteOperation(o))
		}
	}
	return ops, nil
}

func same(a, b *discoveryv1.EndpointSlice) bool {
	return equality.Semantic.DeepEqual(a.Endpoints, b.Endpoints) && equality.Semantic.DeepEqual(a.Ports, b.Ports) &&
		equality.Semantic.DeepEqual(a.OwnerReferences, b.OwnerReferences) && maps.Equal(a.Labels, b.Labels)
}

// usable reports whether a pod can be an endpoint at all.
func usable(p *corev1.Pod) bool {
	return p.Status.PodIP != "" && !podstate.Ended(p)
}
