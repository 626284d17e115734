//lint:file-ignore SA1019 Endpoints is deprecated, but charts and operators still use it.

package endpoint

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	endpointsManagerLabel = "endpoints.kubernetes.io/managed-by"
	// maxAddresses is where Kubernetes truncates an Endpoints object.
	maxAddresses = 1000
)

func isGenerated(endpoints object.Object) bool {
	return endpoints.Meta().Labels[endpointsManagerLabel] == component
}

// NewEndpoints makes the controller that copies a Service's generated slices into
// its Endpoints. Nothing in Writ reads those, so it runs apart from the slices: a
// policy or quota that refuses it stops no traffic.
func NewEndpoints(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	r := &reconciler{Env: env}
	return controller.New(controller.Options{
		Name: "endpoints-controller", Env: env, Workers: 1,
		Watches:    []controller.Watch{{Kind: api.EndpointSlice, Map: toService}, {Kind: api.Endpoints, Map: toNamedService}},
		Reconciler: controller.Func(r.reconcileEndpoints),
	})
}

func (r *reconciler) reconcileEndpoints(ctx context.Context, k object.Key) (controller.Result, error) {
	o, svc, err := controller.Live[corev1.Service](ctx, r.Client, k)
	if err != nil || svc == nil {
		return controller.Result{}, err // The Endpoints go with their owner.
	}
	generated, err := r.slices(ctx, o)
	if err != nil {
		return controller.Result{}, err
	}
	maps.DeleteFunc(generated, func(_ string, s *discoveryv1.EndpointSlice) bool {
		return s.Labels[discoveryv1.LabelManagedBy] == mirrorManager
	})
	live, err := r.Client.Get(ctx, api.Endpoints.Key(k.Namespace, k.Name))
	if err != nil && !apierrors.IsNotFound(err) {
		return controller.Result{}, err
	}
	ops, err := planEndpoints(o, generated, live)
	if err == nil && len(ops) > 0 {
		_, err = r.Client.Transact(ctx, api.Transaction{Operations: ops})
	}
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		err = nil
	}
	return controller.Result{}, err
}

// planEndpoints returns the operations that make live, which may be zero, match the slices.
func planEndpoints(service object.Object, generated map[string]*discoveryv1.EndpointSlice, live object.Object) ([]api.Operation, error) {
	if len(generated) == 0 {
		if live.IsZero() || !isGenerated(live) || live.Meta().DeletionTimestamp != "" {
			return nil, nil
		}
		return []api.Operation{controller.DeleteOperation(live)}, nil
	}
	have, write := &corev1.Endpoints{}, controller.CreateOperation
	if !live.IsZero() {
		var err error
		if have, err = api.Decode[corev1.Endpoints](live); err != nil {
			return nil, err
		}
		write = controller.UpdateOperation
	}
	want := &corev1.Endpoints{ObjectMeta: *have.ObjectMeta.DeepCopy()}
	want.Namespace, want.Name = service.Namespace(), service.Name()
	want.OwnerReferences = []metav1.OwnerReference{controller.ControllerReference(api.Service, service)}
	delete(want.Annotations, corev1.EndpointsOverCapacity)
	room := maxAddresses
	for _, name := range slices.Sorted(maps.Keys(generated)) {
		s := generated[name]
		want.Labels = maps.Clone(s.Labels)
		if len(s.Endpoints) > room {
			metav1.SetMetaDataAnnotation(&want.ObjectMeta, corev1.EndpointsOverCapacity, "truncated")
		}
		n := min(room, len(s.Endpoints))
		want.Subsets, room = addSubset(want.Subsets, s.Ports, s.Endpoints[:n]), room-n
	}
	delete(want.Labels, discoveryv1.LabelServiceName)
	delete(want.Labels, discoveryv1.LabelManagedBy)
	want.Labels[endpointsManagerLabel] = component
	if equality.Semantic.DeepEqual(want.ObjectMeta, have.ObjectMeta) && equality.Semantic.DeepEqual(want.Subsets, have.Subsets) {
		return nil, nil
	}
	op, err := write(api.Endpoints, want)
	return []api.Operation{op}, err
}

// addSubset adds endpoints to the subset with their ports. As on Kubernetes, terminating
// pods are left out unless the Service publishes unready ones.
func addSubset(subsets []corev1.EndpointSubset, ports []discoveryv1.EndpointPort, endpoints []discoveryv1.Endpoint) []corev1.EndpointSubset {
	var subset corev1.EndpointSubset
	for _, p := range ports {
		if p.Name != nil && p.Port != nil && p.Protocol != nil {
			subset.Ports = append(subset.Ports, corev1.EndpointPort{Name: *p.Name, Port: *p.Port, Protocol: *p.Protocol, AppProtocol: p.AppProtocol})
		}
	}
	i := slices.IndexFunc(subsets, func(s corev1.EndpointSubset) bool { return equality.Semantic.DeepEqual(s.Ports, subset.Ports) })
	if i >= 0 {
		subset = subsets[i]
	}
	for _, e := range endpoints {
		a := corev1.EndpointAddress{IP: e.Addresses[0], NodeName: e.NodeName, TargetRef: e.TargetRef}
		if e.Hostname != nil {
			a.Hostname = *e.Hostname
		}
		switch c := e.Conditions; {
		case c.Ready == nil || *c.Ready:
			subset.Addresses = append(subset.Addresses, a)
		case c.Terminating == nil || !*c.Terminating:
			subset.NotReadyAddresses = append(subset.NotReadyAddresses, a)
		}
	}
	if i >= 0 {
		subsets[i] = subset
	} else if len(subset.Addresses)+len(subset.NotReadyAddresses) > 0 {
		subsets = append(subsets, subset)
	}
	return subsets
}
