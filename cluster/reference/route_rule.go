package reference

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
)

// pathField says where a kind of route has the conditions for its backends.
type pathField struct {
	// rules leads to the maps that have backends below them, and matches from such a map to its
	// alternative conditions. Without matches, the rule is its own condition.
	rules, matches string
	// path and pathType start at a condition. So does expression, which covers the host too.
	path, pathType, expression string
}

// RouteRule says which requests from outside the cluster a backend gets.
type RouteRule struct {
	// Route is the object that has the rule.
	Route object.Key
	// Backend need not be a Service.
	Backend Reference
	// Host and Path are empty if the route does not limit them, or if Writ does not know them.
	Host, Path string
	// IsExact says that Path is no prefix.
	IsExact bool
	// Expression is a condition in the language of the controller, or "".
	Expression string
}

// HasSameRequests reports whether another rule has the same host and path.
func (r RouteRule) HasSameRequests(other RouteRule) bool {
	return r.Host == other.Host && r.Path == other.Path
}

// ListRouteRules returns a rule for each backend of a route with each of its hosts and paths.
// o may be zero.
func ListRouteRules(o object.Object) (rules []RouteRule) {
	backends := listBackends(o)
	if len(backends) == 0 {
		return nil
	}

	kind := routeTable[FormatKind(o.Key())]
	root := Node{Value: o.Tree()}
	isForMesh := root.Has("spec.parentRefs") && len(ListGateways(root)) == 0
	if kind.isFilter || isForMesh {
		return nil
	}

	for _, backend := range backends {
		for _, host := range kind.listHostsOf(root, backend) {
			for _, rule := range kind.paths.listConditionsOf(root, backend) {
				rule.Route = o.Key()
				rule.Backend = backend
				rule.Host = host
				rules = append(rules, rule)
			}
		}
	}
	return rules
}

// listHostsOf returns at least one host. The hosts of a list item apply only to the backends in it.
func (k routeKind) listHostsOf(root Node, backend Reference) (hosts []string) {
	if len(k.hosts) > 0 {
		for _, holder := range root.Find(k.hosts[0][0]) {
			isItem := strings.HasSuffix(holder.Path, "]")
			if !isItem || holder.contains(backend) {
				hosts = append(hosts, holder.Texts(k.hosts[0][1])...)
			}
		}
	}

	if len(hosts) == 0 {
		return []string{""}
	}
	return hosts
}

// listConditionsOf returns at least one rule, each without its backend and host.
func (f pathField) listConditionsOf(root Node, backend Reference) (conditions []RouteRule) {
	rules := root.Find(f.rules)
	i := slices.IndexFunc(rules, func(rule Node) bool { return rule.contains(backend) })
	switch {
	case f.rules == "" || i < 0:
		return []RouteRule{{}}
	case f.expression != "":
		return []RouteRule{{Expression: rules[i].Text(f.expression)}}
	}

	matches := rules[i].Find(f.matches)
	if len(matches) == 0 {
		matches = []Node{{}}
	}
	for _, match := range matches {
		conditions = append(conditions, RouteRule{Path: cmp.Or(match.Text(f.path), "/"), IsExact: match.Text(f.pathType) == "Exact"})
	}
	return conditions
}

// contains reports whether a reference is written inside n.
func (n Node) contains(r Reference) bool { return strings.HasPrefix(r.Path, n.Path+".") }

// ListRouteParents describes who a route asks to serve it, such as "ingress class public" or
// "Gateway edge/public". o may be zero.
func ListRouteParents(o object.Object) []string {
	if o.IsZero() {
		return nil
	}

	list := routeTable[FormatKind(o.Key())].listParents
	if list == nil {
		return nil
	}
	return list(o.Namespace(), Node{Value: o.Tree()})
}

// ReadIngressClass returns the class that an object asks for, or "".
func ReadIngressClass(root Node) string {
	return cmp.Or(root.Text("spec.ingressClassName"), root.Get("metadata.annotations").Member("kubernetes.io/ingress.class").Text(""))
}

func listIngressClass(_ string, root Node) []string {
	if class := ReadIngressClass(root); class != "" {
		return []string{"ingress class " + class}
	}
	return nil
}

// ListGateways returns the parentRefs of a Gateway API route, except the Services of a mesh.
func ListGateways(route Node) []Node {
	return slices.DeleteFunc(route.Find("spec.parentRefs"), func(parent Node) bool { return parent.Text("kind") == service })
}

func listGatewayNames(namespace string, root Node) (names []string) {
	for _, parent := range ListGateways(root) {
		name := FormatParent(namespace, parent)
		if port := parent.Text("port"); port != "" {
			name += ":" + port
		}
		names = append(names, name)
	}
	return names
}

// FormatParent names a parentRef of a route in namespace, as KIND NAMESPACE/NAME[/SECTION].
func FormatParent(namespace string, parent Node) string {
	return cmp.Or(parent.Text("kind"), "Gateway") + " " + path.Join(cmp.Or(parent.Text("namespace"), namespace), parent.Text("name"), parent.Text("sectionName"))
}
