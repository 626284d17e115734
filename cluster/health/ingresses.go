package health

import (
	"fmt"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
)

// A route is failing if this many of its requests, and this share of them, got a 5xx status.
const (
	minFailedRequests = 5
	minFailedShare    = 0.05
)

// RouteErrors counts the recent requests that an Ingress had for one Service.
type RouteErrors struct {
	Namespace, Ingress, Service string
	// Workload is what the Service selects, as "Kind/name". It may be empty.
	Workload string
	// Failed counts the responses with a 5xx status.
	Failed, Total float64
	Period        time.Duration
}

func checkRouteErrors(r *Report, f Facts) {
	for _, route := range f.RouteErrors {
		if route.Failed < minFailedRequests || route.Failed < minFailedShare*route.Total {
			continue
		}

		about := nameObject("Ingress", route.Namespace, route.Ingress)
		about.workload = route.Workload
		cause := fmt.Sprintf("%.0f%% of its requests for Service %s got a 5xx status in the last %s",
			100*route.Failed/route.Total, route.Service, formatDuration(route.Period))
		r.report("IngressErrors", about, cause, "check that the Service has ready pods, and read their logs")
	}
}

func checkIngresses(r *Report, f Facts) {
	if f.Workloads == nil {
		return
	}
	exists := map[[2]string]bool{}
	for _, s := range f.Workloads.Services {
		exists[[2]string{s.Namespace, s.Name}] = true
	}
	for _, ingress := range f.Workloads.Ingresses {
		for _, backend := range listBackends(ingress) {
			if backend != nil && backend.Service != nil && !exists[[2]string{ingress.Namespace, backend.Service.Name}] {
				r.report("IngressServiceMissing", nameObject("Ingress", ingress.Namespace, ingress.Name),
					"its Service "+backend.Service.Name+" does not exist, so requests get 503", "create the Service, or correct the Ingress")
				break
			}
		}
	}
}

func listBackends(ingress *networkingv1.Ingress) []*networkingv1.IngressBackend {
	backends := []*networkingv1.IngressBackend{ingress.Spec.DefaultBackend}
	for _, rule := range ingress.Spec.Rules {
		if rule.HTTP != nil {
			for _, path := range rule.HTTP.Paths {
				backends = append(backends, &path.Backend)
			}
		}
	}
	return backends
}
