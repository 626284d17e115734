// Package routers has the one table of what differs between the controllers that serve routes.
//
// Only Traefik and Writ's own ingress are tested. The other rows follow the sources and manuals
// of their controllers. The zero value of a field is its cautious answer, unless it says otherwise.
package routers

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Controller describes what serves a route.
type Controller struct {
	// Name is as in an IngressClass or a GatewayClass. It is empty if nobody is known to serve the route.
	Name string
	// names are the parts of Name that select a row. They are nil for a controller without one.
	names []string
	// domains lists the annotation prefixes that it reads in addition to its own domain.
	domains []string

	// SharesAddress says that all routes of a class have one address. Otherwise each has its own,
	// unless it has the annotation groupKey. A change of one of addressKeys changes the address.
	SharesAddress bool
	groupKey      string
	addressKeys   []string
	// RefusesDuplicates says that it is known to reject a second route for a host and path.
	RefusesDuplicates bool

	// Pods has the labels of its pods in the usual installations. Home is their namespace, if that is known.
	Pods []labels.Set
	Home string
	// Sources are the addresses that it connects from, if those are the same in all clusters.
	Sources []string
	// Direct is the annotation without which it reaches a Service only through a node port.
	Direct Annotation
	// DrainSeconds is how long it sends requests to a stopping pod, and WarmUpSeconds how long it
	// takes to use a ready one. Zero means that it is as quick as a Service.
	DrainSeconds, WarmUpSeconds int64

	// RedirectsHTTP says that it redirects plain HTTP for a host with a certificate by default.
	RedirectsHTTP bool
	// HTTPSOnly has annotations that end plain HTTP. Plans recommend the first.
	HTTPSOnly []Annotation
	// TLSKeys are the annotations that ask for HTTPS without spec.tls.
	TLSKeys []string
	// ListenKey, if set, is the annotation without which spec.tls has no effect. Such a controller
	// has certificates of its own, and reads no Secret.
	ListenKey string

	// ReportsAddress says that it writes an address into each Ingress that it serves.
	ReportsAddress bool
	// AcceptEvent is the reason of an Event by which it accepts an Ingress before it reports an address.
	AcceptEvent string
}

// Annotation is an annotation of a route, or of the Service behind it.
type Annotation struct {
	Key, Value  string
	IsOfService bool
}

// String returns the annotation as a line of YAML, CUE or Jsonnet.
func (a Annotation) String() string { return fmt.Sprintf("%q: %q", a.Key, a.Value) }

// The names of GKE's built-in controller, which has no IngressClass. A regional load balancer
// connects from a subnet that differs between clusters.
const (
	GKE         = "networking.gke.io/ingress"
	RegionalGKE = "networking.gke.io/regional-ingress"
)

const (
	nginxDomain = "nginx.ingress.kubernetes.io"
	traefikKey  = "traefik.ingress.kubernetes.io/"
	awsKey      = "alb.ingress.kubernetes.io/"

	// LabelName has the name of an application.
	LabelName = "app.kubernetes.io/name"
	// longestDrain is Google's estimate for its load balancers.
	longestDrain = 60
)

var traefikPods = []labels.Set{{LabelName: "traefik"}, {LabelName: "rke2-traefik"}}

