package resolve

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
)

// route sends some requests to a backend.
type route struct {
	// match is equal for routes that get the same requests from the same controller.
	match string
	// address is the host and path, for messages.
	address string
	backend string
	path    string
}

// claim is the first route with some match.
type claim struct {
	owner   *document
	backend string
}

func listRoutes(k object.Key, root reference.Node) (routes []route) {
	spec := root.Get("spec")
	switch reference.FormatKind(k) {
	case "Ingress.networking.k8s.io":
		routes = listIngressRoutes(root)
	case "HTTPRoute.gateway.networking.k8s.io":
		routes = listGatewayRoutes(k, spec)
	case "Route.route.openshift.io":
		if spec.Text("host") != "" {
			routes = []route{{address: spec.Text("host") + cmp.Or(spec.Text("path"), "/"), backend: spec.Text("to.name"), path: ".spec.host"}}
		}
	case "IngressRoute.traefik.io", "IngressRoute.traefik.containo.us":
		for _, rule := range spec.Find("routes") {
			match := fmt.Sprint(spec.Texts("entryPoints"), spec.Has("tls"), rule.Text("priority"), reference.ReadIngressClass(root))
			routes = append(routes, route{match, rule.Text("match"), formatNames(rule.Texts("services.name")), rule.Path})
		}
	}

	for i, r := range routes {
		routes[i].match = k.Kind + " " + r.address + " " + r.match
		routes[i].backend = k.Namespace + "/" + r.backend
	}
	return slices.DeleteFunc(routes, func(r route) bool { return content.IsVariable(r.match + r.backend) })
}

// normalizePath removes the trailing slash of a prefix, which does not affect what it matches.
func normalizePath(text, pathType string) string {
	if strings.HasSuffix(pathType, "Prefix") {
		text = strings.TrimSuffix(text, "/")
	}
	return cmp.Or(text, "/")
}

func listIngressRoutes(root reference.Node) (routes []route) {
	annotations := root.Get("metadata.annotations")
	if hasKeyLike(annotations, "/canary", "/conditions.", "/actions.", "router.priority") {
		return nil // more than the host and path decides
	}

	controller := reference.ReadIngressClass(root) + " " + annotations.Member("traefik.ingress.kubernetes.io/router.entrypoints").Text("")
	for _, rule := range root.Find("spec.rules") {
		if rule.Text("host") == "" {
			continue // each such Ingress may get its own address
		}
		for _, p := range rule.Find("http.paths") {
			match := controller + strconv.FormatBool(p.Text("pathType") == "Exact")
			routes = append(routes, route{match, rule.Text("host") + normalizePath(p.Text("path"), p.Text("pathType")), p.Text("backend.service.name"), p.Path})
		}
	}
	return routes
}

func listGatewayRoutes(k object.Key, spec reference.Node) (routes []route) {
	// Gateway API's own limits keep valid routes far below this.
	const limit = 10_000

	for _, rule := range spec.Find("rules") {
		matches := rule.Find("matches")
		if len(matches) == 0 {
			matches = []reference.Node{{Path: rule.Path}}
		}
		backend := formatNames(rule.Texts("backendRefs.name"))

		for _, m := range matches {
			condition := fmt.Sprintln(cmp.Or(m.Text("path.type"), "PathPrefix"), m.Text("method"), m.Texts("headers.*"), m.Texts("queryParams.*"))
			for _, parent := range spec.Find("parentRefs") {
				listener := path.Join(cmp.Or(parent.Text("namespace"), k.Namespace), parent.Text("name"), parent.Text("sectionName"), parent.Text("port"))
				for _, host := range spec.Texts("hostnames") {
					routes = append(routes, route{condition + listener, host + normalizePath(m.Text("path.value"), cmp.Or(m.Text("path.type"), "PathPrefix")), backend, m.Path})
				}
				if len(routes) > limit {
					return routes
				}
			}
		}
	}
	return routes
}

func (x *Index) addRoutes(d *document) {
	for _, r := range d.routes {
		if _, taken := x.routes[r.match]; !taken {
			x.routes[r.match] = claim{d, r.backend}
		}
	}
}

func (x *Index) checkRoutes(d *document) (problems []api.Problem) {
	for _, r := range d.routes {
		first := x.routes[r.match]
		if first.backend != r.backend && !d.mayBeCopyOf(first.owner) {
			problems = append(problems, api.Problem{
				Code: CodeRoute, Path: r.path, Hint: "change the host or path of one of them",
				Message: fmt.Sprintf("%s already routes %s to another backend, and only one gets the requests", first.owner.Object.Key(), r.address),
			})
		}
	}
	return slices.Compact(problems)
}

// mayBeCopyOf reports whether two documents may be one object, in a base and an overlay.
func (d *document) mayBeCopyOf(other *document) bool {
	if d == other || d.key.Name != other.key.Name {
		return false
	}
	return d.isFloating() || other.isFloating()
}
