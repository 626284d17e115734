package isolate

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// apiVersions complete the lines of parseBundle.
var apiVersions = map[string]string{
	"Deployment": "apps/v1", "Ingress": "networking.k8s.io/v1", "NetworkPolicy": "networking.k8s.io/v1",
	"Dependency": "writ.dev/v1alpha1", "Offer": "writ.dev/v1alpha1", "Source": "writ.dev/v1alpha1",
	"HTTPRoute": "gateway.networking.k8s.io/v1", "TargetGroupBinding": "elbv2.k8s.aws/v1beta1",
	"ExternalSecret": "external-secrets.io/v1", "Widget": "example.com/v1",
	"ClusterRole": "rbac.authorization.k8s.io/v1", "RoleBinding": "rbac.authorization.k8s.io/v1",
	"CustomResourceDefinition": "apiextensions.k8s.io/v1",
}

// parseBundle reads lines of the form "KIND [NAMESPACE/]NAME FIELDS". The default namespace is the copy's.
func parseBundle(t *testing.T, lines ...string) *render.Bundle {
	t.Helper()
	b := &render.Bundle{}
	for _, line := range lines {
		words := strings.SplitN(line+" ", " ", 3)
		namespace, name, isQualified := strings.Cut(words[1], "/")
		if !isQualified {
			namespace, name = "shop-a", namespace
		}

		apiVersion := apiVersions[words[0]]
		if apiVersion == "" {
			apiVersion = "v1"
		}
		text, err := yaml.YAMLToJSON([]byte("{apiVersion: " + apiVersion + ", kind: " + words[0] + ", metadata: {namespace: '" + namespace + "', name: " + name + "}, " + words[2] + "}"))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		o, err := object.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		b.Documents = append(b.Documents, render.Document{Object: o})
	}
	return b
}

func deriveCopy(t *testing.T, settings render.Copies, lines ...string) (*Copy, error) {
	t.Helper()
	o := Options{Name: "a", Namespace: "shop-a", Source: "shop", Settings: settings}
	return Derive(parseBundle(t, lines...), o, func(b *render.Bundle) (*render.Bundle, error) { return b, nil })
}

func joinDocuments(documents []render.Document) string {
	var text strings.Builder
	for _, d := range documents {
		text.Write(d.Object.JSON())
		text.WriteByte('\n')
	}
	return text.String()
}

func formatPod(spec string) string { return "Deployment web spec: {template: {spec: {" + spec + "}}}" }

func formatDependency(target string) string {
	return "Dependency web-db spec: {consumer: {kind: Deployment, name: web}, target: {" + target + "}}"
}

var podWithSecret = formatPod("containers: [{name: c, envFrom: [{secretRef: {name: db}}]}]")

// TestSharing checks that each way to the environment's data fails, and that the entry in its hint opens it.
func TestSharing(t *testing.T) {
	for _, c := range []struct {
		entry     string
		documents []string
	}{
		{"Secret/db", []string{podWithSecret, "Secret db stringData: {password: p}"}},
		{"Secret/db", []string{"Widget w spec: {login: {secret: db}}", "Secret db data: {password: cA==}"}},
		{"ExternalSecret/store", []string{podWithSecret, "ExternalSecret store spec: {target: {name: db}}"}},
		{"Service/shop/db", []string{formatDependency("service: {name: db}")}},
		{"Service/shop/db", []string{formatDependency("service: {namespace: shop, name: db}")}},
		{"Service/data/db", []string{formatDependency("service: {namespace: data, name: db}")}},
		{"Service/data/db", []string{formatDependency("class: postgres, instance: exact, offer: {namespace: data, name: db}")}},
		{"Service/data/db", []string{"Service db spec: {type: ExternalName, externalName: db.data.svc.cluster.local}"}},
		{"Dependency/web-db", []string{formatDependency("class: postgres, instance: any")}},
		{"host/db.example.com", []string{formatDependency("external: {host: db.example.com, ports: [5432]}")}},
		{"host/db.example.com", []string{"Service db spec: {type: ExternalName, externalName: db.example.com}"}},
		{"host/192.0.2.0/24", []string{formatDependency("external: {cidr: 192.0.2.0/24, ports: [443, 3306]}")}},
		{"Endpoints/db", []string{"Endpoints db subsets: [{addresses: [{ip: 192.0.2.7}]}]"}},
		{"Deployment/web", []string{formatPod("volumes: [{name: v, hostPath: {path: /data}}]")}},
		{"Deployment/web", []string{formatPod("hostNetwork: true")}},
		{"PersistentVolumeClaim/data", []string{"PersistentVolumeClaim data spec: {dataSource: {kind: VolumeSnapshot, name: s}}"}},
	} {
		t.Run(c.entry, func(t *testing.T) {
			_, err := deriveCopy(t, render.Copies{}, c.documents...)
			if problems := diag.From(err); len(problems) != 1 || !strings.Contains(problems[0].Hint, "add "+c.entry+" to") {
				t.Fatalf("got %#v, want one error that names %s", problems, c.entry)
			}

			if _, err := deriveCopy(t, render.Copies{Share: []string{c.entry}}, c.documents...); err != nil {
				t.Errorf("with the entry: %v", err)
			}
		})
	}
}

