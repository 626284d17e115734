package render

import (
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"
)

// completeProjectFile sets every field.
const completeProjectFile = `
name: shop
edition: 2027
namespace: shop
inputs: {size: 1.30, flags: {code: "[1]"}}
units:
  apps: "apps/*"
  cache:
    entry: charts/redis
    namespace: cache
    inputs: {a: b}
    helm:
      values: [redis.yaml]
      environments: {prod: {values: [redis-prod.yaml]}}
      release: cache
      kubeVersion: 1.30
      apiVersions: [monitoring.coreos.com/v1]
      skipCRDs: true
      skipSchemaValidation: true
  my-queue:
    chart: {repository: "oci://registry.example/charts/", name: nats, version: 1.2.3}
    patches:
    - priority.yaml
    - {path: ops.yaml, target: {group: apps, version: v1, kind: StatefulSet, namespace: a, labelSelector: a=b, annotationSelector: c}}
    environments: {prod: {patches: [{patch: {spec: {replicas: 2}}, target: {name: "nats-.*"}, optional: true}]}}
environments:
  dev:
  prod:
    units: [apps]
    target: kube
    context: prod
    server: https://prod.example:6443
    kubeVersion: "1.34"
    providers:
      postgres: {service: "db.example.com:5432", secret: db, keys: {password: pw}, entries: {database: shop}, uriSuffix: /shop}
      search: {class: other, params: {size: 3}}
    kubernetes: {prometheus: {service: "monitoring/prometheus:9090", selector: {app: prometheus}}}
images:
  web: {go: ./web}
  api: {context: ./api, dockerfile: Dockerfile.prod, target: runtime, args: {A: b}}
platform: linux/arm64
registry: registry.example.com/team
policies: [policies/base.yaml]
schemas: [crds]
protectData: false
protectAvailability: false
modcache: .cue-cache
jpath: [jsonnet]
jsonnet: go-jsonnet
cue: whole
kubernetes:
  dependencies: enforce
  hosts: cilium
  probeImage: mirror.example/busybox:1
  clusterCIDRs: [10.0.0.0/8]
  dns: kube-system/kube-dns
  gateway: edge/public/https
  services: {bank/ledger: {selector: {app: ledger}, cidrs: [192.0.2.0/24], ports: ["80:8080", 53]}}
  callers: {edge: {namespace: traefik, routes: true, to: ["web:9090"]}}
  prometheus: {url: "https://mimir.example.com/prom", secret: login, tenant: 7, tenantHeader: Tenant, labels: {release: stack}}
  facts: {ingressClasses: {edge: k8s.io/ingress-nginx}, mesh: none, meshNamespace: istio-system, podSecurity: baseline}
copies: {host: "${name}-${copy}.preview.example", share: [provider/s3]}
repository: {roots: [clusters/*], exclude: [talos], charts: {web: {prod: [web/prod.yaml]}}, plugins: {mine: kustomize}}
limits: {time: 30s, memory: 1GiB, stack: 1000}
lint: {ignore: [{rule: UnreadFile, files: [docs], reason: examples}]}
`

func TestReadsEveryField(t *testing.T) {
	for _, row := range ListProjectFields() {
		name, _, _ := strings.Cut(strings.TrimSpace(row.Syntax), " ")
		if name != "entry:" && !strings.Contains(completeProjectFile, name) || row.Doc == "" {
			t.Errorf("%s lacks a description, or this test does not set it", name)
		}
	}

	p, err := ParseProject([]byte(completeProjectFile))
	if err != nil {
		t.Fatal(err)
	}

	cache, queue := p.Units[1], p.Units[2]
	for got, want := range map[string]string{
		p.Inputs["size"] + " " + cache.Helm.KubeVersion: "1.30 1.30",
		p.Code[0]:                    "flags",
		cache.HelmValues["prod"][0]:  "redis-prod.yaml",
		queue.Helm.Remote.Repository: "oci://registry.example/charts",
		string(queue.EnvironmentPatches["prod"][0].Inline[0].AppendJSON(nil)): `{"spec":{"replicas":2}}`,
		strings.Join(p.PatchFiles, " "):                                       "priority.yaml ops.yaml",
		p.Repository.Releases[0].Chart + " " + p.Repository.Releases[0].Name:  "web prod",
		p.Kubernetes.Callers["edge"].To[0].Pos.File:                           ProjectFile,
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestSchemaAgreesWithReader lets a library judge project files by the generated schema.
func TestSchemaAgreesWithReader(t *testing.T) {
	convert := func(text []byte) (v any) {
		if err := yaml.Unmarshal(text, &v); err != nil {
			t.Fatal(err)
		}
		return v
	}

	text, err := yaml.Marshal(BuildProjectSchema())
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("schema.json", convert(text)); err != nil {
		t.Fatal(err)
	}
	schema := compiler.MustCompile("schema.json")

	for text, isValid := range map[string]bool{
		completeProjectFile: true,
		"":                  true,
		"repository:":       true,
		"nam: a":            false,
		"kubernetes:":       false,
		"units: [a]":        false,
		"units: {a: {entry: a, helm: {values: a}}}": false,
		"units: {a: {chart: {name: a}}}":            false,
		"inputs: {a: {}}":                           false,
		"protectData: 1":                            false,
		"environments: {a: {target: nomad}}":        false,
		"environments: {a: {kubernetes: {a: b}}}":   false,
	} {
		_, readErr := ParseProject([]byte(text))
		schemaErr := schema.Validate(convert([]byte(text)))
		if (readErr == nil) != isValid || (schemaErr == nil) != isValid {
			t.Errorf("%.60q: the reader says %v, and the schema %v", text, readErr, schemaErr)
		}
	}
}
