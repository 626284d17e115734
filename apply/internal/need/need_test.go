package need

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const (
	password = `nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: admins`
	nginx    = "k8s.io/ingress-nginx"
	traefik  = "traefik.io/ingress-controller"

	aws = "ingress.k8s.aws/alb"

	// web is the backend of formatIngress, and isolation admits nobody to its pods.
	web       = `{apiVersion: v1, kind: Service, metadata: {namespace: d, name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}`
	webPods   = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: d, name: web}, spec: {template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, ports: [{containerPort: 8080}]}]}}}}`
	isolation = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: d, name: web}, spec: {podSelector: {}, policyTypes: [Ingress], ingress: []}}`
	gke       = `{apiVersion: cloud.google.com/v1, kind: BackendConfig, metadata: {namespace: other, name: c}}`

	admins        = `{apiVersion: v1, kind: Secret, metadata: {namespace: d, name: admins}, data: {auth: YTpi}}`
	pods          = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: d, name: web}, spec: {template: {spec: {priorityClassName: high, containers: [{name: c}]}}}}`
	route         = `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {namespace: d, name: web, annotations: {%s}}, spec: {hostnames: [a.shop.example], parentRefs: [{namespace: g, name: edge}]}}`
	gateway       = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: g, name: edge}, spec: {gatewayClassName: c, listeners: [{name: web, %s}]}}`
	gatewayClass  = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: x.io/y}, status: {conditions: [{type: Accepted, status: "%s"}]}}`
	everyone      = `allowedRoutes: {namespaces: {from: All}}`
	issuer        = `{apiVersion: cert-manager.io/v1, kind: ClusterIssuer, metadata: {name: acme}, status: {conditions: [{type: Ready, status: "%s", message: no account}]}}`
	certificate   = `{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {namespace: other, name: c}}`
	claim         = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: d, name: data}, spec: {%s}}`
	storageClass  = `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast, annotations: {storageclass.kubernetes.io/is-default-class: "%t"}}}`
	defaultPolicy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: d, name: writ-default-r, labels: {writ.dev/release: r}, annotations: {writ.dev/meshes: "%s"}}}`
	monitor       = `{apiVersion: monitoring.coreos.com/v1, kind: PodMonitor, metadata: {namespace: d, name: web}}`
	prometheus    = `{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {namespace: m, name: p}, spec: {podMonitorNamespaceSelector: {}, podMonitorSelector: {%s}}}`
)

func formatIngress(class, annotations string) string {
	return fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: d, name: web, annotations: {%s}}, spec: {ingressClassName: %s, `+
		`rules: [{host: a.example, http: {paths: [{path: /, backend: {service: {name: web, port: {number: 80}}}}]}}]}}`, annotations, class)
}

// change replaces pairs of texts.
func change(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }

func withTLS(ingress string) string {
	return change(ingress, "spec: {", "spec: {tls: [{secretName: admins}], ")
}

func formatClass(name, controller string, isDefault bool) string {
	return fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: %s, annotations: {ingressclass.kubernetes.io/is-default-class: "%t"}}, spec: {controller: %s}}`, name, isDefault, controller)
}

func formatNamespace(name, labels string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {%s}}}`, name, labels)
}

func list(texts ...string) []string { return texts }

// situation is a release and its cluster.
type situation struct {
	documents, cluster []string
	version            string
	stated             render.Facts
	// failure is the error of the reads.
	failure error
	// only limits failure to one kind.
	only           string
	isWrit, exists bool
}

func (s situation) fail(kind string) error {
	if s.only != "" && s.only != kind {
		return nil
	}
	return s.failure
}

var errForbidden = apierrors.NewForbidden(schema.GroupResource{}, "", nil)

