package check_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/writ-dev/writ/render/check"
)

// manifest is an object with a name such as web, which is in the namespace shop, or other/web.
func manifest(apiVersion, kind, name, body string) string {
	namespace, name := path.Split(name)
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, %s}", apiVersion, kind, name, path.Clean(cmp.Or(namespace, "shop")), body)
}

func webPod(spec, container string) string {
	return `{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop, labels: {app: web}}, spec: {` + spec +
		` containers: [{name: main, image: "web:1", ports: [{name: http, containerPort: 80}], ` + container + `}]}}`
}

func secretReader(name, key string) string {
	return webPod("", "env: [{name: A, valueFrom: {secretKeyRef: {name: "+name+", key: "+key+"}}}]")
}

func hostReader(host string) string { return webPod("", "env: [{name: A, value: '"+host+"'}]") }

func ingressTo(name, backend, more string) string {
	return manifest("networking.k8s.io/v1", "Ingress", name,
		"spec: {rules: [{host: a.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: "+backend+", port: {number: 80}}}}]}}], "+more+"}")
}

func helmRelease(name, values string) string {
	return manifest("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, "spec: {values: {"+values+"}}")
}

var (
	shop            = `{apiVersion: v1, kind: Namespace, metadata: {name: shop}}`
	plainPod        = webPod("", "")
	database        = manifest("v1", "Secret", "database", "stringData: {url: hunter2}")
	frontendService = `{apiVersion: v1, kind: Service, metadata: {name: frontend, namespace: shop, labels: {app: web}}, spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}`
)

// expectFinding requires one finding that contains want, or none if want is empty.
func expectFinding(t *testing.T, want string, docs ...string) {
	t.Helper()
	report, err := check.Run(t.Context(), bundle(t, flow(t, docs...)...), check.Subject{Target: check.Kubernetes, KubeVersion: "1.28"})
	if err != nil {
		t.Fatal(err)
	}

	got := lines(report)
	if len(report.Findings) != min(len(want), 1) || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, f := range report.Findings {
		if f.Severity == check.Warning && !check.IsWarningCode(f.Code) {
			t.Errorf("lint.ignore cannot name %s", f.Code)
		}
	}
}

// expectNote requires no finding, and one unresolved reference whose text contains want.
func expectNote(t *testing.T, want string, docs ...string) {
	t.Helper()
	report, err := check.Run(t.Context(), bundle(t, flow(t, docs...)...), check.Subject{Target: check.Kubernetes, KubeVersion: "1.28"})
	if err != nil {
		t.Fatal(err)
	}

	got := lines(&check.Report{Findings: report.Unresolved})
	if len(report.Findings) > 0 || len(report.Unresolved) != 1 || !strings.Contains(got, want) {
		t.Errorf("got the findings %q and the notes %q, want only the note %q", lines(report), got, want)
	}
}

func TestMissingObjects(t *testing.T) {
	expectFinding(t, `did you mean "database"?`, database, secretReader("databse", "url"))
	expectNote(t, "use one of database", database, secretReader("database-credentials", "url"))
	expectNote(t, "no document defines Secret shop/payments", database, secretReader("payments", "token"))
	expectFinding(t, "", shop, database, secretReader("writ-unknown-name", "url"))
	expectFinding(t, "", shop, secretReader("payments", "token"))
	expectNote(t, "in the namespace other", manifest("v1", "Secret", "other/database", ""), secretReader("database", "url"))
	expectFinding(t, "", strings.Replace(database, "shop", "other, annotations: {replicator.v1.mittwald.de/replicate-to: shop}", 1), secretReader("database", "url"))
	expectFinding(t, `did you mean "shop"?`, shop, manifest("v1", "Secret", "shpo/database", ""))

	expectFinding(t, "no document defines Service shop/grafana", shop, plainPod, frontendService, ingressTo("a", "grafana", ""))
	expectNote(t, "no document defines Service shop/grafana", plainPod, ingressTo("a", "grafana", ""))
	expectNote(t, "shop/grafana may create it", shop, plainPod, frontendService, ingressTo("a", "grafana", ""), helmRelease("grafana", ""))
	expectFinding(t, `did you mean "database"?`, database, helmRelease("web", "auth: {existingSecret: databases}"))
	expectFinding(t, `did you mean "database"?`, database, helmRelease("data", `auth: {existingSecret: "{{ .Release.Name }}-base"}`))

	unplaced := `{apiVersion: bitnami.com/v1alpha1, kind: SealedSecret, metadata: {name: payments}}`
	expectFinding(t, "", shop, database, unplaced, secretReader("payments", "url"))
	expectFinding(t, "", database, manifest("example.com/v1", "Postgres", "database", ""), secretReader("database-admin", "url"))

	binding := manifest("rbac.authorization.k8s.io/v1", "RoleBinding", "b", "roleRef: {kind: Role, name: reader}, subjects: [{kind: ServiceAccount, name: runer}]")
	expectFinding(t, `did you mean "runner"?`, binding, manifest("v1", "ServiceAccount", "runner", ""))
	expectFinding(t, "refer to the ClusterRole", binding, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: reader}}`)
	expectFinding(t, `did you mean "web"?`, deployment("web", ""), manifest("keda.sh/v1alpha1", "ScaledObject", "default/s", "spec: {scaleTargetRef: {name: wbe}}"))
}

func TestMissingKeysAndPorts(t *testing.T) {
	external := func(spec string) string {
		return manifest("external-secrets.io/v1", "ExternalSecret", "e", "spec: {target: {name: database}, data: [{secretKey: url}], "+spec+"}")
	}
	expectFinding(t, "", external(""), secretReader("database", "url"))
	expectFinding(t, `no key "user"`, external(""), secretReader("database", "user"))
	expectFinding(t, "", external("dataFrom: [{}]"), secretReader("database", "user"))
	expectFinding(t, `no key "user"`, manifest("bitnami.com/v1alpha1", "SealedSecret", "database", "spec: {encryptedData: {url: x}}"), secretReader("database", "user"))
	expectFinding(t, `no key "uri"`, database, webPod("volumes: [{name: v, secret: {secretName: database}}],", "volumeMounts: [{name: v, mountPath: /a, subPath: uri}]"))
	expectFinding(t, `no key "uri"`, database, helmRelease("web", "persistence: {a: {type: secret, name: database, globalMounts: [{subPath: uri}]}}"))
	expectFinding(t, `did you mean "http"?`, webPod("", "readinessProbe: {httpGet: {port: htpp}}"))

	gateway := manifest("gateway.networking.k8s.io/v1", "Gateway", "public", "spec: {listeners: [{name: https, port: 443}]}")
	route := func(spec string) string {
		return manifest("gateway.networking.k8s.io/v1", "HTTPRoute", "r", "spec: {"+spec+"}")
	}
	expectNote(t, "use one of public", gateway, route("parentRefs: [{name: edge}]"))
	expectNote(t, "in the namespace shop", gateway, helmRelease("web", "route: {parentRefs: [{name: public, namespace: network}]}"))
	expectFinding(t, "no listener web", gateway, route("parentRefs: [{name: public, sectionName: web}]"))
	expectFinding(t, "no port 81", frontendService, route("rules: [{backendRefs: [{name: frontend, port: 81}]}]"))
	expectFinding(t, "", frontendService, manifest("route.openshift.io/v1", "Route", "r", "spec: {to: {name: frontend}, port: {targetPort: 8080}}"))
}

func TestTargetsThatMayExistElsewhere(t *testing.T) {
	certificate := manifest("cert-manager.io/v1", "Certificate", "c", "spec: {secretName: writ-unknown-domain-tls}")
	expectFinding(t, "", certificate, secretReader("payments", "token"))
	expectFinding(t, `did you mean "database"?`, certificate, database, secretReader("databse", "url"))

	docs := []string{manifest("external-secrets.io/v1", "SecretStore", "local", "")}
	for _, name := range []string{"a", "b", "c", "d"} {
		docs = append(docs, manifest("external-secrets.io/v1", "ExternalSecret", name, "spec: {secretStoreRef: {name: vault}}"))
	}
	expectNote(t, "use one of local", docs[:2]...)
	expectFinding(t, "", docs...)
}

func TestSecretThatAHookCreates(t *testing.T) {
	role := manifest("rbac.authorization.k8s.io/v1", "Role", "init", `rules: [{apiGroups: [""], resources: [secrets], verbs: [create]}]`)
	docs := flow(t, role, manifest("v1", "Secret", "web-alerts", ""), secretReader("web-cache", "url"))

	report, err := check.Run(t.Context(), bundle(t, docs...), check.Subject{Target: check.Kubernetes})
	if err != nil || len(report.Findings)+len(report.Unresolved) > 0 {
		t.Errorf("got %v and %+v, want neither findings nor notes", err, report)
	}
}

func TestMissingNamespaces(t *testing.T) {
	var docs []string
	for _, name := range []string{"shop", "bank", "mail"} {
		docs = append(docs, strings.Replace(shop, "shop", name, 1))
	}
	release := func(name string) string {
		return manifest("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, "spec: {install: {createNamespace: true}}")
	}
	application := func(options string) string {
		return manifest("argoproj.io/v1alpha1", "Application", "a", "spec: {source: {chart: wiki}, destination: {name: in-cluster, namespace: wiki}, syncPolicy: {syncOptions: ["+options+"]}}")
	}

	expectNote(t, "Namespace wiki", append(docs, manifest("v1", "Secret", "wiki/s", ""), release("wiki/a"), release("wiki/b"))...)
	expectNote(t, "CreateNamespace=true", append(docs, application(""))...)
	expectFinding(t, "", append(docs, application("CreateNamespace=true"))...)
	expectFinding(t, "", application(""))

	for _, name := range []string{"b", "c", "d", "e"} {
		docs = append(docs, strings.Replace(application(""), "name: a,", "name: "+name+",", 1))
	}
	expectFinding(t, "", docs...)
}

func TestReferenceGrants(t *testing.T) {
	route := manifest("gateway.networking.k8s.io/v1", "HTTPRoute", "edge/r", "spec: {rules: [{backendRefs: [{name: frontend, namespace: shop, port: 80}]}]}")
	grant := func(from, to string) string {
		return manifest("gateway.networking.k8s.io/v1beta1", "ReferenceGrant", "g", "spec: {from: [{kind: HTTPRoute, namespace: "+from+"}], to: [{kind: Service, "+to+"}]}")
	}

	expectFinding(t, "", route)
	expectFinding(t, "", route, frontendService, grant("edge", ""))
	expectFinding(t, "", route, grant("edge", "name: frontend"))
	expectFinding(t, "no ReferenceGrant", route, shop, plainPod, frontendService)
	expectFinding(t, "no ReferenceGrant", route, grant("other", ""))
	expectFinding(t, "no ReferenceGrant", route, grant("edge", "name: backend"))
}

func TestMalformedValues(t *testing.T) {
	pod := func(image string) string { return strings.Replace(plainPod, "web:1", image, 1) }
	expectFinding(t, "not an image reference", pod("example.com/web:1 @sha256:"+strings.Repeat("a", 64)))
	expectFinding(t, "not an image reference", pod("example.com/Team/web:1"))
	expectFinding(t, "not an image reference", pod("web:1:2"))
	expectFinding(t, "", pod("example.com:5000/web:1@sha256:"+strings.Repeat("a", 64)))
	expectFinding(t, "", pod("IMAGE"))
	expectFinding(t, "", manifest("kyverno.io/v1", "Policy", "p", `spec: {containers: [{image: "*:*"}]}`))
	expectFinding(t, "", pod("ko://example.com/web"))
	expectFinding(t, "whitespace", manifest("example.com/v1", "Filter", "f", `spec: {image: "oci://example.com/f:1 "}`))

	expectFinding(t, `did you mean "amd64"?`, webPod("nodeSelector: {kubernetes.io/arch: amd46},", ""))
	expectFinding(t, `did you mean "baseline"?`, strings.Replace(shop, "shop", "shop, labels: {pod-security.kubernetes.io/enforce: baselin}", 1))
	expectFinding(t, "has no name", helmRelease("web", "env: [{name: A, valueFrom: {secretKeyRef: {name: null, key: a}}}]"))
	expectFinding(t, "", manifest("example.com/v1", "Binding", "b", "profile: {apiGroup: example.com/v1}"))
	expectFinding(t, "", hostReader("IN SOA ns.dns.cluster.local."))
}

func TestSelectors(t *testing.T) {
	service := func(selector string) string {
		return manifest("v1", "Service", "web", "spec: {ports: [{port: 80}], selector: {"+selector+"}}")
	}
	expectFinding(t, `did you mean "web"?`, plainPod, service("app: storefront"))
	expectFinding(t, "", shop, plainPod, service("app: web, role: primary"))
	expectFinding(t, "", shop, plainPod, service("app: writ-unknown-app"))
	expectFinding(t, "selects no pod", shop, plainPod, manifest("policy/v1", "PodDisruptionBudget", "b", "spec: {selector: {matchLabels: {name: web}}}"))
	expectFinding(t, `is named "metrics"`, frontendService,
		manifest("monitoring.coreos.com/v1", "ServiceMonitor", "m", "spec: {selector: {matchLabels: {app: web}}, endpoints: [{port: metrics}]}"))
}

func TestHostsAndRoutes(t *testing.T) {
	expectFinding(t, "", frontendService, hostReader("http://frontend.shop.svc:80/a"))
	expectFinding(t, "use the Service frontend", frontendService, hostReader("http://me:hunter2@frontnd/a"))
	expectNote(t, "use the namespace shop", frontendService, hostReader("frontend.web.svc.cluster.local"))
	expectFinding(t, "no port 81", frontendService, hostReader("frontend.shop.svc:81"))
	expectFinding(t, "cluster's domain", hostReader("db.shop.svc.cluster.locla"))

	expectFinding(t, "already routes a.example/", ingressTo("a", "api", ""), ingressTo("b", "web", ""))
	below := func(doc, prefix string) string { return strings.Replace(doc, "path: /", "path: "+prefix, 1) }
	expectFinding(t, "already routes", below(ingressTo("a", "api", ""), "/v1"), below(ingressTo("b", "web", ""), "/v1/"))
	expectFinding(t, "", ingressTo("a", "api", ""), ingressTo("b", "web", "ingressClassName: internal"))
}

func TestEmbeddedSyntax(t *testing.T) {
	file := func(name, text string) string {
		return manifest("v1", "ConfigMap", "c", fmt.Sprintf("data: {%s: %q}", name, text))
	}
	expectFinding(t, "JSON: line 2", file("a.json", "{\"a\": \"${A}\"\n\"b\": \"http://b\"}"))
	expectFinding(t, "YAML: line 2", file("a.yaml", "- a: b\n    c: d"))
	expectFinding(t, "is repeated", file("a.yaml", "a: 1\na: 2"))
	expectFinding(t, "TOML: line 1", file("a.toml", "a = b"))
	expectFinding(t, "PromQL", file("a.yaml", "groups: [{rules: [{alert: A, expr: sum(up}]}]"))
	expectFinding(t, "", file("a.yaml", `groups: [{rules: [{alert: A, expr: 'rate({a="b"} |= "x" [1m])'}]}]`))
	expectFinding(t, "", file("a.json", "{\n// why\n\"a\": 1,}"))
	expectFinding(t, "", file("a.toml", "a = ${A}\nb = {{ .B }}\nc = writ-unknown-c"))
	expectFinding(t, "", file("a.yaml", "a: !secret b"))
	expectFinding(t, "", file("a.json", "op://vault/item/field"))
	expectFinding(t, "", file("a.toml", `a = "{{ "{{ .a }}" }}"`))
	expectFinding(t, "", file("a.yaml", "{{ if .A }}\na: b\n{{ end }}"))

	expectFinding(t, "not valid YAML", manifest("v1", "Secret", "s", "data: {a.yaml: "+base64.StdEncoding.EncodeToString([]byte("a: *hunter2"))+"}"))
	expectFinding(t, "not valid YAML", manifest("argoproj.io/v1alpha1", "Application", "a", `spec: {source: {helm: {values: 'a: "b'}}}`))
	expectFinding(t, "not valid JSON", helmRelease("web", `files: {a.json: '{"a": 1,}', b.json: /etc/b.json}`))
	expectFinding(t, "PromQL", manifest("monitoring.coreos.com/v1", "PrometheusRule", "r", "spec: {groups: [{rules: [{alert: A, expr: up = 0}]}]}"))
}

func TestSuspiciousValues(t *testing.T) {
	role := func(group, resource string) string {
		return manifest("rbac.authorization.k8s.io/v1", "Role", "r", fmt.Sprintf("rules: [{apiGroups: [%q], resources: [%s], verbs: [get]}]", group, resource))
	}
	expectFinding(t, `did you mean "apps"?`, role("apps/v1", "deployments"))
	expectFinding(t, `did you mean "deployments"?`, role("apps", "deployment"))
	expectFinding(t, `add "apps"`, role("", "deployments"))
	expectFinding(t, "", role("", "endpoints, pods/log"))

	expectFinding(t, `"kubernetes.io/os"`, webPod("nodeSelector: {kuberentes.io/os: linux},", ""))
	expectFinding(t, "several flags", webPod("", "args: [--a --b=c]"))
	expectFinding(t, "use the host ghcr.io", helmRelease("web", "image: {repository: gchr.io/a/b}"))
	expectFinding(t, "no source", helmRelease("web", "envFrom: [{secretRef: null, name: a}]"))
	expectFinding(t, `"cert-manager.io/v1"`, manifest("certmanager.io/v1", "Issuer", "a", ""))
	expectFinding(t, "not a valid name", manifest("example.com/v1", "Thing", "My_Thing", ""))
	expectFinding(t, "not the URL", manifest("argoproj.io/v1alpha1", "AppProject", "a", "spec: {destinations: [{server: prod}]}"))
	expectFinding(t, "not among dnsNames", manifest("cert-manager.io/v1", "Issuer", "i", "spec: {acme: {}}"),
		manifest("cert-manager.io/v1", "Certificate", "c", "spec: {issuerRef: {name: i}, commonName: a.example, dnsNames: [b.example]}"))
}

func TestWebhookRules(t *testing.T) {
	webhook := func(fields string) string {
		return `{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: w},
		  webhooks: [{name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, ` + fields + `}]}`
	}
	const rule = `clientConfig: {url: "https://a.example"}, rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [%s]}]`
	expectFinding(t, "must not have a query", webhook(`clientConfig: {url: "https://a.example/?a=b"}`))
	expectFinding(t, "user or password", webhook(`clientConfig: {url: "https://me:hunter2@a.example"}`))
	expectFinding(t, "start with a slash", webhook(`clientConfig: {service: {name: a, namespace: b, path: check}}`))
	expectFinding(t, "wildcard", webhook(fmt.Sprintf(rule, `"*", pods`)))
	expectFinding(t, "", webhook(fmt.Sprintf(rule, `"*", pods/exec`)))
}

func TestAcceptedDuplicates(t *testing.T) {
	expectFinding(t, "warning Repeated", strings.Replace(crd, "validations: [", `validations: [{rule: "true"}, {rule: "true"}, `, 1))
	expectFinding(t, "warning Repeated", `{apiVersion: v1, kind: ConfigMap, metadata: {name: a, finalizers: [a.example/b, a.example/b]}}`)
}

func TestFieldsOfLaterReleases(t *testing.T) {
	const job = "spec: {template: {spec: {restartPolicy: Never, hostUsers: true, containers: [{name: a, image: 'a:1', lifecycle: {preStop: {sleep: {seconds: 5}}}}]}}}"
	expectFinding(t, "preStop.sleep: Kubernetes 1.28 does not have this field: it was introduced in 1.29", manifest("batch/v1", "Job", "j", job))
}

func TestFindBrokenReferences(t *testing.T) {
	reader := secretReader("database", "url")
	route := ingressTo("a", "frontend", "")
	edit := func(doc, old, new string) string { return strings.Replace(doc, old, new, 1) }

	for name, c := range map[string]struct {
		before, after []string
		want          string
	}{
		"deleted target": {[]string{database, reader}, []string{reader}, "no document defines Secret shop/database"},
		"changed name":   {[]string{database, reader}, []string{database, secretReader("other", "url")}, "Secret shop/other"},
		"renamed key":    {[]string{database, reader}, []string{edit(database, "url", "dsn"), reader}, `no key "url"`},
		"changed port":   {[]string{frontendService, route}, []string{edit(frontendService, "80", "81"), route}, "no port 80"},
		"changed label":  {[]string{frontendService, plainPod}, []string{frontendService, edit(plainPod, "app: web", "app: shop")}, "selects no pod"},
		"deleted host":   {[]string{frontendService, hostReader("http://frontend")}, []string{hostReader("http://frontend")}, "Service shop/frontend"},
		"never resolved": {[]string{reader}, []string{reader}, ""},
		"sealed instead": {[]string{database, reader}, []string{manifest("bitnami.com/v1alpha1", "SealedSecret", "database", ""), reader}, ""},
		"chart instead":  {[]string{frontendService, route}, []string{helmRelease("frontend", ""), route}, ""},
		"inserted item":  {[]string{database, reader}, []string{database, edit(reader, "env: [", "env: [{name: B, valueFrom: {secretKeyRef: {name: other, key: b}}}, ")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := check.FindBrokenReferences(bundle(t, flow(t, c.before...)...).Documents, bundle(t, flow(t, c.after...)...).Documents)
			if len(got) != min(len(c.want), 1) || len(got) == 1 && (!strings.Contains(got[0].Message, c.want) || got[0].Pos.Line == 0) {
				t.Errorf("got %+v, want %q", got, c.want)
			}
		})
	}
}