func TestSharingPublicHostsSharesNoNamedHost(t *testing.T) {
	anyHost := formatDependency(`external: {host: "*", allPorts: true}`)
	settings := render.Copies{Share: []string{`host/\*`}}

	_, err := deriveCopy(t, render.Copies{}, anyHost)
	if problems := diag.From(err); len(problems) != 1 || !strings.Contains(problems[0].Hint, `add host/\* to`) {
		t.Errorf("got %#v, want one error with the escaped entry", problems)
	}
	if _, err := deriveCopy(t, settings, anyHost); err != nil {
		t.Errorf("with the entry: %v", err)
	}

	for _, target := range []string{"host: db.example.com", "cidr: 192.0.2.7/32"} {
		if _, err := deriveCopy(t, settings, formatDependency("external: {"+target+", ports: [5432]}")); err == nil {
			t.Errorf("the entry shares %s", target)
		}
	}
}

func TestDerive(t *testing.T) {
	const service = "Service api spec: {selector: {app: api}}"
	const ingress = "Ingress web spec: {tls: [{hosts: [shop.example], secretName: shop.example}], rules: [{host: shop.example}]}"
	formatSetting := func(text string) string { return "ConfigMap settings data: {text: '" + text + "'}" }

	for _, c := range []struct {
		name      string
		settings  render.Copies
		documents []string
		// has and lacks are separated by spaces.
		has, lacks string
	}{
		{name: "hosts", documents: []string{ingress}, has: `"host":"a.shop.example" "hosts":["a.shop.example"] "secretName":"shop.example"`},
		{name: "host pattern", settings: render.Copies{Host: "${name}-${copy}.preview.example"}, documents: []string{ingress}, has: `"shop-a.preview.example"`},
		{name: "wildcard", documents: []string{"Ingress web spec: {rules: [{host: '*.shop.example'}]}"}, has: `"*.a.shop.example"`},
		{
			name: "default backend", documents: []string{"Ingress web spec: {defaultBackend: {service: {name: api}}}"},
			has: `"host":"a.web.localhost" "pathType":"Prefix"`, lacks: "defaultBackend",
		},
		{
			name: "gateway route", documents: []string{"HTTPRoute web spec: {hostnames: [shop.example], parentRefs: [{name: edge}]}"},
			has: `["a.shop.example"] {"name":"edge","namespace":"shop"}`,
		},
		{
			name: "gateway route for any host", documents: []string{"HTTPRoute web spec: {parentRefs: [{name: edge}]}"},
			has: `"hostnames":["a.web.localhost"]`,
		},
		{
			name:      "what would get the environment's requests or deploy elsewhere",
			documents: []string{"HTTPRoute web spec: {}", "TargetGroupBinding web spec: {}", "Source web spec: {}", "PersistentVolume /web", "Namespace /shop"},
			lacks:     "kind",
		},
		{
			name: "addresses", documents: []string{service, ingress, formatSetting("u:p@api.shop:80 api-0.api.shop.svc.cluster.local https://shop.example/")},
			has: "u:p@api.shop-a:80 api-0.api.shop-a.svc.cluster.local https://a.shop.example/",
		},
		{
			name: "texts that are no addresses of it", documents: []string{service, ingress, formatSetting("api.shop.example me@shop.example other.shop https://other.shop shop.example.org")},
			has: `"api.shop.example me@shop.example other.shop https://other.shop shop.example.org"`,
		},
		{
			name:      "other spellings",
			documents: []string{service, ingress, formatSetting("_http._tcp.api.shop.svc.cluster.local SHOP.example https%3A%2F%2Fshop.example")},
			has:       "_http._tcp.api.shop-a.svc.cluster.local %2Fa.shop.example", lacks: "SHOP",
		},
		{
			name: "Services that are no documents", settings: render.Copies{Share: []string{"Service/shop/mail"}},
			documents: []string{formatSetting("pg-rw.shop.svc pg://pg-ro.shop/x cache.shop:6379 mail.shop.svc")},
			has:       "pg-rw.shop-a.svc pg://pg-ro.shop-a/x cache.shop-a:6379 mail.shop.svc",
		},
		{
			name:      "subjects",
			documents: []string{"RoleBinding r subjects: [{kind: Group, name: 'system:serviceaccounts:shop'}, {kind: User, name: 'system:serviceaccount:shop:web'}]"},
			has:       `"system:serviceaccounts:shop-a" "system:serviceaccount:shop-a:web"`,
		},
		{
			name:      "several namespaces",
			documents: []string{"Service data/db", formatDependency("service: {namespace: data, name: db}"), formatSetting("db.data.svc")},
			has:       "db.shop-a.svc", lacks: `"namespace":"data"`,
		},
		{
			name:      "selected namespaces",
			documents: []string{"NetworkPolicy p spec: {egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}]}]}"},
			has:       `"kubernetes.io/metadata.name":"shop-a"`,
		},
		{
			name: "shared neighbor", settings: render.Copies{Share: []string{"Service/shop/*"}}, documents: []string{formatDependency("service: {name: db}")},
			has: `"externalName":"db.shop.svc.cluster.local"`,
		},
		{
			name: "own Offer", documents: []string{"Offer db spec: {class: postgres, visibility: [public]}", formatDependency("class: postgres, instance: any")},
			has: `"where":{"namespace":"shop-a"}`, lacks: "public",
		},
		{name: "web host", documents: []string{formatDependency("external: {host: pay.example, ports: [443]}")}, has: "pay.example"},
		{name: "unneeded Secret", documents: []string{"Secret db stringData: {password: hunter2}"}, lacks: "hunter2"},
		{
			name: "exclusive resources",
			documents: []string{
				"Service web spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 80, nodePort: 30080}]}", "Service peers spec: {clusterIP: None}",
				"PersistentVolumeClaim data spec: {volumeName: production}", formatPod("containers: [{name: c, ports: [{containerPort: 80, hostPort: 8000}]}]"),
			},
			has: "NodePort None", lacks: "10.96.0.9 30080 production 8000",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			derived, err := deriveCopy(t, c.settings, c.documents...)
			if err != nil {
				t.Fatal(err)
			}

			text := joinDocuments(derived.Bundle.Documents)
			for want := range strings.FieldsSeq(c.has) {
				if !strings.Contains(text, want) {
					t.Errorf("the copy lacks %s:\n%s", want, text)
				}
			}
			for unwanted := range strings.FieldsSeq(c.lacks) {
				if strings.Contains(text, unwanted) {
					t.Errorf("the copy has %s:\n%s", unwanted, text)
				}
			}
		})
	}
}

