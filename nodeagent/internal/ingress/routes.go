// Package ingress is the HTTP reverse proxy that serves Ingresses. It routes by
// host and path as the Kubernetes API specifies, terminates TLS, answers ACME challenges
// and enforces protections. Its caller watches the objects and opens the listeners.
package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
)

// Backend is a port of a Service, by name or by number.
type Backend struct {
	Namespace, Service string
	Port               networkingv1.ServiceBackendPort
}

// Warning is a part of an Ingress that is not served as written.
type Warning struct {
	Ingress         *networkingv1.Ingress
	Reason, Message string
}

type route struct {
	// path has no trailing slash unless exact is set.
	path  string
	exact bool
	// fallback marks a default backend, which matches after all paths.
	fallback bool
	backend  Backend
	owner    *networkingv1.Ingress
	// twins are the other Ingresses of its namespace with the same host and path.
	// Their protections apply too.
	twins []*networkingv1.Ingress
}

// routeTable holds the routes of each host pattern in order of precedence.
type routeTable struct {
	routes map[string][]route
	users  hostUsers
	// losers have a route whose requests go to another backend.
	losers map[*networkingv1.Ingress]bool
}

// buildRoutes merges Ingresses. On a conflict the first one wins.
func buildRoutes(list []*networkingv1.Ingress) (routeTable, []Warning) {
	table := map[string][]route{}
	losers := map[*networkingv1.Ingress]bool{}
	users, warnings := findHostUsers(list)
	for _, in := range list {
		add := func(host string, r route, b *networkingv1.IngressBackend) {
			if b == nil || b.Service == nil || isDenied(in, host) {
				return
			}
			r.owner, r.backend = in, Backend{in.Namespace, b.Service.Name, b.Service.Port}
			i := slices.IndexFunc(table[host], func(o route) bool { return o.path == r.path && o.exact == r.exact && o.fallback == r.fallback })
			if i < 0 {
				table[host] = append(table[host], r)
				return
			}

			winner := &table[host][i]
			if winner.backend != r.backend {
				warnings = append(warnings, Warning{in, "RouteConflict", describeConflict(host, r, *winner)})
				losers[in] = losers[in] || host != unmatched
			}
			isTwin := winner.backend == r.backend || winner.owner.Namespace == in.Namespace && !r.fallback
			if isTwin && winner.owner != in {
				winner.twins = append(winner.twins, in)
			}
		}
		if len(in.Spec.Rules) == 0 {
			add(api.AnyHost, route{fallback: true}, in.Spec.DefaultBackend)
		} else {
			add(unmatched, route{fallback: true}, in.Spec.DefaultBackend)
		}
		for _, rule := range in.Spec.Rules {
			rule.Host = cmp.Or(rule.Host, api.AnyHost)
			add(rule.Host, route{fallback: true}, in.Spec.DefaultBackend)
			if rule.HTTP == nil {
				continue
			}
			for _, p := range rule.HTTP.Paths {
				r := route{path: strings.TrimRight(p.Path, "/")}
				if p.PathType != nil && *p.PathType == networkingv1.PathTypeExact {
					r = route{path: p.Path, exact: true}
				}
				add(rule.Host, r, &p.Backend)
			}
		}
		warnings = append(warnings, checkAnnotations(in)...)
	}
	for _, routes := range table {
		slices.SortStableFunc(routes, func(a, b route) int { return b.precedence() - a.precedence() })
	}
	return routeTable{table, users, losers}, warnings
}

// FindConflictLosers says which Ingresses have a route that an earlier one takes.
func FindConflictLosers(list []*networkingv1.Ingress) map[*networkingv1.Ingress]bool {
	table, _ := buildRoutes(sortByAge(list))
	return table.losers
}

func describeConflict(host string, r, winner route) string {
	by := "Ingress " + winner.owner.Namespace + "/" + winner.owner.Name
	if winner.owner.Namespace != r.owner.Namespace {
		by = "an Ingress of another namespace"
	}
	if host == unmatched {
		return "the default backend serves only this Ingress's hosts, because all other hosts go to the default backend of " + by
	}
	return fmt.Sprintf("%s%s is already routed by %s; change the host or the path", host, cmp.Or(r.path, "/"), by)
}

// ListBackends returns the Service ports that Ingresses name.
func ListBackends(list []*networkingv1.Ingress) []Backend {
	var backends []Backend
	for _, r := range listDeclaredRoutes(list) {
		backends = append(backends, r.backend)
	}
	return backends
}

// ListRoutes returns what requests are counted by, with duplicates.
func ListRoutes(list []*networkingv1.Ingress) (routes []api.RequestRoute) {
	for _, r := range listDeclaredRoutes(list) {
		routes = append(routes, r.identify())
	}
	return routes
}

// listDeclaredRoutes includes routes that lose a conflict with another Ingress.
func listDeclaredRoutes(list []*networkingv1.Ingress) (declared []route) {
	for i := range list {
		table, _ := buildRoutes(list[i : i+1])
		for _, routes := range table.routes {
			declared = append(declared, routes...)
		}
	}
	return declared
}

func (r route) identify() api.RequestRoute {
	return api.RequestRoute{IngressUID: string(r.owner.UID), Service: r.backend.Service}
}

// precedence is higher for a longer path, and for Exact than for Prefix.
func (r route) precedence() int {
	if r.exact {
		return 2*len(r.path) + 1
	}
	return 2 * len(r.path)
}

func checkAnnotations(in *networkingv1.Ingress) []Warning {
	foreign := slices.DeleteFunc(slices.Sorted(maps.Keys(in.Annotations)), func(key string) bool {
		return !protection.IsForeignAnnotation(key)
	})
	if len(foreign) == 0 {
		return nil
	}
	return []Warning{{in, "UnsupportedAnnotation", "these annotations belong to another ingress controller and have no effect: " + strings.Join(foreign, ", ")}}
}

func (t routeTable) findRoute(host, path string) (route, bool) {
	var fallback route
	patterns := hostPatterns(host)
	for _, pattern := range patterns {
		for _, r := range t.routes[pattern] {
			if !t.users.mayServe(patterns, r.backend.Namespace) {
				continue
			}
			if !r.fallback && r.matches(path) {
				return r, true
			}
			if r.fallback && fallback.owner == nil {
				fallback = r
			}
		}
	}
	return fallback, fallback.owner != nil
}

func (r route) matches(path string) bool {
	return path == r.path || !r.exact && strings.HasPrefix(path, r.path+"/")
}
