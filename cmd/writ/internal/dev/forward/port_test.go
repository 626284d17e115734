package forward

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const publicPortDocuments = `
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  type: LoadBalancer
  selector: {app: web}
  ports: [{port: 80}, {port: 53, protocol: UDP}]
---
apiVersion: v1
kind: Service
metadata: {name: api, namespace: shop}
spec:
  selector: {app: api}
  ports: [{name: rest, port: 3000}, {name: grpc, port: 3001}, {name: admin, port: 3002, targetPort: 9000}, {name: metrics, port: 9000}]
---
apiVersion: v1
kind: Service
metadata: {name: api, namespace: other}
spec:
  selector: {app: api}
  ports: [{name: rest, port: 3000}]
---
apiVersion: v1
kind: Service
metadata: {name: manual, namespace: shop}
spec:
  type: NodePort
  ports: [{port: 5432}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: front, namespace: shop}
spec:
  defaultBackend: {service: {name: web, port: {number: 80}}}
  rules:
  - http:
      paths:
      - {path: /absent, backend: {service: {name: absent, port: {number: 80}}}}
      - {path: /v1, backend: {service: {name: api, port: {name: rest}}}}
      - {path: /v2, backend: {service: {name: api, port: {number: 3000}}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: grpc, namespace: shop}
spec:
  rules: [{backendRefs: [{name: api, port: 3001}]}]
---
apiVersion: route.openshift.io/v1
kind: Route
metadata: {name: admin, namespace: shop}
spec:
  to: {name: api}
  port: {targetPort: admin}
`

func parseDocuments(t *testing.T, text string) []render.Document {
	t.Helper()

	var documents []render.Document
	for source := range strings.SplitSeq(text, "---\n") {
		data, err := yaml.YAMLToJSON([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := object.Parse(data)
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, render.Document{Object: parsed})
	}
	return documents
}

func TestHTTPRouteNamesItsPort(t *testing.T) {
	ports, _ := ListPublicPorts(parseDocuments(t, `
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {selector: {app: api}, ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: front, namespace: shop}
spec: {rules: [{matches: [{path: {value: /v1}}], backendRefs: [{name: api, port: 80}]}]}
`))

	want := []Port{{Namespace: "shop", Service: "api", Port: 80, Path: "/v1", Via: "HTTPRoute front"}}
	if diff := cmp.Diff(want, ports); diff != "" {
		t.Errorf("ports (-want +got):\n%s", diff)
	}
}

func TestListPublicPorts(t *testing.T) {
	ports, skipped := ListPublicPorts(parseDocuments(t, publicPortDocuments))

	wantPorts := []Port{
		{Namespace: "shop", Service: "web", Port: 80, Path: "/", Via: "Ingress front"},
		{Namespace: "shop", Service: "api", Port: 3000, Name: "rest", Path: "/v1", Via: "Ingress front"},
		{Namespace: "shop", Service: "api", Port: 3001, Name: "grpc"},
		{Namespace: "shop", Service: "api", Port: 3002, Name: "admin", Path: "/", Via: "Route admin"},
	}
	if diff := cmp.Diff(wantPorts, ports); diff != "" {
		t.Errorf("ports (-want +got):\n%s", diff)
	}

	wantSkipped := []string{
		"web:53 is not forwarded: port forwarding does not support UDP",
		"manual:5432 is not forwarded: the Service has no selector",
	}
	if diff := cmp.Diff(wantSkipped, skipped); diff != "" {
		t.Errorf("skipped (-want +got):\n%s", diff)
	}
}
