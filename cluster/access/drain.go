package access

import "github.com/writ-dev/writ/cluster/api"

// Drainer is a State that remembers earlier Grants. A pod that leaves a Service, because
// a label or the selector changed, then stays reachable until its requests have finished.
type Drainer interface {
	// ListDraining returns the endpoints that the port of g had, has no longer, and keeps
	// for now. It considers only those that isEligible accepts.
	ListDraining(g *api.GrantSpec, port api.GrantPort, isEligible func(api.GrantEndpoint) bool) []api.GrantEndpoint
}

// addDraining adds the pods that have just left a port to its unready endpoints.
func (r *resolver) addDraining(g *api.GrantSpec, port *api.GrantPort, only *Workload) {
	drainer, ok := r.s.(Drainer)
	if !ok {
		return
	}

	draining := drainer.ListDraining(g, *port, func(e api.GrantEndpoint) bool {
		b, live := r.findPod(g.ServiceNamespace, e.PodUID)
		return live && b.ip == e.IP && b.isAdmitted(only, FindOffer(r.s, g.ServiceNamespace, g.ServiceName))
	})
	if len(draining) > 0 {
		port.NotReady = sortEndpoints(append(port.NotReady, draining...))
	}
}
