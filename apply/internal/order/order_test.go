package order

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/object"
)

func parse(t *testing.T, text string) object.Object {
	t.Helper()
	if text == "" {
		return object.Object{}
	}

	encoded, err := yaml.YAMLToJSON([]byte(strings.Replace(text, "metadata: {", "metadata: {namespace: shop, ", 1)))
	if err != nil {
		t.Fatal(err)
	}
	o, err := object.Parse(encoded)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// buildInput pairs documents by their keys. A pruned Deployment retires.
func buildInput(t *testing.T, live, desired []string) (in Input) {
	t.Helper()
	find := func(k object.Key) *Change {
		i := slices.IndexFunc(in.Changes, func(c Change) bool { return c.Key == k })
		if i < 0 {
			i = len(in.Changes)
			in.Changes = append(in.Changes, Change{Key: k})
		}
		return &in.Changes[i]
	}

	for _, text := range desired {
		o := parse(t, text)
		find(o.Key()).Desired = o
	}
	for _, text := range live {
		o := parse(t, text)
		c := find(o.Key())
		c.Live, c.Recorded = o, o
	}

	for i := range in.Changes {
		c := &in.Changes[i]
		c.IsWritten = c.Live.IsZero() || c.Desired.IsZero() || string(c.Live.MemberJSON("spec")) != string(c.Desired.MemberJSON("spec"))
		c.ReplacesPods = c.IsWritten && IsLongRunning(c.Live) && IsLongRunning(c.Desired)
		c.IsDeferred = c.Desired.IsZero() && IsLongRunning(c.Live)
	}
	return in
}

func formatWorkload(kind, name, image string, ready int) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, status: {replicas: 1, updatedReplicas: 1, readyReplicas: %d}, "+
		"spec: {selector: {matchLabels: {app: %[2]s}}, template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: main, image: %[4]s, "+
		"ports: [{name: http, containerPort: 8080}], readinessProbe: {tcpSocket: {port: http}}}]}}}}", kind, name, ready, image)
}

func formatDeployment(name, image string) string { return formatWorkload("Deployment", name, image, 1) }

func formatService(name string, port int) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: {app: %[1]s}, ports: [{name: http, port: %d, targetPort: http}]}}", name, port)
}

func formatDependency(kind, consumer, service string) string {
	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: %s-%s}, "+
		"spec: {consumer: {kind: %s, name: %[1]s}, target: {service: {name: %[2]s, ports: [http]}}}}", consumer, service, kind)
}

