package need

import (
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// checkBackendTypes requires a node port behind an Ingress whose annotation rules out reaching the pods directly.
func checkBackendTypes(in Input, o Object) []Finding {
	if !api.Ingress.Is(o.Object) {
		return nil
	}

	c := findRouter(in, o).Value
	if c.Direct.Key == "" {
		return nil
	}
	for _, backend := range reference.ListRouteBackends(o.Object) {
		service := in.Facts.Get(backend.Target)
		if !service.IsKnown() {
			return reportUnknown(service.Unknown, "", "its controller can reach %s", backend.Target)
		}
		if !service.Value.IsZero() && !c.CanReach(o.Object, service.Value) {
			return reportUnmet("give the Service the annotation "+c.Direct.String(), "%s cannot reach %s, which has no node port", c.Name, backend.Target)
		}
	}
	return nil
}

// checkForeignBackends requires that the pods behind a Service of another release may admit a route's controller.
func checkForeignBackends(in Input, o Object) []Finding {
	for _, backend := range reference.ListRouteBackends(o.Object) {
		if slices.ContainsFunc(in.Objects, func(own Object) bool { return own.Key() == backend.Target }) {
			continue
		}

		s := site{in: in, own: map[object.Key]object.Object{}}
		if unread := s.read(backend.Target.Namespace); unread != "" {
			return reportUnknown(unread, "", "%s admits its controller", backend.Target)
		}
		if slices.ContainsFunc(s.ListReferenced(backend), s.isClosedToRouters) {
			return reportUnmet("move the route into the release of that Service, or name the controller there in kubernetes.callers, with the Service in to",
				"the NetworkPolicies of %s do not admit its controller", backend.Target)
		}
	}
	return nil
}

func (s *site) isClosedToRouters(end access.Connection) bool {
	admissions, isIsolated := s.Policies.ListAdmissions(end.Backend)
	return isIsolated && !slices.ContainsFunc(admissions, func(a access.Admission) bool {
		isForOthers := slices.Contains([]lower.Audience{lower.Workloads, lower.Offered, lower.Scrapers}, lower.FindAudience(s.Objects[a.Policy]))
		return a.HasPort(end.TargetPort, end.Protocol) && !isForOthers
	})
}
