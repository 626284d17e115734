package lower

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const kubeDNS = `{apiVersion: v1, kind: Service, metadata: {namespace: kube-system, name: kube-dns}, spec: {clusterIPs: [10.0.0.10], selector: {k8s-app: kube-dns},
	ports: [{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53}, {name: metrics, port: 9153}]}}`

// connect gives o a cluster with some objects.
func connect(o *Options, documents []render.Document) {
	cluster := indexDocuments(documents)
	o.GetService = func(k object.Key) (object.Object, error) {
		found, _ := cluster.Get(k)
		return found, nil
	}
	o.GetLive = o.GetService
	o.Facts = facts.New(&facts.Source{
		Get: o.GetService,
		List: func(kind api.Kind, l api.ListOptions) ([]object.Object, error) {
			return slices.Collect(cluster.List(kind.Group, kind.Kind, l.Namespace)), nil
		},
		FindKind: findKind,
	}, o.Settings.Facts)
}

func findKind(k object.Key) (api.Kind, bool, error) {
	kind, isBuiltIn := api.Lookup(k.Group, k.Kind)
	return kind, isBuiltIn, nil
}

// define makes the cluster of o serve a kind.
func define(t *testing.T, o *Options, group, kind string) {
	crd := parseDocuments(t, fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: x.%s}, spec: {names: {kind: %s}}}`, group, kind))[0].Object
	o.Facts.SetOutcome(crd.Key(), crd)
}

// compileCase is a release, a cluster, and texts that the result or its messages have and lack.
type compileCase struct {
	name, settings     string
	documents, cluster []string
	// adjust changes the options after the cluster is connected.
	adjust    func(*Options)
	want, not string
}

func (c compileCase) run(t *testing.T) {
	project, err := render.ParseProject([]byte("kubernetes: {dependencies: enforce, " + c.settings + "}"))
	got := fmt.Sprint(err)
	if err == nil {
		o := Options{Release: "r", Settings: *project.Kubernetes}
		if c.cluster != nil {
			connect(&o, parseDocuments(t, c.cluster...))
		}
		if c.adjust != nil {
			c.adjust(&o)
		}

		documents, warnings, err := Compile(parseDocuments(t, c.documents...), o)
		got = fmt.Sprint(string((&render.Bundle{Documents: documents}).JSONLines()), warnings, err)
	}

	if !strings.Contains(got, c.want) || c.not != "" && strings.Contains(got, c.not) {
		t.Errorf("want %q without %q, got:\n%s", c.want, c.not, got)
	}
}

func forbid(o *Options) {
	err := apierrors.NewForbidden(schema.GroupResource{}, "", nil)
	o.GetService = func(object.Key) (object.Object, error) { return object.Object{}, err }
	list := func(api.Kind, api.ListOptions) ([]object.Object, error) { return nil, err }
	o.Facts = facts.New(&facts.Source{Get: o.GetService, List: list, FindKind: findKind}, o.Settings.Facts)
}

func TestDNS(t *testing.T) {
	const (
		openShift = `{apiVersion: v1, kind: Service, metadata: {namespace: openshift-dns, name: dns-default}, spec: {selector: {d: dns}, ports: [{port: 53, targetPort: dns, protocol: UDP}]}}`
		daemons   = `{apiVersion: apps/v1, kind: DaemonSet, metadata: {namespace: openshift-dns, name: dns}, spec: {template: {metadata: {labels: {d: dns}},
			spec: {containers: [{name: c, ports: [{name: dns, containerPort: 5353, protocol: UDP}]}]}}}}`
		cache = `{apiVersion: apps/v1, kind: DaemonSet, metadata: {namespace: kube-system, name: cache}, spec: {selector: {matchLabels: {k: cache}},
			template: {spec: {hostNetwork: %t, containers: [{name: c, args: [-localip, "169.254.20.10,fd00::a"]}]}}}}`
		applied = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: d, name: writ-default-deployment-web, labels: {writ.dev/release: r}},
			spec: {egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {}}], ports: [{port: 8053}]},
			{to: [{ipBlock: {cidr: 10.9.9.9/32}}], ports: [{port: 53}]}, {to: [{ipBlock: {cidr: 10.8.8.8/32}}], ports: [{port: 22}]}]}}`
		labeled = `{apiVersion: v1, kind: Service, metadata: {namespace: kube-system, name: names, labels: {k8s-app: kube-dns}}, spec: {selector: {a: names}, ports: [{port: 53, protocol: UDP}]}}`
	)
	withPod := func(fields string) string { return strings.Replace(web, "containers:", fields+", containers:", 1) }
	onAutoMode := func(o *Options) {
		define(t, o, "eks.amazonaws.com", "NodeClass")
	}
	onOpenShift := func(o *Options) {
		forbid(o)
		define(t, o, "config.openshift.io", "ClusterVersion")
	}

	for _, c := range []compileCase{
		{name: "usual", cluster: []string{kubeDNS}, want: `"k8s-app":"kube-dns"`, not: "9153"},
		{name: "other selector", cluster: []string{strings.Replace(kubeDNS, "{k8s-app: kube-dns}", "{k8s-app: coredns}", 1)}, want: `"k8s-app":"coredns"`},
		{name: "OpenShift", cluster: []string{openShift, daemons}, want: `[{"port":5353,"protocol":"UDP"}]`, not: "kube-dns"},
		{name: "by label", cluster: []string{labeled}, want: `"a":"names"`},
		{name: "missing", cluster: []string{"{apiVersion: v1, kind: Node, metadata: {name: a}}"}, want: "would cut off DNS", not: "writ-default"},
		{name: "missing without nodes", cluster: []string{}, want: "set kubernetes.dns before"},
		{name: "missing with nodes on demand", cluster: []string{}, adjust: onAutoMode, want: "would cut off DNS"},
		{name: "named and missing", settings: "dns: kube-system/kube-dns", cluster: []string{}, want: "does not exist, so the policies would cut off DNS"},
		{name: "not DNS", settings: "dns: d/web", cluster: []string{webService}, want: "has no port 53"},
		{name: "only TCP", settings: "dns: a/b, services: {a/b: {cidrs: [10.100.0.10/32], ports: [53]}}", want: "has no port 53/UDP"},
		{name: "described", settings: "dns: a/b, services: {a/b: {cidrs: [10.100.0.10/32], ports: [53/UDP]}}", cluster: []string{}, want: `"cidr":"10.100.0.10/32"`},
		{name: "cache", cluster: []string{kubeDNS, fmt.Sprintf(cache, true)}, not: `"k":"cache"`,
			want: `[{"ipBlock":{"cidr":"169.254.20.10/32"}},{"ipBlock":{"cidr":"fd00::a/128"}},{"ipBlock":{"cidr":"10.0.0.10/32"}}]`},
		{name: "redirected cache", cluster: []string{kubeDNS, fmt.Sprintf(cache, false)}, want: `"k":"cache"`},
		{name: "tenant", adjust: forbid, want: "unknown whether the policies leave DNS open"},
		{name: "tenant who names it", settings: "dns: kube-system/kube-dns", adjust: forbid, want: `"k8s-app":"kube-dns"`, not: "unknown"},
		{name: "tenant on OpenShift", adjust: onOpenShift, want: `"port":5353`},
		{name: "tenant after an administrator", cluster: []string{applied}, adjust: forbid, want: "10.9.9.9/32", not: "10.8.8.8"},
		{name: "tenant who names it after an administrator", settings: "dns: kube-system/kube-dns", cluster: []string{applied}, adjust: forbid, want: `"port":8053`},
		{name: "tenant on OpenShift after a wrong rule", cluster: []string{applied}, adjust: onOpenShift, want: `"port":5353`, not: "8053"},
		{name: "node's resolver", documents: []string{withPod("dnsPolicy: Default")}, want: "would cut off its DNS"},
		{name: "own resolver", cluster: []string{kubeDNS}, documents: []string{withPod("dnsPolicy: None, dnsConfig: {nameservers: [192.0.2.53]}")}, want: "would cut off its DNS"},
		{name: "cluster's resolver by address", cluster: []string{kubeDNS}, documents: []string{withPod("dnsPolicy: None, dnsConfig: {nameservers: [10.0.0.10]}")}, want: "writ-default", not: "its DNS"},
		{name: "declared resolver", want: "writ-default", not: "its DNS",
			documents: []string{withPod("dnsPolicy: Default"), declare("external: {cidr: 192.0.2.53/32, ports: [53], protocol: UDP}")}},
		{name: "DNS in the release", settings: "dns: d/web", documents: []string{web, strings.Replace(webService, "port: 80", "port: 53, protocol: UDP", 1)}, want: "would close it to all other pods"},
	} {
		if c.documents == nil {
			c.documents = []string{web}
		}
		t.Run(c.name, c.run)
	}
}