func compute(t *testing.T, in Input) Result {
	t.Helper()
	result, err := Compute(in)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// listStages returns the members of each stage that have a kind, by name.
func listStages(result Result, kind string) (stages [][]string) {
	for _, s := range result.Stages {
		names := []string{}
		for _, k := range s.Members {
			if k.Kind == kind {
				names = append(names, k.Name)
			}
		}
		stages = append(stages, names)
	}
	return stages
}

func TestConsumerWaitsForNewProviders(t *testing.T) {
	live := []string{formatDeployment("web", "v1")}
	desired := []string{
		formatDeployment("web", "v2"), formatDependency("Deployment", "web", "orders"),
		formatDeployment("orders", "v1"), formatService("orders", 80), formatDependency("Deployment", "orders", "stock"),
		formatDeployment("stock", "v1"), formatService("stock", 80),
	}

	result := compute(t, buildInput(t, live, desired))
	if diff := cmp.Diff([][]string{{"orders", "stock"}, {"web"}}, listStages(result, "Deployment")); diff != "" {
		t.Fatalf("the stages differ (-want +got):\n%s", diff)
	}
	if awaited := result.Stages[0].Awaited; len(awaited) != 2 {
		t.Errorf("web waits for %v, want both providers", awaited)
	}
}

func TestResumedConsumerWaitsForWhatItsNewProviderCalls(t *testing.T) {
	started := []string{
		formatDeployment("orders", "v1"), formatService("orders", 80), formatDependency("Deployment", "orders", "stock"),
		formatWorkload("Deployment", "stock", "v1", 0), formatService("stock", 80),
	}
	live := append([]string{formatDeployment("web", "v1")}, started...)
	desired := append([]string{formatDeployment("web", "v2"), formatDependency("Deployment", "web", "orders")}, started...)

	in := buildInput(t, live, desired)
	for i := range in.Changes[2:] {
		in.Changes[2+i].Recorded = object.Object{}
		in.Changes[2+i].IsFromAttempt = true
	}

	stages := compute(t, in).Stages
	if len(stages) != 2 || len(stages[0].Awaited) != 1 || stages[0].Awaited[0].Name != "stock" {
		t.Errorf("web does not wait for stock: %+v", stages)
	}
}

func TestOnlyCanaryWaitsForRepairOfProvider(t *testing.T) {
	for annotations, want := range map[string][][]string{"": nil, `writ.dev/canary: "{}"`: {{"api"}, {"web"}}} {
		buildVersion := func(image string) []string {
			web := strings.Replace(formatDeployment("web", image), "metadata: {", "metadata: {annotations: {"+annotations+"}, ", 1)
			return []string{web, formatDependency("Deployment", "web", "api"), formatWorkload("Deployment", "api", image, 0), formatService("api", 80)}
		}

		result := compute(t, buildInput(t, buildVersion("v1"), buildVersion("v2")))
		if diff := cmp.Diff(want, listStages(result, "Deployment")); diff != "" {
			t.Errorf("with the annotations {%s}, the stages differ (-want +got):\n%s", annotations, diff)
		}
	}
}

func formatClassDependency(variables string) string {
	return "{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: db}, spec: {consumer: {kind: Deployment, name: web}, target: {class: sql}, env: {" + variables + "}}}"
}

func TestInstancePrecedesConsumerUnlessItRestartsIt(t *testing.T) {
	for variables, stages := range map[string]int{"": 2, "HOST: host": 0} {
		in := buildInput(t, []string{formatDeployment("web", "v1")}, []string{formatDeployment("web", "v2"), formatClassDependency(variables)})
		if got := compute(t, in).Stages; len(got) != stages {
			t.Errorf("with the variables {%s}: got the stages %+v, want %d", variables, got, stages)
		}
	}
}

func TestClassOutlastsItsLastDependency(t *testing.T) {
	live := []string{formatDeployment("web", "v1"), formatClassDependency(""), "{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: sql}}"}
	if got := compute(t, buildInput(t, live, []string{formatDeployment("web", "v2")})).Deferred; len(got) != 2 {
		t.Errorf("it keeps %v, want the Dependency and its class", got)
	}
}

func TestEveryKindOfRouteWaitsForItsBackend(t *testing.T) {
	for kind, route := range map[string]string{
		"Ingress":        "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: entry}, spec: {defaultBackend: {service: {name: NAME, port: {number: 80}}}}}",
		"HTTPRoute":      "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: entry}, spec: {rules: [{backendRefs: [{name: NAME, port: 80}]}]}}",
		"HTTPProxy":      "{apiVersion: projectcontour.io/v1, kind: HTTPProxy, metadata: {name: entry}, spec: {routes: [{services: [{name: NAME, port: 80}]}]}}",
		"VirtualServer":  "{apiVersion: k8s.nginx.org/v1, kind: VirtualServer, metadata: {name: entry}, spec: {upstreams: [{name: main, service: NAME, port: 80}]}}",
		"VirtualService": "{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: entry}, spec: {hosts: [a.example.com], gateways: [edge], http: [{route: [{destination: {host: NAME}}]}]}}",
	} {
		t.Run(kind, func(t *testing.T) {
			buildVersion := func(name string) []string {
				return []string{formatDeployment(name, "v1"), formatService(name, 80), strings.ReplaceAll(route, "NAME", name)}
			}

			result := compute(t, buildInput(t, buildVersion("web"), buildVersion("front")))
			if diff := cmp.Diff([][]string{{}, {"entry"}}, listStages(result, kind)); diff != "" {
				t.Errorf("the stages differ (-want +got):\n%s", diff)
			}
			if len(result.Deferred) != 2 || len(result.Interruptions) > 0 {
				t.Errorf("it keeps %v, and interrupts %v", result.Deferred, result.Interruptions)
			}
		})
	}
}

func TestPortOfService(t *testing.T) {
	for image, isKept := range map[string]bool{"v2": true, "v1": false} {
		buildVersion := func(image string, port int) []string {
			return []string{formatDeployment("web", image), formatDependency("Deployment", "web", "api"), formatDeployment("api", "v1"), formatService("api", port)}
		}

		result := compute(t, buildInput(t, buildVersion("v1", 80), buildVersion(image, 81)))
		if (len(result.KeptPorts) == 1) != isKept || (len(result.Interruptions) == 0) != isKept || len(result.Stages) > 0 {
			t.Errorf("with the consumer's image %s: got %+v", image, result)
		}
	}
}

func TestPortOfFailedAttemptHasNoCallers(t *testing.T) {
	buildVersion := func(port int) []string {
		return []string{formatService("api", port), formatDeployment("api", "v1"), formatDeployment("web", "v1"), formatDependency("Deployment", "web", "api")}
	}
	in := buildInput(t, buildVersion(81), buildVersion(80))
	in.Changes[0].Recorded = in.Changes[0].Desired
	in.Changes[0].IsFromAttempt = true

	if got := compute(t, in).Interruptions; len(got) > 0 {
		t.Errorf("got the interruptions %v", got)
	}
}

func TestRenamedPortInterruptsOnlyKubernetes(t *testing.T) {
	live := []string{formatDeployment("api", "v1"), formatService("api", 80)}
	desired := []string{live[0], strings.Replace(live[1], "name: http", "name: web", 1)}

	for isKubernetes, count := range map[bool]int{true: 1, false: 0} {
		in := buildInput(t, live, desired)
		in.IsKubernetes = isKubernetes
		if got := compute(t, in).Interruptions; len(got) != count {
			t.Errorf("on Kubernetes: %t; got the interruptions %v", isKubernetes, got)
		}
	}
}

func formatBoundDependency(consumer, service string) string {
	return strings.Replace(formatDependency("Deployment", consumer, service), "spec: {", "spec: {env: {URL: url}, ", 1)
}

func TestForgottenDependencyIsAnnounced(t *testing.T) {
	for _, dependency := range []string{formatDependency("Deployment", "web", "api"), formatBoundDependency("web", "api")} {
		for _, image := range []string{"v1", "v2"} {
			live := []string{formatDeployment("web", "v1"), dependency, formatDeployment("api", "v1"), formatService("api", 80)}

			got := compute(t, buildInput(t, live, []string{formatDeployment("web", image), dependency})).Interruptions
			if len(got) != 1 || got[0].Reason != ReasonRemoved {
				t.Errorf("with the image %s and %s: got the interruptions %v", image, dependency, got)
			}
		}
	}
}

func TestMissingServiceComesWithReadyPods(t *testing.T) {
	live := []string{formatDeployment("web", "v1"), formatBoundDependency("web", "api")}
	desired := append([]string{formatDeployment("api", "v1"), formatService("api", 80)}, live...)

	result := compute(t, buildInput(t, live, desired))
	if diff := cmp.Diff([][]string{{}, {"api"}}, listStages(result, "Service")); diff != "" || len(result.Interruptions) > 0 {
		t.Errorf("the stages differ (-want +got):\n%s\nthe interruptions are %v", diff, result.Interruptions)
	}
}

func TestNewPortRestartsBoundConsumer(t *testing.T) {
	buildVersion := func(port int) []string {
		return []string{formatDeployment("web", "v1"), formatBoundDependency("web", "api"), formatDeployment("api", "v1"), formatService("api", port)}
	}

	if got := compute(t, buildInput(t, buildVersion(80), buildVersion(81))).Restarted; len(got) != 1 || got[0].Name != "web" {
		t.Errorf("it restarts %v, want web", got)
	}
}

func TestRemovedHostIsAnnounced(t *testing.T) {
	buildVersion := func(hosts string) []string {
		route := "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: entry}, spec: {hostnames: [" + hosts + "], rules: [{backendRefs: [{name: web, port: 80}]}]}}"
		return []string{route, formatDeployment("web", "v1"), formatService("web", 80)}
	}

	for hosts, count := range map[string]int{"b.example.com": 1, "a.example.com, b.example.com": 0, `"*.example.com"`: 0, "": 0} {
		got := compute(t, buildInput(t, buildVersion("a.example.com"), buildVersion(hosts))).Interruptions
		if len(got) != count || (count > 0 && !slices.Equal(got[0].Hosts, []string{"a.example.com"})) {
			t.Errorf("with the hosts [%s]: got the interruptions %v", hosts, got)
		}
	}
}

func formatRoute(name, host, service string) string {
	return fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s}, spec: {hostnames: [%s], rules: [{backendRefs: [{name: %s, port: 80}]}]}}", name, host, service)
}

