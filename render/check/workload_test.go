package check_test

import (
	"strings"
	"testing"
)

type workloadCase struct {
	name, want string
	documents  []string
}

func runWorkloadCases(t *testing.T, cases []workloadCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { expectFinding(t, c.want, c.documents...) })
	}
}

// withContainer returns a pod whose container has these fields, and other documents.
func withContainer(fields string, others ...string) []string {
	return append([]string{webPod("", fields)}, others...)
}

func buildDeployment(name, spec, pod, container string) string {
	return manifest("apps/v1", "Deployment", name, "spec: {"+spec+" selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {"+
		pod+" containers: [{name: main, image: 'web:1', "+container+"}]}}}")
}

func buildAutoscaler(version, spec string) string {
	return manifest("autoscaling/"+version, "HorizontalPodAutoscaler", "web",
		"spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: 5, "+spec+"}")
}

func TestVariableReferences(t *testing.T) {
	const (
		unknownSource = "envFrom: [{secretRef: {name: elsewhere}}], "
		knownSource   = "envFrom: [{prefix: DB_, secretRef: {name: database}}], "
	)
	secret := manifest("v1", "Secret", "database", "stringData: {URL: hunter2}")
	dependency := manifest("writ.dev/v1alpha1", "Dependency", "api",
		"spec: {consumer: {kind: Deployment, name: web}, target: {external: {host: api.example.com, ports: [443]}}, env: {API_HOST: host}}")
	cronJob := manifest("batch/v1", "CronJob", "report",
		"spec: {schedule: '@daily', suspend: true, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: 'web:1', args: ['$(DAY)']}]}}}}}")
	workflow := manifest("writ.dev/v1alpha1", "Workflow", "nightly", "spec: {params: {DAY: today}, steps: {report: {cronJob: report}}}")

	runWorkloadCases(t, []workloadCase{
		{"later", "env[0].value: A refers to $(B), which is defined after it", withContainer("env: [{name: A, value: '$(B)$(B)'}, {name: B, value: b}]")},
		{"earlier", "", withContainer("env: [{name: B, value: b}, {name: A, value: '$(B)'}]")},
		{"escaped", "", withContainer("env: [{name: A, value: '$$(B)'}, {name: B, value: b}]")},
		{"itself", "PATH refers to itself", withContainer("env: [{name: PATH, value: '$(PATH):/app'}]")},
		{"itself, perhaps imported", "", withContainer(unknownSource + "env: [{name: A, value: '$(A):x'}]")},
		{"cycle", "A → B → C → A", withContainer("env: [{name: A, value: '$(B)'}, {name: B, value: '$(C)'}, {name: C, value: '$(A)'}]")},
		{"imported and redefined", "", withContainer(knownSource+"env: [{name: A, value: '$(DB_URL)'}, {name: DB_URL, value: b}]", secret)},
		{"not imported", "$(TOKEN) is not defined", withContainer(knownSource+"env: [{name: A, value: '$(TOKEN)'}]", secret)},
		{"perhaps imported", "", withContainer(unknownSource + "env: [{name: A, value: '$(TOKEN)'}]")},
		{"typo", "use $(PASSWORD)", withContainer(unknownSource + "env: [{name: PASSWORD, value: a}, {name: A, value: '$(PASWORD)'}]")},
		{"service variables", "", withContainer("args: ['$(REDIS_SERVICE_HOST)', '$(REDIS_PORT)', '$(REDIS_PORT_6379_TCP_ADDR)']")},
		{"no service links", "$(REDIS_SERVICE_HOST) is not defined", []string{webPod("enableServiceLinks: false,", "args: ['$(KUBERNETES_SERVICE_HOST)', '$(REDIS_SERVICE_HOST)']")}},
		{"arguments see all variables", "", withContainer("args: ['$(B)'], env: [{name: B, value: b}]")},
		{"undefined in an argument", "args[0]: $(LEVEL) is not defined", withContainer("args: ['--level=$(LEVEL)']")},
		{"shell script", "", withContainer("command: [sh, -c, 'echo $(hostname) $(date +%s) $((1+2)) $(CC)'], env: [{name: HOSTNAME, value: a}]")},
		{"typo in a shell script", "use $(TARGET)", withContainer("command: [sh, -c, 'echo $(TARGT)'], env: [{name: TARGET, value: a}]")},
		{"init container", "initContainers[0].env[0].value", []string{webPod("initContainers: [{name: i, image: 'i:1', env: [{name: A, value: '$(A)'}]}],", "")}},
		{"subPathExpr", "subPathExpr: $(POD) is not defined", []string{webPod("volumes: [{name: v, emptyDir: {}}],", "volumeMounts: [{name: v, mountPath: /v, subPathExpr: '$(POD)'}]")}},
		{"dependency", "", []string{buildDeployment("web", "", "", "env: [{name: A, value: '$(API_HOST)'}]"), dependency}},
		{"CronJob", "jobTemplate.spec.template.spec.containers[0].args[0]", []string{cronJob}},
		{"workflow parameter", "", []string{cronJob, workflow}},
	})
}

