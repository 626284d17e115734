package reference

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// routeKind describes a kind that takes part in routing requests from outside the cluster.
type routeKind struct {
	// backends are the fields by which an ingress controller or a load balancer finds its
	// backends. Unlike the targets of table, backends are not checked for existence.
	backends []field
	// hosts is the result of ListHostFields. The first entry of a route decides which requests it gets.
	hosts [][2]string
	// paths says where the conditions for a backend are. It is zero if Writ does not know them.
	paths pathField
	// listParents returns the result of ListRouteParents. It may be nil.
	listParents func(namespace string, root Node) []string
	// isFilter says that the backends help with the requests of other routes, and are not exposed.
	isFilter bool
}

var routeTable = map[string]routeKind{
	"Ingress.networking.k8s.io": {
		backends: []field{
			{path: "spec.defaultBackend.service", port: "port"},
			{path: "spec.rules.http.paths.backend.service", port: "port"},
			{path: "spec.defaultBackend.resource", isTyped: true},
			{path: "spec.rules.http.paths.backend.resource", isTyped: true},
		},
		hosts:       [][2]string{{"spec.rules", "host"}, {"spec.tls", "hosts"}},
		paths:       pathField{rules: "spec.rules.http.paths", path: "path", pathType: "pathType"},
		listParents: listIngressClass,
	},
	"HTTPRoute." + GatewayGroup: {
		backends: gatewayBackends, hosts: gatewayHosts, listParents: listGatewayNames,
		paths: pathField{rules: "spec.rules", matches: "matches", path: "path.value", pathType: "path.type"},
	},
	"GRPCRoute." + GatewayGroup: {backends: gatewayBackends, hosts: gatewayHosts, listParents: listGatewayNames},
	"TLSRoute." + GatewayGroup:  {backends: gatewayBackends, hosts: gatewayHosts, listParents: listGatewayNames},
	"TCPRoute." + GatewayGroup:  {backends: gatewayBackends, listParents: listGatewayNames},
	"UDPRoute." + GatewayGroup:  {backends: gatewayBackends, listParents: listGatewayNames},
	openShiftRoute: {
		backends: []field{
			{path: "spec.to", use: TargetPort},
			{path: "spec.alternateBackends", use: TargetPort},
		},
		hosts: [][2]string{{"spec", "host"}},
		paths: pathField{rules: "spec", path: "path"},
	},
	"IngressRoute.traefik.io":              {backends: traefikBackends, paths: traefikMatches},
	"IngressRouteTCP.traefik.io":           {backends: traefikBackends, paths: traefikMatches},
	"IngressRouteUDP.traefik.io":           {backends: traefikBackends},
	"TraefikService.traefik.io":            {backends: traefikBackends},
	"IngressRoute.traefik.containo.us":     {backends: traefikBackends, paths: traefikMatches},
	"IngressRouteTCP.traefik.containo.us":  {backends: traefikBackends, paths: traefikMatches},
	"IngressRouteUDP.traefik.containo.us":  {backends: traefikBackends},
	"TraefikService.traefik.containo.us":   {backends: traefikBackends},
	"Middleware.traefik.io":                {backends: traefikMiddlewares, isFilter: true},
	"Middleware.traefik.containo.us":       {backends: traefikMiddlewares, isFilter: true},
	"TargetGroupBinding.elbv2.k8s.aws":     {backends: []field{{path: "spec.serviceRef", port: "port"}}},
	"TargetGroupBinding.eks.amazonaws.com": {backends: []field{{path: "spec.serviceRef", port: "port"}}},
	"HTTPProxy.projectcontour.io": {
		backends: []field{
			{path: "spec.routes.services", port: "port"},
			{path: "spec.tcpproxy.services", port: "port"},
		},
		hosts: [][2]string{{"spec.virtualhost", "fqdn"}},
		paths: pathField{rules: "spec.routes", matches: "conditions", path: "prefix"},
	},
	"VirtualServer.k8s.nginx.org":         {backends: nginxBackends, hosts: [][2]string{{"spec", "host"}}},
	"VirtualServerRoute.k8s.nginx.org":    {backends: nginxBackends},
	"TransportServer.k8s.nginx.org":       {backends: nginxBackends},
	"TCPIngress.configuration.konghq.com": {backends: []field{{path: "spec.rules.backend", name: "serviceName", port: "servicePort"}}},
	"UDPIngress.configuration.konghq.com": {backends: []field{{path: "spec.rules.backend", name: "serviceName", port: "servicePort"}}},
	"ApisixRoute.apisix.apache.org": {backends: []field{
		{path: "spec.http.backends", name: "serviceName", port: "servicePort"},
		{path: "spec.stream.backend", name: "serviceName", port: "servicePort"},
	}},
	istioRoute: {backends: []field{
		{path: "spec.*.route.destination", name: "host", port: "port"},
		{path: "spec.http.mirror", name: "host", port: "port"},
	}},
	"Mapping.getambassador.io":    {backends: []field{{path: "spec", name: "service"}}},
	"TCPMapping.getambassador.io": {backends: []field{{path: "spec", name: "service"}}},

	// These kinds serve routes, and have no backends of their own.
	"Gateway.gateway.networking.k8s.io": {hosts: [][2]string{{"spec.listeners", "hostname"}}},
	"Certificate.cert-manager.io":       {hosts: [][2]string{{"spec", "dnsNames"}, {"spec", "commonName"}}},
}