func parseObjects(t *testing.T, texts []string) (objects []object.Object) {
	t.Helper()
	for _, text := range texts {
		data, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		o, err := object.Parse(data)
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
	return objects
}

// buildInput fails the test if a fact is read twice. The cluster serves the kinds of its objects.
func (s situation) buildInput(t *testing.T, need string) Input {
	cluster := parseObjects(t, s.cluster)

	reads := map[string]bool{}
	read := func(id string, matches func(object.Key) bool) []object.Object {
		if reads[id] {
			t.Errorf("%s is read twice", id)
		}
		reads[id] = true
		return slices.DeleteFunc(slices.Clone(cluster), func(o object.Object) bool { return s.fail(o.Kind()) != nil || !matches(o.Key()) })
	}

	set := facts.New(&facts.Source{
		IsWrit: s.isWrit,
		Get: func(k object.Key) (object.Object, error) {
			found := read(k.String(), func(other object.Key) bool { return other == k })
			return append(found, object.Object{})[0], s.fail(k.Kind)
		},
		List: func(k api.Kind, o api.ListOptions) ([]object.Object, error) {
			return read(fmt.Sprint(k.Kind, o), func(other object.Key) bool { return other.Kind == k.Kind }), s.fail(k.Kind)
		},
		FindKind: func(k object.Key) (api.Kind, bool, error) {
			_, isBuiltIn := api.Lookup(k.Group, k.Kind)
			isServed := isBuiltIn || slices.ContainsFunc(cluster, func(o object.Object) bool { return o.Group() == k.Group })
			return api.Kind{Group: k.Group, Kind: k.Kind, Resource: strings.ToLower(k.Kind) + "s"}, isServed, nil
		},
		ReadVersion: func() (version.Info, error) { return version.Info{GitVersion: s.version}, s.failure },
	}, s.stated)

	in := Input{Facts: set, Namespace: "d", Charts: []render.RenderedChart{{Name: "web", KubeVersion: "1.34"}}}
	for _, o := range parseObjects(t, s.documents) {
		set.SetOutcome(o.Key(), o)
		planned := Object{Object: o}
		if s.exists {
			planned.Live = o
		}
		in.Objects = append(in.Objects, planned)
	}
	return in
}

// describe returns "met", or the findings of one need after their verdicts.
func (s situation) describe(t *testing.T, need string) string {
	var texts []string
	for _, f := range Check(s.buildInput(t, need), false) {
		if f.Need == need && f.IsUnknown {
			texts = append(texts, "unknown: "+f.String())
		} else if f.Need == need {
			texts = append(texts, "unmet: "+f.String())
		}
	}

	if len(texts) == 0 {
		return "met"
	}
	return strings.Join(texts, "\n")
}

// TestEveryNeed has a row for each need. The cluster that meets it is also the one that may not be read.
func TestEveryNeed(t *testing.T) {
	type row struct {
		documents, met, unmet []string
		problem               string
	}
	byNginx := list(formatClass("main", nginx, false))
	byTraefik := list(formatClass("main", traefik, false))

	rows := map[string]row{
		"protection": {list(formatIngress("main", password)), byNginx, byTraefik, traefik + " ignores nginx.ingress.kubernetes.io/auth-type"},
		"nginx-on-traefik": {
			list(formatIngress("main", password), byNginx[0], formatClass("other", traefik, true)), list(admins), nil,
			"Secret admins does not exist, so Traefik",
		},
		"passwords": {list(formatIngress("main", password), byNginx[0]), list(admins), list(strings.Replace(admins, "auth:", "users:", 1)), "has no passwords, so nobody"},
		"https":     {list(formatIngress("main", `nginx.ingress.kubernetes.io/ssl-redirect: "true"`)), byNginx, byTraefik, "plain HTTP"},
		"routing":   {list(formatIngress("main", "nginx.ingress.kubernetes.io/rewrite-target: /")), byNginx, byTraefik, "would not be routed as written"},
		"bypass":    {list(formatIngress("main", password), web, webPods), list(isolation), nil, "every pod can connect to port 8080"},
		"foreign-backend": {
			list(formatIngress("main", "")), list(web, webPods, change(isolation, "[]", "[{}]")), list(web, webPods, isolation), "do not admit its controller",
		},
		"backend": {
			list(formatIngress("main", "alb.ingress.kubernetes.io/target-type: instance"), formatClass("main", aws, false)),
			list(change(web, "spec: {", "spec: {type: NodePort, ")), list(web), "cannot reach Service d/web",
		},
		"ingress-controller": {list(formatIngress("main", "")), byNginx, list(formatClass("other", nginx, true)), "name one of the classes other"},
		"gateway": {
			list(fmt.Sprintf(route, "")), list(fmt.Sprintf(gateway, everyone), fmt.Sprintf(gatewayClass, "True")),
			list(fmt.Sprintf(gateway, everyone), fmt.Sprintf(gatewayClass, "Unknown")), "x.io/y has not accepted",
		},
		"listener-tls": {
			list(fmt.Sprintf(route, `writ.dev/requires-tls: "true"`)), list(fmt.Sprintf(gateway, "protocol: HTTPS")),
			list(fmt.Sprintf(gateway, "protocol: HTTP")), "Gateway g/edge serves plain HTTP",
		},
		"issuer":         {list(formatIngress("main", "cert-manager.io/cluster-issuer: acme")), list(fmt.Sprintf(issuer, "True")), list(certificate), "ClusterIssuer acme does not exist"},
		"tls-secret":     {list(withTLS(formatIngress("main", ""))), list(admins), nil, "until Secret admins exists"},
		"storage-class":  {list(fmt.Sprintf(claim, "")), list(fmt.Sprintf(storageClass, true)), list(fmt.Sprintf(storageClass, false)), "no default StorageClass; name one of the classes fast"},
		"priority-class": {list(pods), list(`{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}}`), nil, "without the PriorityClass high"},
		PodSecurity: {
			list(pods), list(formatNamespace("d", "pod-security.kubernetes.io/enforce: baseline")),
			list(formatNamespace("d", "pod-security.kubernetes.io/enforce: restricted")), "runAsNonRoot",
		},
		"mesh": {list(pods, fmt.Sprintf(defaultPolicy, "")), list(formatNamespace("d", "")), list(formatNamespace("d", "istio-injection: enabled")), "would block Istio"},
		"mesh-control-plane": {
			list(pods, fmt.Sprintf(defaultPolicy, "istio")), list(formatNamespace("istio-system", "")), nil, "istio-system, which does not exist",
		},
		"version":    {problem: `rendered for Kubernetes 1.34, but the cluster runs 1.30; set kubeVersion: "1.30"`},
		"prometheus": {list(monitor), list(fmt.Sprintf(prometheus, "")), list(fmt.Sprintf(prometheus, "matchLabels: {team: a}")), `add {team: "a"}`},
	}

	// Without the IngressClasses, another need would cover the passwords.
	unreadable := map[string]string{"passwords": api.Secret.Kind}

	for _, n := range table {
		t.Run(n.name, func(t *testing.T) {
			r, exists := rows[n.name]
			if !exists {
				t.Fatal("the need has no row")
			}

			if got := (situation{documents: r.documents, cluster: r.met, version: "v1.34.2-eks-1"}).describe(t, n.name); got != "met" {
				t.Errorf("met: got %s", got)
			}

			got := situation{documents: r.documents, cluster: r.unmet, version: "v1.30.3"}.describe(t, n.name)
			if !strings.HasPrefix(got, "unmet: ") || !strings.Contains(got, r.problem) {
				t.Errorf("unmet: got %s, want %q", got, r.problem)
			}

			got = situation{documents: r.documents, cluster: r.met, failure: errForbidden, only: unreadable[n.name]}.describe(t, n.name)
			if !strings.HasPrefix(got, "unknown: ") || !strings.Contains(got, "may not") {
				t.Errorf("unreadable: got %s", got)
			}
		})
	}
}

func TestNeighbours(t *testing.T) {
	const middleware = "traefik.ingress.kubernetes.io/router.middlewares: d-auth@kubernetescrd"
	protected := list(formatIngress("main", password))
	classless := list(formatIngress("null", password))
	both := list(formatClass("main", nginx, true), formatClass("other", traefik, false))
	saysNginx := render.Facts{IngressClasses: map[string]string{"main": nginx}}
	accepted := fmt.Sprintf(gatewayClass, "True")
	routed := list(fmt.Sprintf(route, ""))
	byAWS := list(formatClass("main", aws, false))
	guarded := list(protected[0], web, webPods, isolation)
	open := change(formatIngress("main", ""), "d, name: web", "d, name: open")
	nodePort := change(web, "spec: {", "spec: {type: NodePort, ")
	const redirect = `{apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {namespace: d, name: auth}, spec: {redirectScheme: {scheme: https}}}`

	for _, c := range []struct {
		name, need string
		situation
		want string
	}{
		{"allow list", "protection", situation{documents: list(formatIngress("other", "nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/24")), cluster: both}, "unmet"},
		{"external login", "protection", situation{documents: list(formatIngress("other", "nginx.ingress.kubernetes.io/auth-url: http://a")), cluster: both}, "unmet"},
		{"middleware on nginx", "protection", situation{documents: list(formatIngress("main", middleware)), cluster: both}, "unmet"},
		{"middleware on Traefik", "protection", situation{documents: list(formatIngress("other", middleware)), cluster: both}, "met"},
		{"F5's NGINX", "protection", situation{documents: protected, cluster: list(formatClass("main", "nginx.org/ingress-controller", false))}, "unmet"},
		{"legacy class", "protection", situation{documents: list(formatIngress("null", password+", kubernetes.io/ingress.class: other")), cluster: both}, "unmet"},
		{"ignored", "protection", situation{documents: list(formatIngress("other", password+", writ.dev/ignore-annotations: nginx.ingress.kubernetes.io/auth-type")), cluster: both}, "met"},
		{"harmless", "protection", situation{documents: list(formatIngress("other", "nginx.ingress.kubernetes.io/proxy-body-size: 8m")), cluster: both}, "met"},
		{"no auth-type", "protection", situation{documents: list(formatIngress("main", "nginx.ingress.kubernetes.io/auth-secret: admins")), cluster: both}, "unmet"},
		{"new without a class", "protection", situation{documents: classless, cluster: both}, "met"},
		{"old without a class", "protection", situation{documents: classless, cluster: both, exists: true}, "unknown"},
		{"no default class", "protection", situation{documents: classless, cluster: list(formatClass("main", nginx, false))}, "unknown"},
		{"no default class on GKE", "protection", situation{documents: classless, cluster: list(formatClass("main", nginx, false), gke)}, "unmet"},
		{"default class on GKE", "protection", situation{documents: classless, cluster: append(both, gke)}, "met"},
		{"no class at all", "protection", situation{documents: classless}, "unknown"},
		{"class of the release", "protection", situation{documents: append(protected, formatClass("main", traefik, false)), failure: errForbidden}, "unmet"},
		{"unknown controller", "protection", situation{documents: protected, cluster: list(formatClass("main", "x.io/y", false))}, "unknown"},
		{"stated fork", "protection", situation{documents: protected, cluster: list(formatClass("main", "x.io/y", false)), stated: saysNginx}, "met"},
		{"stated and unreadable", "protection", situation{documents: protected, failure: errForbidden, stated: saysNginx}, "met"},
		{"stated wrongly", "protection", situation{documents: protected, cluster: list(formatClass("main", traefik, false)), stated: saysNginx}, "unmet"},
		{"Writ's ingress", "protection", situation{documents: protected, isWrit: true}, "met"},
		{"Traefik on Writ", "protection", situation{documents: protected, cluster: list(formatClass("main", traefik, false)), isWrit: true}, "unmet"},
		{"on a route", "protection", situation{documents: list(fmt.Sprintf(route, password))}, "unmet"},

		{"password on nginx", "https", situation{documents: list(withTLS(protected[0])), cluster: both}, "met"},
		{"Middleware", "https", situation{documents: list(withTLS(formatIngress("other", middleware))), cluster: both}, "unmet"},
		{"Middleware and TLS only", "https", situation{documents: list(withTLS(formatIngress("other", middleware+`, traefik.ingress.kubernetes.io/router.tls: "true"`))), cluster: both}, "met"},
		{"Middleware that redirects", "https", situation{documents: list(withTLS(formatIngress("other", middleware)), redirect), cluster: both}, "met"},
		{"certificate alone", "https", situation{documents: list(withTLS(formatIngress("other", ""))), cluster: both}, "met"},
		{"login on AWS", "https", situation{documents: list(formatIngress("main", "alb.ingress.kubernetes.io/auth-type: oidc")), cluster: byAWS}, "unmet"},
		{"redirect on AWS", "https", situation{documents: list(formatIngress("main", `alb.ingress.kubernetes.io/auth-type: oidc, alb.ingress.kubernetes.io/ssl-redirect: "443"`)), cluster: byAWS}, "met"},
		{"no listener on AWS", "https", situation{documents: list(withTLS(formatIngress("main", ""))), cluster: byAWS}, "unmet"},

		{"node port", "bypass", situation{documents: list(protected[0], nodePort, webPods), isWrit: true}, "unmet"},
		{"no node port", "bypass", situation{documents: list(protected[0], web, webPods), isWrit: true}, "met"},
		{"node port of another release", "bypass", situation{documents: guarded, cluster: list(change(nodePort, "name: web", "name: side"))}, "unmet"},
		{"route of another release", "bypass", situation{documents: list(change(nodePort, "name: web", "name: side")), cluster: guarded}, "unmet"},
		{"node port for another port", "bypass", situation{documents: append(guarded, change(nodePort, "name: web", "name: side", "8080", "9090"))}, "met"},
		{"host port", "bypass", situation{documents: list(protected[0], web, change(webPods, "8080", "8080, hostPort: 80"), isolation)}, "unmet"},
		{"host port of a sidecar", "bypass", situation{
			documents: list(protected[0], web, change(webPods, "containers: [", "initContainers: [{name: s, ports: [{containerPort: 8080, hostPort: 80}]}], containers: ["), isolation),
		}, "unmet"},
		{"policy for everyone", "bypass", situation{documents: list(protected[0], web, webPods, change(isolation, "[]", "[{}]"))}, "unmet"},
		{"policy for the namespace", "bypass", situation{documents: list(protected[0], web, webPods, change(isolation, "[]", "[{from: [{podSelector: {}}]}]"))}, "unmet"},
		{"second host", "bypass", situation{documents: append(guarded, change(open, "a.example", "b.example"))}, "unmet"},
		{"same host and path", "bypass", situation{documents: append(guarded, open)}, "unmet"},
		{"open path inside", "bypass", situation{documents: append(guarded, change(open, "path: /", "path: /hook"))}, "met"},
		{"protected path inside", "bypass", situation{documents: list(change(protected[0], "path: /", "path: /admin"), open, web, webPods, isolation)}, "met"},
		{"protected path of one host", "bypass", situation{documents: list(change(protected[0], "path: /", "path: /admin", "a.example", "b.example"), open, web, webPods, isolation)}, "unmet"},
		{"unread Middleware", "bypass", situation{documents: list(formatIngress("other", middleware), nodePort, webPods, isolation)}, "unmet"},
		{"harmless Middleware", "bypass", situation{documents: list(formatIngress("other", middleware), redirect, nodePort, webPods)}, "met"},

		{"deny list", "nginx-on-traefik", situation{documents: list(formatIngress("main", "nginx.ingress.kubernetes.io/denylist-source-range: 192.0.2.0/24")), cluster: both}, "unknown"},
		{"empty allow list", "nginx-on-traefik", situation{documents: list(formatIngress("main", `nginx.ingress.kubernetes.io/allowlist-source-range: ""`)), cluster: both}, "unmet"},
		{"miscased type", "nginx-on-traefik", situation{documents: list(formatIngress("main", strings.Replace(password, "basic", "Basic", 1)), admins), cluster: both}, "unmet"},
		{"tenant with a typo", "nginx-on-traefik", situation{documents: list(formatIngress("main", password), strings.Replace(admins, "auth:", "users:", 1)), failure: errForbidden, stated: saysNginx}, "unmet"},
		{"Secret of the release", "nginx-on-traefik", situation{documents: append(protected, admins), cluster: both}, "met"},

		{"no Gateway", "gateway", situation{documents: routed, cluster: list(accepted)}, "unmet"},
		{"no GatewayClass", "gateway", situation{documents: routed, cluster: list(fmt.Sprintf(gateway, everyone))}, "unmet"},
		{"other namespace", "gateway", situation{documents: routed, cluster: list(fmt.Sprintf(gateway, ""), accepted)}, "unmet"},
		{"other host", "gateway", situation{documents: routed, cluster: list(fmt.Sprintf(gateway, everyone+", hostname: b.example"), accepted)}, "unmet"},
		{"wildcard", "gateway", situation{documents: routed, cluster: list(fmt.Sprintf(gateway, everyone+`, hostname: "*.example"`), accepted)}, "met"},
		{"unselected", "gateway", situation{documents: routed, cluster: list(fmt.Sprintf(gateway, "allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {a: b}}}}"), accepted)}, "unmet"},
		{"installed with it", "gateway", situation{documents: append(routed, fmt.Sprintf(gateway, everyone), fmt.Sprintf(gatewayClass, "Unknown"))}, "met"},

		{"no cert-manager", "issuer", situation{documents: list(formatIngress("main", `kubernetes.io/tls-acme: "true"`))}, "unmet"},
		{"broken issuer", "issuer", situation{documents: list(formatIngress("main", "cert-manager.io/cluster-issuer: acme")), cluster: list(fmt.Sprintf(issuer, "False"))}, "unmet"},

		{"named class", "storage-class", situation{documents: list(fmt.Sprintf(claim, "storageClassName: slow")), cluster: list(fmt.Sprintf(storageClass, true))}, "unmet"},
		{"claim of an earlier template", "storage-class", situation{
			documents: list(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: d, name: web}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}`),
			cluster:   list(fmt.Sprintf(storageClass, true), strings.Replace(fmt.Sprintf(claim, "storageClassName: slow"), "name: data", "name: data-web-0", 1)),
		}, "unmet"},
		{"prepared volume", "storage-class", situation{
			documents: list(fmt.Sprintf(claim, "storageClassName: slow")), cluster: list(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: {storageClassName: slow}}`),
		}, "met"},

		{"stated level", PodSecurity, situation{documents: list(pods), stated: render.Facts{PodSecurity: "restricted"}}, "unmet"},
		{"level of a new namespace", PodSecurity, situation{documents: list(pods, formatNamespace("d", "pod-security.kubernetes.io/enforce: restricted"))}, "unmet"},

		{"stated without a mesh", "mesh", situation{documents: list(pods, fmt.Sprintf(defaultPolicy, "")), failure: errForbidden, stated: render.Facts{Mesh: "none"}}, "met"},
		{"waypoint", "mesh", situation{
			documents: list(pods, fmt.Sprintf(defaultPolicy, "istio-ambient"), `{apiVersion: v1, kind: Service, metadata: {namespace: d, name: web}}`),
			cluster:   list(formatNamespace("d", "istio.io/dataplane-mode: ambient, istio.io/use-waypoint: w")),
		}, "unmet"},
	} {
		got := c.describe(t, c.need)
		if verdict, _, _ := strings.Cut(got, ":"); verdict != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// A fact that the next attempt may read must fail the plan, instead of passing for unknown.
func TestFailedRead(t *testing.T) {
	failure := errors.New("connection reset")
	in := situation{documents: list(formatIngress("main", password)), failure: failure}.buildInput(t, "protection")

	Check(in, true)
	if !errors.Is(in.Facts.Err(), failure) {
		t.Errorf("got %v, want the failure of the read", in.Facts.Err())
	}
}

func TestRemovedProtectionIsABypass(t *testing.T) {
	formatSecond := func(annotations string) string {
		return change(formatIngress("main", annotations), "d, name: web", "d, name: second", "a.example", "b.example")
	}
	in := situation{documents: list(formatSecond("")), cluster: list(formatIngress("main", password), web, webPods, isolation)}.buildInput(t, "bypass")
	in.Objects[0].Live = parseObjects(t, list(formatSecond(password)))[0]

	if findings := checkBypasses(in); len(findings) != 1 || findings[0].Key.Name != "second" {
		t.Errorf("got %v, want a finding about the second route", findings)
	}
}
