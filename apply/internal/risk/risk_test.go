package risk

import (
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/object"
)

func parse(t *testing.T, kind, body string) object.Object {
	t.Helper()
	version, kind, _ := strings.Cut(kind, " ")
	b, err := yaml.YAMLToJSON([]byte("{apiVersion: " + version + ", kind: " + kind + ", metadata: {name: dbs.x.dev}, " + body + "}"))
	if err != nil {
		t.Fatal(err)
	}
	o, err := object.Parse(b)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// Each case is a document with the placeholder $, and its old and new value.
// "-" means that there is no object.
func TestRisks(t *testing.T) {
	const (
		role    = "rbac.authorization.k8s.io/v1 Role|rules: [{apiGroups: [''], resources: [secrets], verbs: [$]}]"
		binding = "rbac.authorization.k8s.io/v1 RoleBinding|roleRef: {kind: ClusterRole, name: $}, subjects: [{kind: User, name: ann}]"
		policy  = "networking.k8s.io/v1 NetworkPolicy|spec: {$}"
		block   = "networking.k8s.io/v1 NetworkPolicy|spec: {ingress: [{from: [{ipBlock: {cidr: $}}], ports: [{port: 80}]}]}"
		service = "v1 Service|spec: {ports: [{port: 80}], $}"
		ingress = "networking.k8s.io/v1 Ingress|spec: {rules: [{host: $, http: {paths: [{path: /, backend: {service: {name: s, port: {number: 80}}}}]}}]}"
		classed = "networking.k8s.io/v1 Ingress|spec: {ingressClassName: $, defaultBackend: {service: {name: s, port: {name: http}}}}"
		route   = "gateway.networking.k8s.io/v1 HTTPRoute|spec: {hostnames: [a.test], rules: [{backendRefs: [{name: s, port: 80}], $}]}"
		parent  = "gateway.networking.k8s.io/v1 HTTPRoute|spec: {parentRefs: [{$}], rules: [{backendRefs: [{name: s, port: 80}]}]}"
		tcp     = "gateway.networking.k8s.io/v1alpha2 TCPRoute|spec: {rules: [{backendRefs: [{name: s, port: $}]}]}"
		traefik = "traefik.io/v1alpha1 IngressRoute|spec: {routes: [{match: $, services: [{name: s, port: 80}]}]}"
		contour = "projectcontour.io/v1 HTTPProxy|spec: {virtualhost: {fqdn: a.test}, routes: [{conditions: [{prefix: $}], services: [{name: s, port: 80}]}]}"
		guarded = "networking.k8s.io/v1 Ingress|metadata: {name: a, annotations: {$}}, spec: {rules: [{host: a.test}]}"
		nginx   = "nginx.ingress.kubernetes.io/"
		claim   = "v1 PersistentVolumeClaim|spec: {accessModes: [ReadWriteOnce], $}"
		pod     = "v1 Pod|spec: {containers: [{name: c, image: i, ports: [{containerPort: 80, $}]}]}"
		custom  = "x.dev/v1 DB|spec: {$}"
	)
	fields := ImmutableFields{CRDs: []object.Object{parse(t, "apiextensions.k8s.io/v1 CustomResourceDefinition", `spec: {group: x.dev, scope: Namespaced,
 names: {kind: DB, plural: dbs}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {
 engine: {type: string, default: pg, x-kubernetes-validations: [{rule: self == oldSelf}]},
 size: {type: integer, x-kubernetes-validations: [{rule: self >= oldSelf}]}}}}}}}]}`)}}
	for _, c := range [][4]string{
		{role, "get", "list, get", "allows list on secrets"},
		{role, "'*'", "get", ""},
		{role, "get", "-", ""},
		{binding, "-", "view", "grants ClusterRole view to User ann"},
		{binding, "view", "admin", "grants ClusterRole admin to User ann; .roleRef.name"},
		{policy, "", "-", "no longer restricts ingress of all pods"},
		{policy, "-", "", ""},
		{policy, "", "podSelector: {matchLabels: {a: b}}", "no longer restricts ingress of all pods, only of pods with a=b"},
		{policy, "ingress: [{ports: [{port: 80}]}]", "ingress: [{}]", "allows ingress from anywhere on all ports for all pods"},
		{policy, "ingress: [{ports: [{port: 1, endPort: 90}]}]", "ingress: [{from: [{podSelector: {}}], ports: [{port: 80}]}]", ""},
		{block, "10.0.0.0/16", "10.0.0.0/8", "allows ingress from 10.0.0.0/8 on port 80/TCP for all pods"},
		{block, "10.0.0.0/8", "10.0.0.0/16", ""},
		{service, "", "type: NodePort", "exposes port 80/TCP outside the cluster (NodePort)"},
		{service, "type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]", "type: LoadBalancer", "accepts clients from anywhere"},
		{service, "", "clusterIP: None", ".spec.clusterIP"},
		{pod, "-", "hostPort: 8080", "exposes port 80/TCP outside the cluster (hostPort 8080)"},
		{pod, "-", "name: http", ""},
		{pod, "hostPort: 8080", "-", ""},
		{ingress, "a.test", "b.test", "exposes Service s:80 at b.test/"},
		{classed, "-", "a", "exposes Service s:http at any host and path"},
		{classed, "a", "b", "is served by ingress class b"},
		{route, "-", "", "exposes Service s:80 at a.test/"},
		{route, "", "matches: [{path: {type: PathPrefix, value: /}}]", ""},
		{route, "", "matches: [{path: {value: /a}}, {path: {type: Exact, value: /b}}]", "exposes Service s:80 at a.test/a; exposes Service s:80 at exactly a.test/b"},
		{route, "", "-", ""},
		{parent, "namespace: g, name: a", "namespace: g, name: a, kind: Gateway", ""},
		{parent, "namespace: g, name: a, sectionName: https", "namespace: g, name: a", "is served by Gateway g/a"},
		{parent, "-", "kind: Service, name: s", ""},
		{tcp, "80", "81", "exposes Service s:81"},
		{traefik, "-", "Host(`a.test`)", "exposes Service s:80 at Host(`a.test`)"},
		{contour, "/a", "/b", "exposes Service s:80 at a.test/b"},
		{guarded, nginx + "auth-type: basic", "", "asks for no password"},
		{guarded, "", nginx + "auth-type: basic", ""},
		{guarded, nginx + "whitelist-source-range: 192.0.2.1", nginx + "allowlist-source-range: 192.0.2.0/24", "accepts clients from 192.0.2.0/24"},
		{guarded, nginx + "denylist-source-range: 192.0.2.0/24", "", "no longer denies clients from 192.0.2.0/24"},
		{claim, "storageClassName: a", "storageClassName: b", ".spec.storageClassName"},
		{claim, "resources: {requests: {storage: 1Gi}}", "resources: {requests: {storage: 2Gi}}", ""},
		{custom, "", "engine: mysql", ".spec.engine"},
		{custom, "size: 2", "size: 1", ""},
	} {
		kind, body, _ := strings.Cut(c[0], "|")
		var v [2]object.Object
		for i, value := range c[1:3] {
			if value != "-" {
				v[i] = parse(t, kind, strings.Replace(body, "$", value, 1))
			}
		}
		found := slices.Concat(DescribeNewRights(v[0], v[1]), DescribeOpenedAccess(v[0], v[1]))
		if !v[0].IsZero() && !v[1].IsZero() {
			paths, err := fields.FindChanged(v[0], v[1])
			if err != nil {
				t.Fatal(err)
			}
			found = append(found, paths...)
		}
		if got := strings.Join(found, "; "); got != c[3] {
			t.Errorf("%s from %q to %q: got %q, want %q", kind, c[1], c[2], got, c[3])
		}
	}
}
