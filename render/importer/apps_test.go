package importer_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer"
)

// generator writes workloads in the many ways that people do.
type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// pickSome joins a random subset of the choices, in a random order.
func (g generator) pickSome(choices ...string) string {
	g.Shuffle(len(choices), func(i, j int) { choices[i], choices[j] = choices[j], choices[i] })
	return strings.Join(choices[:g.IntN(len(choices)+1)], ", ")
}

func (g generator) generatePod(name, restart string) string {
	container := g.pickSome(
		`command: [run, "$(A)"]`, `args: []`, `imagePullPolicy: Always`, `resources: {limits: {cpu: 1, memory: 1Gi}, requests: {cpu: 100m}}`,
		`securityContext: {runAsNonRoot: true, capabilities: {drop: [ALL]}`+g.pick("", ", procMount: Default")+`}`,
		`env: [`+g.pickSome(`{name: Z, value: "\\(x)"}`, `{name: A, value: "1\n2"}`, `{name: A, value: again}`, `{name: EMPTY}`, `{name: name, value: `+name+`}`,
			`{name: S, valueFrom: {secretKeyRef: {name: s, key: k}}}`, `{name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}`)+`]`,
		`envFrom: [{configMapRef: {name: `+name+`}, prefix: X_}]`,
		`ports: [`+g.pickSome(`{containerPort: 8080`+g.pick("", ", name: http", ", name: http, protocol: TCP")+`}`, `{containerPort: 53, name: dns, protocol: UDP}`)+`]`,
		`readinessProbe: `+g.pick(`{httpGet: {path: /, port: http}}`, `{httpGet: {port: 8080}}`, `{tcpSocket: {port: 8080}, periodSeconds: 2}`),
		`livenessProbe: {exec: {command: [ok]}`+g.pick("", ", terminationGracePeriodSeconds: 1")+`}`,
		`volumeMounts: [`+g.pickSome(`{name: tmp, mountPath: /tmp}`, `{name: conf, mountPath: /c}`, `{name: data, mountPath: /d, subPath: x}`)+`]`)
	pod := g.pickSome(`serviceAccountName: `+g.pick(name, name+"-sa"), `terminationGracePeriodSeconds: 5`, `initContainers: [{name: init, image: i}]`,
		`securityContext: {fsGroup: 1000, runAsUser: 1000, runAsGroup: 1000}`,
		`volumes: [`+g.pickSome(`{name: tmp, emptyDir: {}}`, `{name: conf, configMap: {name: `+name+g.pick("", ", defaultMode: 256")+`}}`, `{name: data, persistentVolumeClaim: {claimName: `+name+`}}`)+`]`)
	return fmt.Sprintf(`{%scontainers: [{name: %s, image: registry.example.com/some/team/%s, %s}%s], %s}`,
		restart, g.pick(name, "main"), name, container, g.pick("", "", ", {name: side, image: s}"), pod)
}