var table = []Controller{
	{names: []string{api.IngressController}, SharesAddress: true, RedirectsHTTP: true},
	{
		names: []string{"traefik.io/", "traefik.containo.us/"}, domains: []string{"traefik.ingress.kubernetes.io"},
		SharesAddress: true, Pods: traefikPods,
		HTTPSOnly: []Annotation{{Key: traefikKey + "router.tls", Value: "true"}},
	},
	{
		// Traefik can serve this class too.
		names: []string{"ingress-nginx", "approuting.kubernetes.azure.com/"}, domains: []string{nginxDomain},
		SharesAddress: true, RefusesDuplicates: true, RedirectsHTTP: true, AcceptEvent: "Sync",
		Pods: append([]labels.Set{{LabelName: "ingress-nginx"}, {LabelName: "rke2-ingress-nginx"}}, traefikPods...),
	},
	{
		names: []string{"ingress.k8s.aws/alb", "eks.amazonaws.com/alb"}, domains: []string{"alb.ingress.kubernetes.io"},
		groupKey: awsKey + "group.name", addressKeys: []string{awsKey + "scheme"}, ReportsAddress: true,
		Direct: Annotation{Key: awsKey + "target-type", Value: "ip"}, DrainSeconds: 15, WarmUpSeconds: 30,
		HTTPSOnly: []Annotation{{Key: awsKey + "listen-ports", Value: `[{"HTTPS":443}]`}},
		TLSKeys:   []string{awsKey + "certificate-arn", awsKey + "auth-type"}, ListenKey: awsKey + "listen-ports",
	},
	describeGKE(GKE, "130.211.0.0/22", "35.191.0.0/16"),
	describeGKE(RegionalGKE),

	// Of these proxies in the cluster, Writ knows only the annotations.
	{names: []string{"nginx.org/"}, domains: []string{"nginx.com"}},
	{names: []string{"haproxy.org/", "haproxy-ingress.github.io/"}, domains: []string{"ingress.kubernetes.io"}},
	{names: []string{"konghq.com/", "projectcontour.io/", "cilium", "istio.io/", "openshift.io/", "apisix.apache.org/", "envoyproxy.io/", "getambassador.io/"}},
	{names: []string{"azure/application-gateway"}, domains: []string{"appgw.ingress.kubernetes.io"}, DrainSeconds: longestDrain},
}

func describeGKE(name string, sources ...string) Controller {
	return Controller{
		names: []string{name}, domains: []string{"kubernetes.io"}, Sources: sources, ReportsAddress: true,
		addressKeys: []string{"kubernetes.io/ingress.global-static-ip-name", "kubernetes.io/ingress.regional-static-ip-name"},
		Direct:      Annotation{Key: "cloud.google.com/neg", Value: `{"ingress": true}`, IsOfService: true}, DrainSeconds: longestDrain,
		HTTPSOnly: []Annotation{{Key: "kubernetes.io/ingress.allow-http", Value: "false"}},
		TLSKeys:   []string{"networking.gke.io/managed-certificates", "ingress.gcp.kubernetes.io/pre-shared-cert"},
	}
}

// Find returns the row of a controller, or the cautious answers.
func Find(name string) Controller {
	for _, c := range table {
		if slices.ContainsFunc(c.names, func(part string) bool { return strings.Contains(name, part) }) {
			c.Name = name
			return c
		}
	}

	if name == "" {
		return Controller{}
	}
	return Controller{Name: name, DrainSeconds: longestDrain}
}

// FindForGateway is Find for the controller of a Gateway. The Gateway has the address and the
// certificates, and its API lets routes overlap. By that API, it has its own pods beside it.
func FindForGateway(name string, gateway object.Key) Controller {
	known := Find(name)
	c := Controller{Name: name, names: known.names, SharesAddress: true, Pods: known.Pods, DrainSeconds: known.DrainSeconds}

	const owner = "gateway.envoyproxy.io/owning-gateway-"
	switch {
	case strings.HasPrefix(name, "gateway.envoyproxy.io/"):
		c.Pods = []labels.Set{{owner + "name": gateway.Name, owner + "namespace": gateway.Namespace}}
	case c.Pods == nil:
		c.Pods = []labels.Set{{"gateway.networking.k8s.io/gateway-name": gateway.Name}}
		c.Home = gateway.Namespace
	}
	return c
}

// IsKnown reports whether the table has the controller, so that Writ knows which annotations it ignores.
func (c Controller) IsKnown() bool { return c.names != nil }

// Reads reports whether the controller is known to act on an annotation.
func (c Controller) Reads(key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	own, _, _ := strings.Cut(c.Name, "/")
	return domain == own || strings.HasSuffix(domain, "."+own) || slices.Contains(c.domains, domain)
}

// CanReach reports whether the controller can connect to a Service behind a route. The annotation
// of the Service comes first.
func (c Controller) CanReach(route, service object.Object) bool {
	value := service.Meta().Annotations[c.Direct.Key]
	if value == "" && !c.Direct.IsOfService {
		value = route.Meta().Annotations[c.Direct.Key]
	}

	// GKE's value may have more members.
	wanted := strings.Trim(strings.ReplaceAll(c.Direct.Value, " ", ""), "{}")
	serviceType := reference.Node{Value: service.Tree()}.Text("spec.type")
	return strings.Contains(strings.ReplaceAll(value, " ", ""), wanted) || serviceType == "NodePort" || serviceType == "LoadBalancer"
}
