//lint:file-ignore SA1019 Endpoints is deprecated, but charts and operators still use it.

package endpoint

import (
	"context"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// mirrorEndpoints returns the slices for the user-written Endpoints of a Service
// without a selector. An address is ready only while the pod that it names is a
// backend in the Service's namespace and holds it. Otherwise the Endpoints could point
// an Ingress or a node port at any tenant's pod.
func (r *reconciler) mirrorEndpoints(ctx context.Context, o object.Object, svc *corev1.Service) ([]*discoveryv1.EndpointSlice, error) {
	stored, e, err := controller.Live[corev1.Endpoints](ctx, r.Client, api.Endpoints.Key(svc.Namespace, svc.Name))
	if err != nil || e == nil || isGenerated(stored) || e.Labels[discoveryv1.LabelSkipMirror] == "true" {
		return nil, err
	}
	get := r.newGetter(ctx)
	offer := access.FindOffer(get, svc.Namespace, svc.Name)
	isHeld := func(a corev1.EndpointAddress) bool {
		if a.TargetRef == nil || a.TargetRef.Kind != api.Pod.Kind {
			return false
		}
		o, found := get(api.Pod.Key(svc.Namespace, a.TargetRef.Name))
		if !found {
			return false
		}
		pod, err := api.Decode[corev1.Pod](o)
		return err == nil && pod.UID == a.TargetRef.UID && usable(pod) && pod.Status.PodIP == a.IP && access.IsBackend(get, offer, o)
	}
	var out []*discoveryv1.EndpointSlice
	for _, subset := range e.Subsets {
		var ports []discoveryv1.EndpointPort
		for _, p := range subset.Ports {
			ports = append(ports, discoveryv1.EndpointPort{Name: &p.Name, Protocol: &p.Protocol, Port: &p.Port, AppProtocol: p.AppProtocol})
		}
		var endpoints []discoveryv1.Endpoint
		for i, a := range slices.Concat(subset.Addresses, subset.NotReadyAddresses) {
			if ip, err := netip.ParseAddr(a.IP); err != nil || !ip.Is4() {
				continue // the cluster has no IPv6
			}
			endpoint := discoveryv1.Endpoint{Addresses: []string{a.IP}, NodeName: a.NodeName, TargetRef: a.TargetRef}
			if a.Hostname != "" {
				endpoint.Hostname = &a.Hostname
			}
			endpoint.Conditions.Ready = new(i < len(subset.Addresses) && isHeld(a))
			endpoints = append(endpoints, endpoint)
		}
		for part := range slices.Chunk(endpoints, maxEndpoints) {
			s := newSlice(o, svc, "mirror", len(out))
			s.Labels[discoveryv1.LabelManagedBy], s.Ports, s.Endpoints = mirrorManager, ports, part
			out = append(out, s)
		}
	}
	return out, nil
}

// findMirroring returns the Services whose mirrored slices name a pod.
func (r *reconciler) findMirroring(ctx context.Context, pod object.Object) (keys []object.Key) {
	// The client reads memory, and fails only when it is stopping.
	naming, _ := controller.Find(ctx, r.Client, api.EndpointSlice, pod.Namespace(), index.ByEndpoint(pod.Meta().UID))
	for _, s := range naming {
		if s.Meta().Labels[discoveryv1.LabelManagedBy] == mirrorManager {
			keys = append(keys, api.Service.Key(s.Namespace(), s.Meta().Labels[discoveryv1.LabelServiceName]))
		}
	}
	return keys
}