func TestRouteOutlastsItsReplacementOfAnotherKind(t *testing.T) {
	const ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: a.example.com, " +
		"http: {paths: [{path: /, backend: {service: {name: web, port: {number: 80}}}}]}}]}}"
	route := formatRoute("web", "a.example.com", "web")
	app := []string{formatDeployment("web", "v1"), formatService("web", 80)}

	for name, c := range map[string]struct {
		live, desired []string
		deferred      int
	}{
		"to a Gateway":         {[]string{ingress}, []string{route}, 1},
		"back":                 {[]string{route}, []string{ingress}, 1},
		"after a failed apply": {[]string{ingress, route}, []string{route}, 1},
		"another host":         {[]string{ingress}, []string{formatRoute("web", "b.example.com", "web")}, 0},
		"the same kind":        {[]string{route}, []string{formatRoute("next", "a.example.com", "web")}, 0},
	} {
		got := compute(t, buildInput(t, slices.Concat(c.live, app), slices.Concat(c.desired, app))).Deferred
		if len(got) != c.deferred {
			t.Errorf("%s: it defers %v, want %d routes", name, got, c.deferred)
		}
	}
}

func TestNewRouteWaitsOnlyOnAServedHost(t *testing.T) {
	live := []string{formatRoute("web", "shop.example.com", "web"), formatDeployment("web", "v1"), formatService("web", 80)}

	for host, stages := range map[string]int{"shop.example.com": 2, `"*.example.com"`: 2, "": 2, "admin.example.com": 0} {
		desired := append([]string{formatRoute("admin", host, "admin"), formatDeployment("admin", "v1"), formatService("admin", 80)}, live...)
		if got := compute(t, buildInput(t, live, desired)).Stages; len(got) != stages {
			t.Errorf("with the host %s: got the stages %+v, want %d", host, got, stages)
		}
	}
}

