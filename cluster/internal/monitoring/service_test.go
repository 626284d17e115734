package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// fixture is a real registry and Service. Its pods are HTTP servers on loopback.
type fixture struct {
	*Service
	t      *testing.T
	client *registry.Client
	now    time.Time

	mu      sync.Mutex
	pods    map[string]http.HandlerFunc // by NAMESPACE/NAME
	reports map[string]api.MetricsReport
}

func newFixture(t *testing.T, webhooks ...string) *fixture {
	state := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: state, Proposer: store.Local(state)})
	f := &fixture{t: t, now: time.Now().Truncate(time.Minute).Add(-30 * time.Minute), pods: map[string]http.HandlerFunc{}, reports: map[string]api.MetricsReport{"n1": {}, "n2": {}}}
	f.check(err)
	f.client = r.As(registry.System)
	f.check(f.client.Bootstrap(t.Context()))
	f.open(Options{
		Store: series.Options{Dir: t.TempDir()}, State: state, Nodes: f, Env: controller.Env{Client: f.client},
		IsLeader: func() bool { return true }, Webhooks: webhooks,
	})
	for _, name := range []string{"a", "b"} {
		f.create(api.Namespace, "", name, "")
	}
	for name := range f.reports {
		f.create(api.Node, "", name, "")
	}
	return f
}

func (f *fixture) open(o Options) {
	s, err := Open(o)
	f.check(err)
	f.Service = s
	f.t.Cleanup(s.Close)
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) ReadMetrics(_ context.Context, node string) (api.MetricsReport, error) {
	if report, ok := f.reports[node]; ok {
		return report, nil
	}
	return api.MetricsReport{}, errors.New("unreachable")
}

func (f *fixture) DialPod(_ context.Context, pod *corev1.Pod, _ int32) (net.Conn, error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		serve := f.pods[pod.Namespace+"/"+pod.Name]
		f.mu.Unlock()
		serve(w, r)
	}))
	f.t.Cleanup(server.Close)
	return net.Dial("tcp", server.Listener.Addr().String())
}

func (f *fixture) parse(k api.Kind, namespace, name, body string) object.Object {
	f.t.Helper()
	b, err := yaml.YAMLToJSON(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %q}, %s}", k.APIVersion(), k.Kind, name, namespace, body))
	f.check(err)
	o, err := object.Parse(b)
	f.check(err)
	return o
}

func (f *fixture) create(k api.Kind, namespace, name, body string) object.Object {
	f.t.Helper()
	o, err := f.client.Create(f.t.Context(), f.parse(k, namespace, name, body))
	f.check(err)
	return o
}

func (f *fixture) setStatus(k api.Kind, namespace, name, status string) {
	f.t.Helper()
	live, err := f.client.Get(f.t.Context(), k.Key(namespace, name))
	f.check(err)
	tree := live.Tree()
	tree["status"] = f.parse(k, namespace, name, "status: {"+status+"}").Tree()["status"]
	o, err := object.FromTree(tree)
	f.check(err)
	_, err = f.client.UpdateStatus(f.t.Context(), o)
	f.check(err)
}

// addPod runs a pod on n1 that has a Monitor with these alerts.
func (f *fixture) addPod(namespace, name, alerts string) (uid string) {
	f.t.Helper()
	o := f.create(api.Pod, namespace, name, `spec: {nodeName: n1, containers: [{name: main, image: v1, ports: [{name: http, containerPort: 80}]}]}`)
	f.setContainer(namespace, name, `state: {running: {startedAt: "2020-01-01T00:00:00Z"}}`)
	f.create(api.MonitorKind, namespace, name, "spec: {workload: {kind: Pod, name: "+name+"}, metrics: {port: http}, alerts: {"+alerts+"}}")
	f.serve(namespace+"/"+name, "")
	return o.Meta().UID
}

func (f *fixture) setContainer(namespace, name, status string) {
	f.t.Helper()
	f.setStatus(api.Pod, namespace, name, "phase: Running, containerStatuses: [{name: main, image: v1, "+status+"}]")
}

func (f *fixture) serve(pod, metrics string) {
	f.handle(pod, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, metrics) })
}

func (f *fixture) handle(pod string, h http.HandlerFunc) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pods[pod] = h
}

func (f *fixture) runRounds(n int) {
	for range n {
		f.now = f.now.Add(alerting.Interval)
		f.runRound(f.t.Context(), f.now)
	}
}

// newCaller may see one namespace, or everything if it is "".
func newCaller(own string) Caller {
	return Caller{Name: own, Authorize: func(namespace string) error {
		if own != "" && namespace != own {
			return errors.New("forbidden")
		}
		return nil
	}}
}