func TestProbePorts(t *testing.T) {
	const probe = "readinessProbe: {httpGet: {port: 8008}}"
	settings := manifest("v1", "ConfigMap", "settings", "data: {app.conf: 'listen 8008;'}")

	runWorkloadCases(t, []workloadCase{
		{"HTTP", "readinessProbe.httpGet.port: no container of the pod declares port 8008", withContainer(probe)},
		{"TCP", "livenessProbe.tcpSocket.port", withContainer("livenessProbe: {tcpSocket: {port: 81}}")},
		{"gRPC", "startupProbe.grpc.port", withContainer("startupProbe: {grpc: {port: 81}}")},
		{"hook", "lifecycle.preStop.httpGet.port", withContainer("lifecycle: {preStop: {httpGet: {port: 81}}}")},
		{"name", `no port named "htp"`, withContainer("readinessProbe: {httpGet: {port: htp}}")},
		{"name in a hook", `no port named "htp"`, withContainer("lifecycle: {preStop: {httpGet: {port: htp}}}")},
		{"declared", "", withContainer("readinessProbe: {httpGet: {port: 80}}")},
		{"declared by a sidecar", "", []string{webPod("initContainers: [{name: s, image: 's:1', ports: [{containerPort: 8008}]}],", probe)}},
		{"no ports", "", []string{buildDeployment("web", "", "", probe)}},
		{"other host", "", withContainer("readinessProbe: {httpGet: {host: a.example, port: 81}}")},
		{"set by a flag", "", withContainer("args: ['--health=:8008'], " + probe)},
		{"part of another number", "port 8008", withContainer("args: ['--health=:18008'], " + probe)},
		{"set by a file", "", []string{settings, webPod("volumes: [{name: v, configMap: {name: settings}}],", "volumeMounts: [{name: v, mountPath: /v}], "+probe)}},
		{"target port of a Service", `has a port named "htp"`, []string{plainPod, strings.Replace(frontendService, "port: 80", "port: 80, targetPort: htp", 1)}},
	})
}

func TestCommandWords(t *testing.T) {
	runWorkloadCases(t, []workloadCase{
		{"command line", "command[0]: the command line is one word", withContainer("command: ['python app.py --port 8080']")},
		{"absolute path", "one word", withContainer("command: ['/bin/sh -c', date]")},
		{"relative argument", "one word", withContainer("command: ['/usr/bin/python src/app.py']")},
		{"probe", "livenessProbe.exec.command[0]", withContainer("livenessProbe: {exec: {command: ['cat /tmp/ok']}}")},
		{"script", "", withContainer("command: [sh, -c, 'python app.py']")},
		{"argument of an entry point", "", withContainer("args: ['python app.py']")},
		{"path with a space", "", withContainer("command: ['/opt/My App/run']")},
		{"Windows path", "", withContainer(`command: ['C:\Program Files\My App.exe']`)},
	})
}

func TestObjectsAsText(t *testing.T) {
	const secret = `{"secret": {"key": "password", "name": "db"}}`
	withValue := func(value string) []string { return withContainer("env: [{name: URL, value: '" + value + "'}]") }

	runWorkloadCases(t, []workloadCase{
		{"concatenated", "$(DB_PASSWORD)", withValue("postgres://app:" + secret + "@localhost/app")},
		{"whole value", "JSON text of a reference", withValue(secret)},
		{"argument", "args[0]: contains the JSON text", withContainer(`args: ['--level={"configMap":{"key":"level","name":"settings"}}']`)},
		{"field", "JSON text of a reference", withValue(`id-{"field": "metadata.name"}`)},
		{"Kubernetes' form", "JSON text of a reference", withValue(`x{"secretKeyRef": {"key": "a", "name": "b"}}`)},
		{"object as a host", "JSON text of an object", withValue(`http://{"name": "api"}:80`)},
		{"JSON setting", "", withValue(`{"secret": {"length": 32}, "field": "name"}`)},
		{"member of a JSON setting", "", withValue(`{"auth": ` + secret + `}`)},
		{"JSON in a query", "", withValue(`http://a.example?q={"name": "api"}`)},
	})
}