// GatewayGroup is the API group of the Gateway API.
const GatewayGroup = "gateway.networking.k8s.io"

const (
	openShiftRoute = "Route.route.openshift.io"
	istioRoute     = "VirtualService.networking.istio.io"
)

var (
	gatewayHosts   = [][2]string{{"spec", "hostnames"}}
	traefikMatches = pathField{rules: "spec.routes", expression: "match"}

	gatewayBackends = []field{
		{path: "spec.rules.backendRefs", namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.rules.filters.requestMirror.backendRef", namespace: "namespace", port: "port", isTyped: true},
	}
	traefikBackends = []field{
		{path: "spec.routes.services", namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.weighted.services", namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.mirroring", namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.mirroring.mirrors", namespace: "namespace", port: "port", isTyped: true},
	}
	traefikMiddlewares = []field{
		{path: "spec.errors.service", namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.forwardAuth", name: "address"},
	}
	nginxBackends = []field{{path: "spec.upstreams", name: "service", port: "port"}}
)

// IsRoute reports whether ListRouteBackends knows the kind of k.
func IsRoute(k object.Key) bool { return routeTable[FormatKind(k)].backends != nil }

// IsGatewayRoute reports whether k is of a route of the Gateway API.
func IsGatewayRoute(k object.Key) bool { return k.Group == GatewayGroup && IsRoute(k) }

// ListHostFields returns where a kind has its hosts: each entry is the path of some maps, and a member of those.
func ListHostFields(k object.Key) [][2]string { return routeTable[FormatKind(k)].hosts }

// ListRouteHosts returns the hosts whose requests a route gets, if Writ knows them. o may be zero.
func ListRouteHosts(o object.Object) []string {
	if o.IsZero() || !IsRoute(o.Key()) || len(ListHostFields(o.Key())) == 0 {
		return nil
	}

	field := ListHostFields(o.Key())[0]
	return Node{Value: o.Tree()}.Texts(field[0] + "." + field[1])
}

// IsOfController reports whether a backend names a part of its controller's own configuration,
// and no object: NAME@PROVIDER for Traefik, or an action of AWS.
func (r Reference) IsOfController() bool {
	return strings.Contains(r.Target.Name, "@") || r.Port == "use-annotation"
}

// ListRouteBackends returns the Services to which an ingress controller or a load balancer
// connects because of o. An empty Port means all ports. With TargetPort, a number is a port
// of the pods.
func ListRouteBackends(o object.Object) []Reference {
	return slices.DeleteFunc(listBackends(o), func(r Reference) bool { return FormatKind(r.Target) != service })
}

// listBackends also returns the backends that are no Services.
func listBackends(o object.Object) (backends []Reference) {
	if o.IsZero() || !IsRoute(o.Key()) {
		return nil
	}

	kind := FormatKind(o.Key())
	root := Node{Value: o.Tree()}
	isGateway := func(name string) bool { return name != "mesh" }
	isDelegate := len(root.Texts("spec.hosts")) == 0
	if kind == istioRoute && !isDelegate && !slices.ContainsFunc(root.Texts("spec.gateways"), isGateway) {
		return nil // it only steers the connections of the mesh's own pods
	}

	for _, f := range routeTable[kind].backends {
		f.target = service
		for _, r := range appendReferences(nil, o.Namespace(), root, f) {
			if kind == openShiftRoute {
				r.Port = root.Text("spec.port.targetPort")
			}
			if FormatKind(r.Target) != service || r.resolveAddress() {
				backends = append(backends, r)
			}
		}
	}
	return backends
}

// ParseServiceAddress returns the Service that an address of a client in namespace names. It
// reports false for a host outside the cluster.
func ParseServiceAddress(namespace, address string) (Reference, bool) {
	r := Reference{Target: object.Key{Kind: service, Namespace: namespace, Name: address}}
	isService := r.resolveAddress()
	return r, isService
}

var schemePorts = map[string]string{"http": "80", "https": "443"}

// resolveAddress reads a target that is spelled as [SCHEME://]NAME[.NAMESPACE[.svc...]][:PORT][/PATH].
// It reports false for a host outside the cluster.
func (r *Reference) resolveAddress() bool {
	scheme, address, hasScheme := strings.Cut(r.Target.Name, "://")
	if !hasScheme {
		scheme, address = "", scheme
	}
	address, _, _ = strings.Cut(address, "/")

	host, port, _ := strings.Cut(address, ":")
	r.Port = cmp.Or(r.Port, port, schemePorts[scheme])

	name, ok := api.ParseServiceName(host)
	r.Target.Name = name.Name
	r.Target.Namespace = cmp.Or(name.Namespace, r.Target.Namespace)
	return ok && name.Prefix == ""
}
