package reference

import "github.com/writ-dev/writ/cluster/object"

// hostFields says where routes and Gateways have their hosts. Each entry is the path of some maps, and a
// member of those. The first entry of a route decides which requests it gets.
var hostFields = map[string][][2]string{
	"Ingress.networking.k8s.io":           {{"spec.rules", "host"}, {"spec.tls", "hosts"}},
	"HTTPRoute.gateway.networking.k8s.io": {{"spec", "hostnames"}},
	"GRPCRoute.gateway.networking.k8s.io": {{"spec", "hostnames"}},
	"TLSRoute.gateway.networking.k8s.io":  {{"spec", "hostnames"}},
	"Gateway.gateway.networking.k8s.io":   {{"spec.listeners", "hostname"}},
	"Route.route.openshift.io":            {{"spec", "host"}},
	"HTTPProxy.projectcontour.io":         {{"spec.virtualhost", "fqdn"}},
	"VirtualServer.k8s.nginx.org":         {{"spec", "host"}},
	"Certificate.cert-manager.io":         {{"spec", "dnsNames"}, {"spec", "commonName"}},
}

// ListHostFields returns where a kind has its hosts: each entry is the path of some maps, and a member of those.
func ListHostFields(k object.Key) [][2]string { return hostFields[FormatKind(k)] }

// ListRouteHosts returns the hosts whose requests a route gets, if Writ knows them. o may be zero.
func ListRouteHosts(o object.Object) []string {
	if o.IsZero() || !IsRoute(o.Key()) || len(ListHostFields(o.Key())) == 0 {
		return nil
	}

	field := ListHostFields(o.Key())[0]
	return Node{Value: o.Tree()}.Texts(field[0] + "." + field[1])
}