func TestReversedDependencyChangesItsOldConsumerFirst(t *testing.T) {
	buildVersion := func(image, consumer, provider string) []string {
		return []string{
			formatDeployment("api", image), formatService("api", 80), formatDeployment("store", image), formatService("store", 80),
			formatDependency("Deployment", consumer, provider),
		}
	}

	result := compute(t, buildInput(t, buildVersion("v1", "api", "store"), buildVersion("v2", "store", "api")))
	if diff := cmp.Diff([][]string{{"api"}, {"store"}}, listStages(result, "Deployment")); diff != "" {
		t.Errorf("the stages differ (-want +got):\n%s", diff)
	}
}

func TestDroppedPortOutlastsItsCallers(t *testing.T) {
	useRPC := strings.NewReplacer("http", "rpc", "8080", "9090", "port: 80", "port: 90").Replace
	addRPC := strings.NewReplacer("containerPort: 8080}", "containerPort: 8080}, {name: rpc, containerPort: 9090}",
		"targetPort: http}", "targetPort: http}, {name: rpc, port: 90, targetPort: rpc}").Replace

	api := []string{formatDeployment("api", "v1"), formatService("api", 80)}
	callers := []string{formatDeployment("web", "v1"), formatDependency("Deployment", "web", "api")}
	desired := []string{useRPC(api[0]), useRPC(api[1]), formatDeployment("web", "v2"), useRPC(callers[1])}

	t.Run("the old pods serve the remaining port", func(t *testing.T) {
		result := compute(t, buildInput(t, append([]string{addRPC(api[0]), addRPC(api[1])}, callers...), desired))
		if diff := cmp.Diff([][]string{{"web"}, {"api"}}, listStages(result, "Deployment")); diff != "" {
			t.Fatalf("the stages differ (-want +got):\n%s", diff)
		}
		if !result.Stages[0].AwaitsOldPods || len(result.Interruptions) > 0 {
			t.Errorf("got %+v", result)
		}
	})

	t.Run("only the new pods serve it", func(t *testing.T) {
		got := compute(t, buildInput(t, append(api, callers...), desired)).Interruptions
		if len(got) != 1 || got[0].Reason != ReasonTargetPort || !strings.Contains(got[0].Hint, "remove it in a later apply") {
			t.Errorf("got the interruptions %v", got)
		}
	})
}

func TestTargetThatTheNewPodsLackIsAnnounced(t *testing.T) {
	live := []string{formatDeployment("api", "v1"), formatService("api", 80)}
	desired := []string{strings.ReplaceAll(live[0], "http", "web"), live[1]}

	got := compute(t, buildInput(t, live, desired)).Interruptions
	if len(got) != 1 || got[0].Reason != ReasonRemoved {
		t.Errorf("got the interruptions %v", got)
	}
}

func TestHookFollowsOnlyTheRepairOfItsProvider(t *testing.T) {
	for ready, isRepaired := range map[int]bool{0: true, 1: false} {
		buildVersion := func(image string) []string {
			return []string{formatWorkload("StatefulSet", "db", image, ready), formatService("db", 80), formatDependency("Job", "migrate", "db")}
		}
		in := buildInput(t, buildVersion("v1"), buildVersion("v2"))
		in.Hooks = []object.Object{parse(t, "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {spec: {restartPolicy: Never}}}}")}

		got := compute(t, in).Preparation
		if (len(got.Objects) == 1) != isRepaired || (len(got.Providers) == 1) != isRepaired {
			t.Errorf("with %d ready pods: got %+v", ready, got)
		}
	}
}

