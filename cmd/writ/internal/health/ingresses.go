package health

import networkingv1 "k8s.io/api/networking/v1"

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
				r.addProblem(Workloads, "IngressServiceMissing", "Ingress "+ingress.Namespace+"/"+ingress.Name,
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