func (f *fixture) get(caller, path string, form url.Values) (status int, body string) {
	w := httptest.NewRecorder()
	f.check(f.ServeQuery(w, httptest.NewRequest(http.MethodGet, api.PathPrometheus+"/api/v1/"+path+"?"+form.Encode(), nil), newCaller(caller)))
	return w.Code, w.Body.String()
}

// expectQuery wants the values of a query, separated by spaces, or a part of its error.
func (f *fixture) expectQuery(caller, expr, want string) {
	f.t.Helper()
	_, body := f.get(caller, "query", url.Values{"query": {expr}, "time": {fmt.Sprint(f.now.Unix())}})
	var answer envelope[struct {
		Result []struct{ Value [2]json.Number }
	}]
	f.check(json.Unmarshal([]byte(body), &answer))
	var got []string
	for _, r := range answer.Data.Result {
		got = append(got, r.Value[1].String())
	}
	if answer.Error == "" && strings.Join(got, " ") != want || answer.Error != "" && (want == "" || !strings.Contains(answer.Error, want)) {
		f.t.Errorf("%.200s: got %.500s, want %q", expr, body, want)
	}
}

func (f *fixture) listAlerts(caller string) (alerts []api.Alert) {
	w := httptest.NewRecorder()
	f.check(f.ServeAlerts(w, httptest.NewRequest(http.MethodGet, api.PathAlerts, nil), newCaller(caller)))
	f.check(json.Unmarshal(w.Body.Bytes(), &alerts))
	return alerts
}

// expectAlerts wants "NAME WORKLOAD STATE" of each.
func (f *fixture) expectAlerts(caller string, want ...string) {
	f.t.Helper()
	var got []string
	for _, a := range f.listAlerts(caller) {
		got = append(got, a.Name+" "+a.Workload+" "+a.State)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("got the alerts %q, want %q\n%v", got, want, f.listAlerts(caller))
	}
}

func (f *fixture) expectEvent(namespace, reason, text string) {
	f.t.Helper()
	events, err := controller.List[corev1.Event](f.t.Context(), f.client, api.EventKind, namespace)
	f.check(err)
	if !slices.ContainsFunc(events, func(e *corev1.Event) bool { return e.Reason == reason && strings.Contains(e.Message, text) }) {
		f.t.Errorf("no Event %s with %q among %v", reason, text, events)
	}
}

func TestNodesAreBelievedOnlyAboutTheirPods(t *testing.T) {
	f := newFixture(t)
	uid := f.addPod("a", "web", "")
	ingress := f.create(api.Ingress, "a", "front", `spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}`)
	f.create(api.Service, "a", "web", `spec: {selector: {app: web}, ports: [{port: 80}]}`)
	f.create(api.Deployment, "a", "site", `spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: v1}]}}}`)
	dependency := f.create(api.DependencyKind, "a", "db", `spec: {consumer: {kind: Pod, name: web}, target: {service: {name: web}}}`)
	f.reports["n1"] = api.MetricsReport{
		Containers:   []api.ContainerUsage{{PodUID: uid, Name: "main", CPUSeconds: 2, MemoryBytes: 7}},
		Dependencies: map[string]api.Traffic{dependency.Meta().UID: {Bytes: 11}},
		Requests:     []api.RequestCount{{IngressUID: ingress.Meta().UID, Service: "web", Responses: [5]uint64{4: 3}}},
	}
	f.reports["n2"] = api.MetricsReport{Containers: []api.ContainerUsage{{PodUID: uid, Name: "main", MemoryBytes: 999}}}
	f.runRounds(1)
	f.expectQuery("a", `container_memory_working_set_bytes{workload="web",pod="web",container="main"}`, "7")
	f.expectQuery("a", `writ_dependency_bytes_total{workload="web",dependency="db"}`, "11")
	f.expectQuery("a", `writ_ingress_requests_total{workload="site",code="5xx"}`, "3")
	f.expectQuery("a", "writ_node_up", "")
	f.expectQuery("", "writ_node_up", "1 1")
}

func TestKilledPodKeepsItsLimit(t *testing.T) {
	f := newFixture(t)
	for name, reason := range map[string]string{"killed": "OOMKilled", "failed": "Error"} {
		f.create(api.Pod, "a", name, `spec: {nodeName: n1, restartPolicy: Never, containers: [{name: main, image: v1, resources: {limits: {memory: 1Ki}}}]}`)
		f.setStatus(api.Pod, "a", name, `phase: Failed, containerStatuses: [{name: main, state: {terminated: {exitCode: 137, reason: `+reason+`}}}]`)
	}
	f.runRounds(1)
	f.expectQuery("a", "sum("+alerting.MetricLimits+")", "1024")
}