func TestPortability(t *testing.T) {
	const (
		named   = `{apiVersion: v1, kind: Service, metadata: {namespace: d, name: db}, spec: {selector: {app: db}, ports: [{name: sql, port: 5432, targetPort: sql}]}}`
		server  = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: d, name: %s}, spec: {template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, ports: [%s]}]}}}}`
		slice   = `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {namespace: d, name: db-1, labels: {kubernetes.io/service-name: db}}, ports: [{name: sql, port: 7000}]}`
		offer   = `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {namespace: d, name: db}, spec: {backend: {workload: {kind: Deployment, name: db}}}}`
		monitor = `{apiVersion: writ.dev/v1alpha1, kind: Monitor, metadata: {namespace: d, name: db}, spec: {workload: {kind: Deployment, name: db}, metrics: {port: sql}}}`
	)
	db := fmt.Sprintf(server, "db", "{name: sql, containerPort: 6000}")
	other := fmt.Sprintf(server, "other", "")
	useDB := declare("service: {name: db}")
	inWave := strings.Replace(web, "name: web}", `name: web, annotations: {argocd.argoproj.io/sync-wave: "-1"}}`, 1)
	asHook := strings.Replace(web, "name: web}", `name: web, annotations: {argocd.argoproj.io/hook: PreSync}}`, 1)
	export := func(o *Options) { o.Exported = true }

	for _, c := range []compileCase{
		{name: "own named port", documents: []string{web, useDB, named, db}, want: `"port":6000`, not: `"port":"sql"`},
		{name: "backend without the port", documents: []string{web, useDB, named, db, other}, want: "writ-ingress-x.d", not: "x.d.deployment-other"},
		{name: "foreign named port", documents: []string{web, useDB}, cluster: []string{kubeDNS, named, db}, want: `"port":6000`},
		{name: "port of an operator's pods", documents: []string{web, useDB}, cluster: []string{kubeDNS, named, slice}, want: `"port":7000`},
		{name: "unknown named port", documents: []string{web, useDB}, cluster: []string{kubeDNS, named}, want: "which OpenShift does not support"},
		{name: "Offer of the only backend", documents: []string{web, useDB, named, db, offer}, want: `"selector":{"app":"db"}}`},
		{name: "Offer of one backend", documents: []string{web, useDB, named, db, other, offer}, want: `"selector":{"app":"db","writ.dev/workload":"db"`},
		{name: "named metrics port", settings: "prometheus: {}", documents: []string{db, monitor}, want: `"ports":[{"port":6000,"protocol":"TCP"}]`},
		{name: "host in both families", settings: "hosts: any-address, clusterCIDRs: [2001:db8::/56]", documents: []string{web, declare("external: {host: a.example, ports: [443]}")},
			want: `{"cidr":"2000::/3","except":["2001:db8::/56"]}`},
		{name: "identity on EKS", documents: []string{web, declare("service: {namespace: cloud-identity, name: eks}")},
			want: `{"ports":[{"port":80,"protocol":"TCP"}],"to":[{"ipBlock":{"cidr":"169.254.170.23/32"}},{"ipBlock":{"cidr":"fd00:ec2::23/128"}}]}`},
		{name: "identity on GKE", documents: []string{web, declare("service: {namespace: cloud-identity, name: gke, ports: [80]}")}, want: `{"port":988,"protocol":"TCP"}`},
		{name: "binding in its consumer's wave", documents: []string{inWave, class, blueprint, declare("class: db")}, adjust: export,
			want: `"annotations":{"argocd.argoproj.io/sync-wave":"-1","writ.dev/consumer":"d/Deployment/web"`, not: `"annotations":{"writ.dev/`},
		{name: "no waves in a plan", documents: []string{inWave, class, blueprint, declare("class: db")}, want: `"annotations":{"writ.dev/consumer"`},
		{name: "hook before its binding", documents: []string{asHook, class, blueprint, declare("class: db")}, adjust: export, want: "before it creates the binding"},
	} {
		t.Run(c.name, c.run)
	}
}

func TestAnyPublicHost(t *testing.T) {
	const node = `{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDRs: [10.1.0.0/24, "2001:db8:1::/64"]},
		status: {addresses: [{type: InternalIP, address: 10.0.0.7}, {type: ExternalIP, address: 198.51.100.7}, {type: Hostname, address: a}]}}`
	cluster := []string{kubeDNS, node}

	for _, c := range []compileCase{
		{name: "private ranges", want: `"10.0.0.0/8","172.16.0.0/12","192.168.0.0/16","100.64.0.0/10"`},
		{name: "public node", cluster: cluster, want: `"198.51.100.7/32"]`, not: "10.0.0.7"},
		{name: "public pods", cluster: cluster, want: `{"cidr":"2000::/3","except":["2001::/32","2002::/16","2001:db8:1::/64"]}`},
		{name: "later nodes", cluster: cluster, want: "nodes that join before the next apply"},
		{name: "listed nodes", settings: `clusterCIDRs: [198.51.100.0/24, "2001:db8::/32"]`, cluster: cluster, want: `"except":["198.51.100.0/24"`, not: "198.51.100.7"},
		{name: "unknown nodes", adjust: forbid, want: "nodes are unknown; if they are public, kubernetes.clusterCIDRs"},
		{name: "any-address is no wider", settings: "hosts: any-address", want: `"192.168.0.0/16"`, not: "every external address"},
		{name: "Cilium", settings: "hosts: cilium", want: `"toCIDRSet":[{"cidr":"0.0.0.0/0","except":["0.0.0.0/8"`, not: "toFQDNs"},
		{name: "all ports", documents: []string{web, declare(`external: {host: "*", allPorts: true, protocol: UDP}`)}, want: `"ports":[{"protocol":"UDP"}]`},
	} {
		if c.documents == nil {
			c.documents = []string{web, declare(`external: {host: "*", ports: [443]}`)}
		}
		t.Run(c.name, c.run)
	}
}

func TestRoutesAndCallers(t *testing.T) {
	const (
		public = `"ingress":[{"ports":[{"port":8080,"protocol":"TCP"}]}]`
		routed = `"podSelector":{"matchLabels":{"app":"nginx"}}}],"ports":[{"port":8080,"protocol":"TCP"}]`
		nginx  = "callers: {nginx: {namespace: ingress, selector: {app: nginx}, routes: true}}"
		hook   = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: h}, webhooks: [{clientConfig: {service: {namespace: d, name: web, port: 80}}}]}`
	)
	route := func(version, kind, spec string) []string {
		return []string{fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: d, name: r}, spec: %s}", version, kind, spec)}
	}
	ingress := route("networking.k8s.io/v1", "Ingress", "{defaultBackend: {service: {name: web, port: {name: http}}}}")

	for _, c := range []compileCase{
		{name: "OpenShift by name", documents: route("route.openshift.io/v1", "Route", "{to: {name: web}, port: {targetPort: http}}"), settings: nginx, want: routed},
		{name: "OpenShift by pod port", documents: route("route.openshift.io/v1", "Route", "{alternateBackends: [{name: web}], port: {targetPort: 8080}}"), settings: nginx, want: routed},
		{name: "Traefik", documents: route("traefik.io/v1alpha1", "IngressRoute", "{routes: [{services: [{name: web, port: 80}]}]}"), settings: nginx, want: routed},
		{name: "Traefik's own kind", documents: route("traefik.io/v1alpha1", "IngressRoute", "{routes: [{services: [{name: web, kind: TraefikService}]}]}"), settings: nginx, not: "writ-routes"},
		{name: "AWS", documents: route("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", "{serviceRef: {name: web, port: 80}}"), settings: nginx, want: routed},
		{name: "Contour", documents: route("projectcontour.io/v1", "HTTPProxy", "{routes: [{services: [{name: web, port: 80}]}]}"), settings: nginx, want: routed},
		{name: "mirror", documents: route("gateway.networking.k8s.io/v1", "HTTPRoute", "{rules: [{filters: [{requestMirror: {backendRef: {name: web, port: 80}}}]}]}"), settings: nginx, want: routed},
		{name: "Istio", documents: route("networking.istio.io/v1", "VirtualService", "{gateways: [g], http: [{route: [{destination: {host: web.d.svc.cluster.local, port: {number: 80}}}]}]}"), settings: nginx, want: routed},
		{name: "Istio without a gateway", documents: route("networking.istio.io/v1", "VirtualService", "{hosts: [web], http: [{route: [{destination: {host: web}}]}]}"), settings: nginx, not: "writ-routes"},
		{name: "Istio delegate", documents: route("networking.istio.io/v1", "VirtualService", "{http: [{route: [{destination: {host: web, port: {number: 80}}}]}]}"), settings: nginx, want: routed},
		{name: "Traefik error page", documents: route("traefik.io/v1alpha1", "Middleware", "{errors: {service: {name: web, port: 80}}}"), settings: nginx, want: routed},
		{name: "Traefik authentication", documents: route("traefik.io/v1alpha1", "Middleware", `{forwardAuth: {address: "http://web.d.svc/auth?a=b:1"}}`), settings: nginx, want: routed},
		{name: "Istio to a host", documents: route("networking.istio.io/v1", "VirtualService", "{gateways: [g], http: [{route: [{destination: {host: web.d.example}}]}]}"), settings: nginx, not: "writ-routes"},
		{name: "Emissary", documents: route("getambassador.io/v3alpha1", "Mapping", `{service: "http://web.d:80"}`), settings: nginx, want: routed},
		{name: "named controller", settings: nginx, documents: ingress, not: "writ-public", want: routed},
		{name: "controller without routes", settings: nginx, not: "writ-routes"},
		{name: "webhook beside a controller", settings: nginx, documents: []string{hook}, want: public, not: "writ-routes"},
		{name: "scraper", settings: `callers: {s: {namespace: m, to: ["web:admin"]}}`, documents: ingress, want: `"podSelector":{}}],"ports":[{"port":9000,"protocol":"TCP"}]`},
		{name: "pod port", settings: `callers: {s: {cidrs: [192.0.2.0/24], to: ["d/Deployment/web:8125/UDP"]}}`,
			want: `[{"ipBlock":{"cidr":"192.0.2.0/24"}}],"ports":[{"port":8125,"protocol":"UDP"}]`},
		{name: "missing Service", settings: "callers: {s: {namespace: m, to: [wbe]}}", want: `"wbe" names no Service`},
		{name: "missing port", settings: `callers: {s: {namespace: m, to: ["web:81"]}}`, want: "names a port that Service d/web does not have"},
		{name: "missing workload", settings: `callers: {s: {namespace: m, to: ["Job/web:81"]}}`, want: "names no workload"},
		{name: "workload without a port", settings: "callers: {s: {namespace: m, to: [Deployment/web]}}", want: "needs the number"},
		{name: "no source", settings: "callers: {s: {routes: true}}", want: "needs a namespace or cidrs"},
		{name: "no target", settings: "callers: {s: {namespace: m}}", want: "may reach nothing"},
	} {
		c.documents = append(slices.Clone(c.documents), web, webService)
		t.Run(c.name, c.run)
	}
}

func TestRouterIsFound(t *testing.T) {
	const (
		node    = `{apiVersion: v1, kind: Node, metadata: {name: node}}`
		ingress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: d, name: r}, spec: {defaultBackend: {service: {name: web, port: {name: http}}}}}`
		class   = `{apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: %s},
			metadata: {name: c, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}}`
		route = `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {namespace: d, name: r},
			spec: {parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}]}}`
		gateway      = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: d, name: g}, spec: {gatewayClassName: c}}`
		gatewayClass = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: %s}}`
		ofTraefik    = "app.kubernetes.io/name: traefik"
		ofGateway    = "gateway.networking.k8s.io/gateway-name: g"
	)
	formatPod := func(namespace, label, spec string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {namespace: %s, name: edge, labels: {%s}}, spec: {%s}}`, namespace, label, spec)
	}
	traefik := fmt.Sprintf(class, "traefik.io/ingress-controller")
	istio := []string{route, gateway, fmt.Sprintf(gatewayClass, "istio.io/gateway-controller")}
	isGKE := func(o *Options) { define(t, o, "cloud.google.com", "BackendConfig") }

	for _, c := range []compileCase{
		{name: "pods", cluster: []string{traefik, formatPod("edge", ofTraefik, "")}, want: `"kubernetes.io/metadata.name":"edge"`},
		{name: "in the release", documents: []string{ingress, traefik, formatPod("edge", ofTraefik, "")}, want: "writ-routes-controller.web"},
		{name: "no pods", cluster: []string{traefik}, want: "finds no pods of traefik.io/ingress-controller"},
		{name: "impostor", cluster: []string{traefik, formatPod("edge", ofTraefik, ""), formatPod("guest", ofTraefik, "")}, want: "edge, guest all have pods"},
		{name: "host network", cluster: []string{traefik, formatPod("edge", ofTraefik, "hostNetwork: true")}, want: "addresses of their nodes"},
		{name: "no class", want: "it has no class, and gets none by default"},
		{name: "AWS", cluster: []string{fmt.Sprintf(class, "ingress.k8s.aws/alb")}, want: "unknown because"},
		{name: "GKE", adjust: isGKE, want: `"cidr":"35.191.0.0/16"`},
		{name: "GKE's backend", adjust: isGKE, want: `"cloud.google.com/neg"`},
		{name: "Gateway", documents: istio, cluster: []string{formatPod("d", ofGateway, "")}, want: `"gateway.networking.k8s.io/gateway-name":"g"`},
		{name: "another Gateway", documents: istio, cluster: []string{formatPod("guest", ofGateway, "")}, want: "finds no pods"},
	} {
		if c.documents == nil {
			c.documents = []string{ingress}
		}
		c.documents = append(slices.Clone(c.documents), web, webService)
		c.cluster = append(c.cluster, kubeDNS, node)
		t.Run(c.name, c.run)
	}
}