func TestAutoscalerRequests(t *testing.T) {
	const (
		requests = "resources: {requests: {cpu: 100m}}"
		sidecar  = "initContainers: [{name: log, image: 'log:1', restartPolicy: Always}],"
		onMemory = "metrics: [{type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 70}}}]"
	)
	bare := buildDeployment("web", "", "", "")
	onCPU := buildAutoscaler("v2", "")
	onContainer := func(name string) string {
		return buildAutoscaler("v2", "metrics: [{type: ContainerResource, containerResource: {container: "+name+", name: cpu, target: {type: Utilization, averageUtilization: 70}}}]")
	}
	limitRange := func(name, limit string) string {
		return manifest("v1", "LimitRange", name, "spec: {limits: [{type: Container, "+limit+": {cpu: 1}}]}")
	}

	runWorkloadCases(t, []workloadCase{
		{"default metric", "container main of Deployment web has no cpu request", []string{bare, onCPU}},
		{"version 1", "no cpu request", []string{bare, buildAutoscaler("v1", "targetCPUUtilizationPercentage: 70")}},
		{"other resource", "no memory request", []string{buildDeployment("web", "", "", requests), buildAutoscaler("v2", onMemory)}},
		{"request", "", []string{buildDeployment("web", "", "initContainers: [{name: i, image: 'i:1'}],", requests), onCPU}},
		{"limit", "", []string{buildDeployment("web", "", "", "resources: {limits: {cpu: 1}}"), onCPU}},
		{"sidecar", "container log", []string{buildDeployment("web", "", sidecar, requests), onCPU}},
		{"one container", "", []string{buildDeployment("web", "", sidecar, requests), onContainer("main")}},
		{"one container without a request", "container main", []string{bare, onContainer("main")}},
		{"unknown container", `no container named "mian"`, []string{bare, onContainer("mian")}},
		{"injected container", "", []string{bare, onContainer("istio-proxy")}},
		{"default request", "", []string{bare, onCPU, limitRange("r", "defaultRequest")}},
		{"maximum as the default", "", []string{bare, onCPU, limitRange("r", "max")}},
		{"default in another namespace", "no cpu request", []string{bare, onCPU, limitRange("other/r", "default")}},
		{"absolute target", "", []string{bare, buildAutoscaler("v2", "metrics: [{type: Resource, resource: {name: cpu, target: {type: AverageValue, averageValue: 1}}}]")}},
	})
}

func TestDisruptionBudgets(t *testing.T) {
	budget := func(spec string) string {
		return manifest("policy/v1", "PodDisruptionBudget", "web", "spec: {selector: {matchLabels: {app: web}}, "+spec+"}")
	}
	replicas := func(name, count string) string { return buildDeployment(name, "replicas: "+count+",", "", "") }
	scaled := buildDeployment("web", "", "", "resources: {requests: {cpu: 1}}")
	daemonSet := strings.Replace(scaled, "Deployment", "DaemonSet", 1)
	scaledObject := manifest("keda.sh/v1alpha1", "ScaledObject", "web", "spec: {scaleTargetRef: {name: web}, minReplicaCount: 3}")

	runWorkloadCases(t, []workloadCase{
		{"default replicas", ".spec.minAvailable: allows no eviction", []string{scaled, budget("minAvailable: 1")}},
		{"spare replica", "", []string{replicas("web", "2"), budget("minAvailable: 1")}},
		{"percentage rounds up", "allows no eviction", []string{replicas("web", "3"), budget("minAvailable: 70%")}},
		{"percentage with a spare replica", "", []string{replicas("web", "4"), budget("minAvailable: 70%")}},
		{"none unavailable", ".spec.maxUnavailable", []string{replicas("web", "3"), budget("maxUnavailable: 0")}},
		{"small percentage unavailable", "", []string{replicas("web", "1"), budget("maxUnavailable: 1%")}},
		{"two workloads", "", []string{replicas("web", "1"), replicas("canary", "1"), budget("minAvailable: 1")}},
		{"stopped workload", "", []string{replicas("web", "0"), budget("minAvailable: 1")}},
		{"autoscaler's minimum", "minimum", []string{scaled, buildAutoscaler("v2", "minReplicas: 2"), budget("minAvailable: 2")}},
		{"below the autoscaler's minimum", "", []string{scaled, buildAutoscaler("v2", "minReplicas: 2"), budget("minAvailable: 1")}},
		{"other autoscaler", "", []string{scaled, scaledObject, budget("minAvailable: 1")}},
		{"unknown number of pods", "", []string{daemonSet, budget("minAvailable: 1")}},
		{"all of an unknown number", "allows no eviction", []string{daemonSet, budget("minAvailable: 100%")}},
	})
}
