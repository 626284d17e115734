package access

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/internal/podstate"
)

// Recaller is a State that remembers earlier Grants. A port then keeps its endpoints while the
// EndpointSlices lag behind a change of its name, or of the selector and the Offer.
type Recaller interface {
	// HadEndpoints reports whether the port of g had a ready endpoint.
	HadEndpoints(g *api.GrantSpec, port api.GrantPort) bool
}

// bridgeSlices reads the pods of a Service itself if its EndpointSlices would leave a working
// port without endpoints. Reading them always would resolve every Grant for each change of a pod.
func (r *resolver) bridgeSlices(g *api.GrantSpec, port *api.GrantPort, service *corev1.Service, declared corev1.ServicePort, only *Workload) {
	recaller, remembers := r.s.(Recaller)
	selector := service.Spec.Selector
	if !remembers || len(port.Endpoints) > 0 || len(selector) == 0 || !recaller.HadEndpoints(g, *port) {
		return
	}

	offer := FindOffer(r.s, service.Namespace, service.Name)
	name := slices.Min(slices.Collect(maps.Keys(selector)))
	for _, o := range r.finder.Find(api.Pod, service.Namespace, index.ByLabel(service.Namespace, name, selector[name])) {
		if !labels.SelectorFromSet(selector).Matches(labels.Set(o.Meta().Labels)) {
			continue
		}

		b, isLive := r.addPod(o)
		if !isLive || !podstate.IsReady(b.pod) || b.pod.DeletionTimestamp != nil || !b.isAdmitted(only, offer) {
			continue
		}
		if number, exists := FindTargetPort(declared, &b.pod.Spec); exists {
			port.Endpoints = append(port.Endpoints, api.GrantEndpoint{IP: b.ip, Port: number, PodUID: o.Meta().UID})
		}
	}

	port.Endpoints = sortEndpoints(port.Endpoints)
	port.NotReady = slices.DeleteFunc(port.NotReady, func(e api.GrantEndpoint) bool {
		return slices.ContainsFunc(port.Endpoints, func(ready api.GrantEndpoint) bool { return ready.PodUID == e.PodUID })
	})
	if len(port.NotReady) == 0 {
		port.NotReady = nil
	}
}
