package subset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// parseDocuments reads one document from each line.
func parseDocuments(t *testing.T, text string) (documents []render.Document) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(text)) {
		encoded, err := yaml.YAMLToJSON([]byte(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		o, err := object.Parse(encoded)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		documents = append(documents, render.Document{Object: o})
	}
	return documents
}

func formatDocument(apiVersion, kind, name, rest string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: shop, name: %s}, %s}\n", apiVersion, kind, name, rest)
}

func formatWorkload(apiVersion, kind, name, pod string) string {
	return formatDocument(apiVersion, kind, name, fmt.Sprintf("spec: {template: {metadata: {labels: {app: %s}}, spec: {%s}}}", name, pod))
}

func formatApp(name, pod string) string {
	service := formatDocument("v1", "Service", name, fmt.Sprintf("spec: {selector: {app: %s}, ports: [{port: 80}]}", name))
	return service + formatWorkload("apps/v1", "Deployment", name, pod)
}

func formatDependency(name, kind, consumer, target string) string {
	return formatDocument("writ.dev/v1alpha1", "Dependency", name, fmt.Sprintf("spec: {consumer: {kind: %s, name: %s}, target: {%s}}", kind, consumer, target))
}

var shop = formatApp("web", "volumes: [{name: v, configMap: {name: page}}]") +
	formatApp("api", "serviceAccountName: api") +
	formatApp("admin", "") +
	formatApp("search", "") +
	formatWorkload("batch/v1", "Job", "migrate", "") +
	formatWorkload("batch/v1", "Job", "smoke", "") +
	formatDependency("web-api", "Deployment", "web", "service: {name: backend}") +
	formatDependency("api-db", "Deployment", "api", "class: postgres, instance: shared") +
	formatDependency("migrate-db", "Job", "migrate", "class: postgres, instance: shared") +
	formatDependency("smoke-web", "Job", "smoke", "service: {name: web}") +
	formatDependency("smoke-admin", "Job", "smoke", "service: {name: admin}") +
	formatDependency("admin-search", "Deployment", "admin", "class: search, instance: any") +
	formatDocument("v1", "Service", "backend", "spec: {type: ExternalName, externalName: api.shop.svc.cluster.local}") +
	formatDocument("writ.dev/v1alpha1", "Offer", "search", "spec: {class: search, backend: {workload: {kind: Deployment, name: search}}}") +
	formatDocument("v1", "ConfigMap", "page", "data: {a: b}") +
	formatDocument("v1", "ConfigMap", "loose", "data: {a: b}") +
	formatDocument("v1", "ServiceAccount", "api", "") +
	formatDocument("rbac.authorization.k8s.io/v1", "Role", "reader", "") +
	formatDocument("rbac.authorization.k8s.io/v1", "RoleBinding", "reader", "roleRef: {kind: Role, name: reader, apiGroup: rbac.authorization.k8s.io}, subjects: [{kind: ServiceAccount, name: api}]") +
	formatDocument("autoscaling/v2", "HorizontalPodAutoscaler", "admin", "spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: admin}}") +
	formatDocument("policy/v1", "PodDisruptionBudget", "web", "spec: {selector: {matchLabels: {app: web}}}") +
	formatDocument("networking.k8s.io/v1", "Ingress", "all", "spec: {rules: [{host: a.example, http: {paths: [{path: /, backend: {service: {name: web}}}]}}, {host: b.example, http: {paths: [{path: /, backend: {service: {name: admin}}}]}}]}") +
	"{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: postgres}, spec: {blueprint: pg}}\n" +
	"{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: pg}}\n" +
	"{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: unused}}\n"

func narrowShop(t *testing.T, names ...string) (*render.Bundle, error) {
	s := &Selection{options: Options{Only: names}}
	return s.Narrow(&render.Bundle{Documents: parseDocuments(t, shop)})
}