func (g generator) generateApp(name string) (documents []string) {
	selector := g.pick("app: "+name, "app.kubernetes.io/name: "+name, "app: "+name+", tier: a")
	namespace := g.pick("", "", ", namespace: shop")
	add := func(version, kind, name, body string) {
		labels := g.pick("", ", labels: {"+selector+"}", ", labels: {team: x, "+selector+"}")
		documents = append(documents, fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s%s%s}, %s}", version, kind, name, namespace, labels, body))
	}
	metadata := "metadata: {labels: {" + selector + g.pick("", ", team: x") + "}}, "
	replicated := "selector: {matchLabels: {" + selector + "}}, " + g.pick("", "replicas: 1, ", "replicas: 0, ") + "template: {" + metadata + "spec: " + g.generatePod(name, "") + "}"
	job := g.pick("", "backoffLimit: 3, ", "backoffLimit: 0, ") + "template: {" + g.pick("", metadata) + "spec: " + g.generatePod(name, "restartPolicy: "+g.pick("Never", "OnFailure")+", ") + "}"
	storage := "spec: {accessModes: [" + g.pick("ReadWriteOnce", "ReadWriteMany", "ReadWriteOnce, ReadOnlyMany") + "], resources: {requests: {storage: 1Gi}}}"
	kind := g.pick("Deployment", "Deployment", "Deployment", "StatefulSet", "Job", "CronJob")
	switch kind {
	case "Deployment":
		add("apps/v1", kind, name, "spec: {"+replicated+"}")
	case "StatefulSet":
		add("apps/v1", kind, name, "spec: {serviceName: "+name+", "+g.pick("", "volumeClaimTemplates: [{metadata: {name: data}, "+storage+"}], ")+replicated+"}")
	case "Job":
		add("batch/v1", kind, name, "spec: {"+job+"}")
	default:
		add("batch/v1", kind, name, `spec: {schedule: "@daily", `+g.pick("", "concurrencyPolicy: Forbid, ", "suspend: false, ")+"jobTemplate: {spec: {"+job+"}}}")
	}
	service := g.pick(name, name, name+"-svc")
	ports := g.pick("{port: 80}", "{port: 80, targetPort: 8080, name: web}", "{port: 80, targetPort: http, name: http, protocol: TCP}", "{port: 80, targetPort: http}",
		"{name: http, port: 80, targetPort: 8080}, {name: dns, port: 53, protocol: UDP}")
	for _, d := range [][4]string{
		{"v1", "Service", service, "spec: {selector: {" + selector + "}, " + g.pick("", "type: LoadBalancer, ", "type: NodePort, ", "clusterIP: None, ") + "ports: [" + ports + "]}"},
		{"v1", "ServiceAccount", g.pick(name, name+"-sa"), g.pick("", "automountServiceAccountToken: false")},
		{"v1", "ConfigMap", name, g.pick("data: {a: b}", "binaryData: {a: Yg==}")},
		{"v1", "PersistentVolumeClaim", name, storage},
		{"policy/v1", "PodDisruptionBudget", name, "spec: {minAvailable: 1, selector: {matchLabels: {" + selector + "}}}"},
		{g.pick("autoscaling/v2", "autoscaling/v1"), "HorizontalPodAutoscaler", name, "spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: " + kind + ", name: " + name + "}}"},
		{"networking.k8s.io/v1", "Ingress", name, "spec: {rules: [{host: a.example, http: {paths: [{path: /, pathType: " + g.pick("Prefix", "Prefix", "Exact") +
			", backend: {service: {name: " + service + ", port: " + g.pick("{number: 80}", "{name: http}") + "}}}]}}]}"},
		{"writ.dev/v1alpha1", "Dependency", name + "-db", "spec: {consumer: {kind: " + kind + ", name: " + name + "}, target: {service: {name: db, ports: [" + g.pick("sql", "5432") + "]}}}"},
	} {
		if d[1] == "Service" && g.IntN(5) > 0 || g.IntN(2) == 0 {
			add(d[0], d[1], d[2], d[3])
		}
	}
	return documents
}

// TestVariedWorkloadsRoundTrip also fails if a workload falls back to plain CUE, which
// would round-trip too.
func TestVariedWorkloadsRoundTrip(t *testing.T) {
	var all bytes.Buffer
	for seed := range uint64(4) {
		g, dir := generator{rand.New(rand.NewPCG(seed, 1))}, t.TempDir()
		var documents []string
		for _, name := range []string{"web", "app", "secret", "shared", "if", "my-db", "service", "main"} {
			documents = append(documents, g.generateApp(name)...)
		}
		if err := os.WriteFile(filepath.Join(dir, "in.yaml"), []byte(strings.Join(documents, "\n---\n")), 0o644); err != nil {
			t.Fatal(err)
		}
		r, err := importer.Import(t.Context(), importer.Options{Paths: []string{filepath.Join(dir, "in.yaml")}, Dir: filepath.Join(dir, "out")})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if len(r.Notes) > 0 {
			t.Errorf("seed %d: %s", seed, strings.Join(r.Notes, "\n"))
		}
		var rendered [2][]byte
		for i, entry := range []string{"in.yaml", "."} {
			b, err := frontend.Render(t.Context(), render.Options{FS: os.DirFS([]string{dir, filepath.Join(dir, "out")}[i]), Entry: entry})
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			rendered[i] = b.JSONLines()
		}
		if !bytes.Equal(rendered[0], rendered[1]) {
			t.Errorf("seed %d: the documents differ", seed)
		}
		for _, name := range r.Files {
			text, _ := os.ReadFile(name)
			all.Write(text)
		}
	}
	for _, want := range []string{"#App", "#Worker", "#StatefulApp", "#Job", "#CronJob", "#Claim", "#Config", "_common", "\tenv:", "\tprobes:", "\tingress:", "\tdependencies:", "\tdisruptionBudget:"} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no generated file has %q", want)
		}
	}
}

// TestLaterVariableKeepsItsPlace imports variables that the library would reorder.
func TestLaterVariableKeepsItsPlace(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: a}, spec: {template: {spec: {restartPolicy: Never,
  containers: [{name: a, image: a, env: [{name: A, value: $(B)}, {name: B, value: b}]}]}}}}`

	dir := t.TempDir()
	input := filepath.Join(dir, "in.yaml")
	if err := os.WriteFile(input, []byte(job), 0o644); err != nil {
		t.Fatal(err)
	}

	r, err := importer.Import(t.Context(), importer.Options{Paths: []string{input}, Dir: filepath.Join(dir, "out")})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Notes) > 0 {
		t.Errorf("the Job did not become an app: %s", strings.Join(r.Notes, "\n"))
	}
}