func TestHookFollowsTheNewPortThatOnlyItCalls(t *testing.T) {
	buildVersion := func(port int) []string {
		return []string{formatDeployment("db", "v1"), formatService("db", port), formatDependency("Job", "migrate", "db")}
	}
	in := buildInput(t, buildVersion(80), buildVersion(81))
	in.Hooks = []object.Object{parse(t, "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {spec: {restartPolicy: Never}}}}")}

	if got := compute(t, in).Widenings; len(got) != 1 || !got[0].AddsPorts || !got[0].IsForHooks {
		t.Errorf("got the widenings %+v", got)
	}
}

func TestUnknownKindMakesTheAnswerUnknown(t *testing.T) {
	buildVersion := func(name string) []string {
		return []string{
			formatDeployment(name, "v1"), formatService(name, 80),
			"{apiVersion: example.com/v1, kind: Tunnel, metadata: {name: entry}, spec: {to: " + name + "}}",
			"{apiVersion: example.com/v1, kind: Tunnel, metadata: {name: " + name + "}, spec: {to: elsewhere}}",
		}
	}

	got := compute(t, buildInput(t, buildVersion("web"), buildVersion("front"))).Interruptions
	if len(got) != 1 || got[0].Reason != ReasonUnknown {
		t.Errorf("got the interruptions %v", got)
	}
}

func TestInterruptionNamesItsDependents(t *testing.T) {
	buildVersion := func(image string) []string {
		return []string{
			"{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: entry}, spec: {hostnames: [shop.example.com], rules: [{backendRefs: [{name: web, port: 80}]}]}}",
			formatDeployment("web", "v1"), formatService("web", 80), formatDependency("Deployment", "web", "api"),
			formatDeployment("api", "v1"), formatService("api", 80), formatDependency("Deployment", "api", "db"),
			formatWorkload("StatefulSet", "db", image, 1), formatService("db", 80), formatDeployment("unrelated", "v1"),
		}
	}

	var got []string
	for _, i := range compute(t, buildInput(t, buildVersion("v1"), buildVersion("v2"))).Interruptions {
		got = append(got, fmt.Sprint(i.Reason, " ", i.Key.Name, i.Workloads, i.Hosts))
	}
	if diff := cmp.Diff([]string{"Restart db[Deployment.apps shop/api Deployment.apps shop/web] [shop.example.com]"}, got); diff != "" {
		t.Errorf("the interruptions differ (-want +got):\n%s", diff)
	}
}

func TestEditThatEndsRequests(t *testing.T) {
	const route = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: entry}, spec: {rules: [{host: a.test, http: {paths: [" +
		"{path: /, backend: {service: {name: web, port: {number: 80}}}}]}}]}}"
	service := strings.Replace(formatService("web", 80), "targetPort: http", "targetPort: 8080", 1)
	live := strings.Join([]string{formatDeployment("web", "v1"), service, route}, "\n")

	for name, c := range map[string]struct {
		edits   []string
		subject string
	}{
		"other target":           {[]string{"targetPort: 8080", "targetPort: 8081"}, "Service"},
		"other container port":   {[]string{"containerPort: 8080", "containerPort: 8081"}, "Service"},
		"no workload":            {[]string{formatDeployment("web", "v1") + "\n", ""}, "Service"},
		"missing backend":        {[]string{"service: {name: web", "service: {name: wbe"}, "Ingress"},
		"missing port":           {[]string{"number: 80", "number: 8080"}, "Ingress"},
		"renamed, missing port":  {[]string{"number: 80", "number: 8080", "name: entry", "name: front"}, "Ingress"},
		"port by its name":       {[]string{"number: 80", "name: http"}, ""},
		"another's backend":      {[]string{"service: {name: web", "service: {name: shared"}, ""},
		"no declared port":       {[]string{"ports: [{name: http, containerPort: 8080}], ", ""}, ""},
		"another, missing route": {[]string{"rules: [", "rules: [{host: b.test, http: {paths: [{backend: {service: {name: wbe}}}]}}, "}, ""},
	} {
		desired := strings.NewReplacer(c.edits...).Replace(live)
		in := buildInput(t, strings.Split(live, "\n"), strings.Split(desired, "\n"))
		in.MissingServices = []object.Key{{Kind: "Service", Namespace: "shop", Name: "wbe"}}

		var subjects []string
		for _, i := range compute(t, in).Interruptions {
			subjects = append(subjects, i.Key.Kind)
		}
		if got := strings.Join(subjects, ", "); got != c.subject {
			t.Errorf("%s: it interrupts %q, want %q", name, got, c.subject)
		}
	}
}