func TestNarrow(t *testing.T) {
	const api = "Blueprint/pg ConfigMap/loose Dependency/api-db Dependency/migrate-db Deployment/api Job/migrate " +
		"Role/reader RoleBinding/reader Service/api ServiceAccount/api ServiceClass/postgres"

	for name, want := range map[string]string{
		"api":            api,
		"deployment/web": api + " ConfigMap/page Dependency/web-api Deployment/web Ingress/all PodDisruptionBudget/web Service/backend Service/web",
		"search":         "ConfigMap/loose Deployment/search Offer/search Service/search",
		"admin": "ConfigMap/loose Dependency/admin-search Deployment/admin Deployment/search HorizontalPodAutoscaler/admin " +
			"Ingress/all Offer/search Service/admin Service/search",
	} {
		t.Run(name, func(t *testing.T) {
			b, err := narrowShop(t, name)
			if err != nil {
				t.Fatal(err)
			}

			var got []string
			for _, d := range b.Documents {
				got = append(got, d.Object.Kind()+"/"+d.Object.Name())
			}
			slices.Sort(got)
			if diff := cmp.Diff(slices.Sorted(strings.FieldsSeq(want)), got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestNarrowKeepsJobThatUsesOnlySelectedWorkloads(t *testing.T) {
	b, err := narrowShop(t, "web", "admin")
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := b.Find(object.Key{Group: "batch", Kind: "Job", Namespace: "shop", Name: "smoke"}); !ok {
		t.Error("the Job smoke is left out")
	}
}

func TestNarrowTrimsIngress(t *testing.T) {
	b, err := narrowShop(t, "web")
	if err != nil {
		t.Fatal(err)
	}

	d, _ := b.Find(object.Key{Group: "networking.k8s.io", Kind: "Ingress", Namespace: "shop", Name: "all"})
	if text := string(d.Object.JSON()); !strings.Contains(text, "a.example") || strings.Contains(text, "b.example") {
		t.Errorf("got %s, want only the rule for web", text)
	}
}

func TestNarrowTrimsHTTPRoute(t *testing.T) {
	route := formatDocument("gateway.networking.k8s.io/v1", "HTTPRoute", "all", "spec: {rules: [{backendRefs: [{name: web}]}, {backendRefs: [{name: admin}]}]}")
	s := &Selection{options: Options{Only: []string{"web"}}}
	b, err := s.Narrow(&render.Bundle{Documents: parseDocuments(t, shop+route)})
	if err != nil {
		t.Fatal(err)
	}

	d, _ := b.Find(object.Key{Group: "gateway.networking.k8s.io", Kind: "HTTPRoute", Namespace: "shop", Name: "all"})
	if got := string(d.Object.MemberJSON("spec")); got != `{"rules":[{"backendRefs":[{"name":"web"}]}]}` {
		t.Errorf("got %s, want only the rule for web", got)
	}
}

func TestNarrowRejectsUnknownWorkload(t *testing.T) {
	if _, err := narrowShop(t, "serch"); err == nil || !strings.Contains(err.Error(), `no workload "serch"`) {
		t.Errorf("got error %v", err)
	}
}

func TestFindChanged(t *testing.T) {
	for _, c := range []struct{ name, old, next, want string }{
		{"nothing", "", "", ""},
		{"a mounted ConfigMap", "name: page}, data: {a: b}", "name: page}, data: {a: c}", "web"},
		{"a role", "kind: Role, metadata: {", "kind: Role, metadata: {labels: {a: b}, ", "api"},
		{"a class", "name: pg}}", "name: pg}, spec: {}}", "api migrate"},
		{"a removed Dependency", formatDependency("web-api", "Deployment", "web", "service: {name: backend}"), "", "web"},
		{"a provider, but not its consumer", "serviceAccountName: api", "serviceAccountName: api, hostname: h", "api"},
		{"a document of no workload", "name: loose}, data: {a: b}", "name: loose}, data: {}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			head := buildGraph(parseDocuments(t, strings.Replace(shop, c.old, c.next, 1)))
			var got []string
			for _, w := range head.findChanged(buildGraph(parseDocuments(t, shop)), func(object.Object) bool { return false }) {
				got = append(got, w.Name)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