func TestDeriveRejectsCollisions(t *testing.T) {
	const shared = " spec: {consumer: {kind: Deployment, name: web}, target: {class: postgres, instance: shared}}"

	for want, documents := range map[string][]string{
		"ConfigMap/settings is in both data and shop":     {"ConfigMap settings data: {a: b}", "ConfigMap data/settings data: {a: c}"},
		"PersistentVolumeClaim/files is in both":          {"PersistentVolumeClaim files", "PersistentVolumeClaim data/files"},
		"the instance postgres-shared is in both":         {"Dependency one" + shared, "Dependency data/two" + shared},
		"would also select the pods of Deployment/report": {"Service web spec: {selector: {app: web}}", "Deployment data/report spec: {template: {metadata: {labels: {app: web}}}}"},
		"a.example is one of the environment's":           {"Ingress web spec: {rules: [{host: example}, {host: a.example}]}"},
	} {
		if _, err := deriveCopy(t, render.Copies{}, documents...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	_, err := deriveCopy(t, render.Copies{Host: "${copy}.preview"}, "Ingress web spec: {rules: [{host: a.example}, {host: b.example}]}")
	if err == nil || !strings.Contains(err.Error(), "would both become") {
		t.Errorf("two hosts with one replacement: got %v", err)
	}
}

func TestDeriveWarns(t *testing.T) {
	for want, document := range map[string]string{
		"needs ConfigMap/page":             formatPod("volumes: [{name: v, configMap: {name: page}}]"),
		"needs PersistentVolumeClaim/data": formatPod("volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"),
		"add Service/shop/pg-rw":           "ConfigMap settings data: {url: pg-rw.shop.svc}",
		"names the Service data/db":        "ConfigMap settings data: {url: db.data.svc}",
	} {
		derived, err := deriveCopy(t, render.Copies{}, document)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(derived.Warnings, "\n"), want) {
			t.Errorf("got %q, want %q", derived.Warnings, want)
		}
	}
}

func TestDeriveBorrowsOnlySharedSecrets(t *testing.T) {
	derived, err := deriveCopy(t, render.Copies{}, podWithSecret)
	if err != nil || len(derived.Borrowed) > 0 || len(derived.Warnings) != 1 {
		t.Fatalf("without an entry: got %+v, %v", derived, err)
	}

	derived, err = deriveCopy(t, render.Copies{Share: []string{"Secret/*"}}, podWithSecret)
	if err != nil || !slices.Equal(derived.Borrowed, []string{"db"}) {
		t.Fatalf("with an entry: got %+v, %v", derived, err)
	}
}

func TestRewriteSecrets(t *testing.T) {
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	derived, err := deriveCopy(t, render.Copies{Share: []string{"Secret/db"}}, "Service db", "Secret db data: {url: "+encode("pg://u:p@db.shop.svc/x")+"}")
	if err != nil {
		t.Fatal(err)
	}

	documents := derived.Bundle.Documents
	if _, err := derived.RewriteSecrets(documents); err != nil {
		t.Fatal(err)
	}
	if text := joinDocuments(documents); !strings.Contains(text, encode("pg://u:p@db.shop-a.svc/x")) {
		t.Errorf("the Secret still leads to the environment:\n%s", text)
	}
}

func TestSplitShared(t *testing.T) {
	b := parseBundle(t,
		"CustomResourceDefinition /widgets.example.com spec: {group: example.com, names: {kind: Widget}}", "Widget w",
		"CustomResourceDefinition /gadgets.example.com spec: {group: example.com, names: {kind: Gadget}}",
		"ClusterRole /reader", "RoleBinding r roleRef: {kind: ClusterRole, name: reader}", "ClusterRole /writer")
	listNames := func(documents []render.Document) (names []string) {
		for _, d := range documents {
			names = append(names, d.Object.Name())
		}
		return names
	}

	s := SplitShared(b.Documents, nil, true)
	if !slices.Equal(listNames(s.Shared), []string{"widgets.example.com", "reader"}) || !slices.Equal(listNames(s.Own), []string{"w", "r"}) {
		t.Errorf("got shared %q and own %q", listNames(s.Shared), listNames(s.Own))
	}

	// Only the cluster may know that a kind has no namespace.
	s = SplitShared(b.Documents, []api.Kind{{Group: "example.com", Version: "v1", Kind: "Widget"}}, true)
	if !slices.Equal(listNames(s.Own), []string{"r"}) {
		t.Errorf("with a cluster-scoped Widget, got own %q", listNames(s.Own))
	}
}
