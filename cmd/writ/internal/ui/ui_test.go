package ui

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/writ-dev/writ/render/frontend"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	cluster "github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/render"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fixture is a real server without nodes. A test may answer some of the page's requests itself.
type fixture struct {
	testing.TB
	client    *client.Client
	transport http.RoundTripper
	// answers has handlers by the suffix of a path.
	answers sync.Map
}

func newFixture(t testing.TB) *fixture {
	s := must(cluster.New(cluster.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"}))
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	<-s.Ready()
	config, roots := must(client.LoadKubeconfig(s.AdminKubeconfig())), x509.NewCertPool()
	roots.AppendCertsFromPEM(config.CA)
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must(tls.X509KeyPair(config.Cert, config.Key))}}}
	t.Cleanup(transport.CloseIdleConnections)
	f := &fixture{TB: t, transport: transport}
	f.client = must(client.Over(config.Server, &http.Client{Transport: f}))
	return f
}

func (f *fixture) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.Contains(r.URL.Path, "/secrets") && r.Method == http.MethodGet {
		f.Errorf("the page read %s", r.URL)
	}
	for suffix, answer := range f.answers.Range {
		if strings.HasSuffix(r.URL.Path, suffix.(string)) {
			w := httptest.NewRecorder()
			answer.(func(http.ResponseWriter))(w)
			return w.Result(), nil
		}
	}
	return f.transport.RoundTrip(r)
}

func (f *fixture) answer(suffix string, code int, body string) {
	f.answers.Store(suffix, func(w http.ResponseWriter) { w.WriteHeader(code); io.WriteString(w, body) })
}

func parseObject(text string) object.Object {
	return must(object.Parse(must(yaml.YAMLToJSON([]byte(text)))))
}

func (f *fixture) create(documents ...string) {
	for _, text := range documents {
		must(f.client.Create(f.Context(), parseObject(text)))
	}
}

func (f *fixture) start(o Options) string {
	if o.Direct == nil {
		o.Direct = f.client
	}
	if o.Client = o.Direct; o.Home == "" {
		o.Home = "default"
	}
	url, stop, err := Start(f.Context(), DefaultAddress, o)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(stop)
	return url
}

func get(url string) string {
	resp := must(http.Get(url))
	defer resp.Body.Close()
	return string(must(io.ReadAll(resp.Body)))
}

// getPage returns the frame and all sections of a page, which it requests at once.
func getPage(root, path string) string {
	p, _ := new(server).findPage(path)
	parts := make([]string, len(p.Sections))
	frame := get(root + path)
	var group sync.WaitGroup
	for i, s := range p.Sections {
		group.Go(func() { parts[i] = get(root + path + "?section=" + s.ID) })
	}
	group.Wait()
	return frame + strings.Join(parts, "\n")
}

// expect checks that text has each of wants, and lacks those that begin with "!".
func expect(t testing.TB, text string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if part, lacks := strings.CutPrefix(want, "!"); strings.Contains(text, part) == lacks {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

func formatDeployment(namespace, name string, replicas int, container string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[2]s, namespace: %[1]s}, spec: {replicas: %[3]d, selector: {matchLabels: {app: %[2]s}},
  template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: main, %[4]s}]}}}}`, namespace, name, replicas, container)
}

func TestGuards(t *testing.T) {
	root, stop, err := Start(t.Context(), DefaultAddress, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	base := "http://" + must(url.Parse(root)).Host
	for _, c := range []struct {
		method, url, host string
		want              int
	}{
		{"GET", root, "", 200}, {"GET", root + "page.js", "localhost:1", 200},
		{"GET", base + "/", "", 403}, {"GET", base + "/page.js", "", 403}, {"GET", root[:len(root)-2] + "/", "", 403}, {"GET", root[:len(root)-2] + "0/", "", 403},
		{"GET", root, "rebound.example", 403}, {"GET", root, "localhost.example:80", 403},
		{"POST", root, "", 405}, {"DELETE", root, "", 405},
		{"GET", root + "default/Secret/a?section=settings", "", 404}, {"GET", root + "../Pod/a", "", 404}, {"GET", root + "?section=absent", "", 404},
	} {
		r := must(http.NewRequest(c.method, c.url, nil))
		r.Host = c.host
		resp := must(http.DefaultClient.Do(r))
		if resp.Body.Close(); resp.StatusCode != c.want {
			t.Errorf("%v: got %d", c, resp.StatusCode)
		}
		expect(t, fmt.Sprint(resp.Header), "default-src 'none'", "no-referrer", "!unsafe", "!Set-Cookie")
	}
	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "8080"} {
		_, _, err := Start(t.Context(), address, Options{})
		expect(t, fmt.Sprint(err), "use a loopback address")
	}
}

func TestMarkupStaysText(t *testing.T) {
	t.Parallel()
	const markup = `"><i>x</i>`
	f := newFixture(t)
	f.create(`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default}, spec: {nodeName: one, containers: [{name: c, image: a}]}}`,
		`{apiVersion: writ.dev/v1alpha1, kind: Monitor, metadata: {name: p, namespace: default}, spec: {workload: {kind: Pod, name: p}, status: {port: 80}}}`,
		`{apiVersion: v1, kind: Event, metadata: {name: e, namespace: default}, involvedObject: {kind: Pod, name: p, namespace: default}, message: '`+markup+`'}`)
	var logs strings.Builder
	_ = api.LogResult{Lines: []api.LogLine{{Pod: "gone", Time: time.Now(), Text: []byte(markup)}}, Notes: []api.LogNote{{Message: "node two is away"}}}.Encode(&logs)
	f.answer("/logs", 200, logs.String())
	f.answer("/proxy/statusz", 200, markup+strings.Repeat("y", 2000)+"\nsecond")
	f.answer(api.PathAlerts, 200, string(must(json.Marshal([]api.Alert{{Name: markup, Namespace: "default", Workload: "Pod/p", State: api.AlertFiring}}))))
	root := f.start(Options{})
	for _, section := range []string{"logs", "deleted", "status", "events", "alerts"} {
		expect(t, get(root+"default/Pod/p?section="+section), html.EscapeString(markup), "!<i>", "!second", "!"+strings.Repeat("y", 1024))
	}
	expect(t, get(root+"default/Pod/p?section=logs"), "node two is away")
	expect(t, getPage(root, "")+getPage(root, "default/Pod/"+url.PathEscape(`"><i>`)), "!<i>")
	f.answer("/proxy/statusz", 503, markup+"\nsecond")
	expect(t, get(root+"default/Pod/p?section=status"), "Failed", html.EscapeString(markup), "!second")
	_, err := f.client.ReadStatusLine(t.Context(), "default", "p", 80, "/../../../secrets/s")
	expect(t, fmt.Sprint(err), "have no '..'")
}

func TestSecretsAreNotShown(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const container = `image: "%s", args: [hunter2], env: [{name: PASSWORD, value: hunter2}], workingDir: /work`
	secret := `{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: default}, stringData: {password: hunter2}}`
	f.create(secret, formatDeployment("default", "web", 0, fmt.Sprintf(container, "hunter2")))
	b := must(frontend.Render(t.Context(), render.Options{Entry: "app.yaml", Evaluators: frontend.NewEvaluators(), FS: fstest.MapFS{"app.yaml": {Data: []byte(
		formatDeployment("default", "web", 3, fmt.Sprintf(container, "web:2")) + "\n---\n" + secret)}}}))
	source := `{apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: s, namespace: default}, spec: {repo: "https://u:hunter2@git.example/r?token=hunter2", inputs: {a: hunter2}},
  status: {drift: ['Deployment.apps default/web .spec.env[name=A].value is "hunter2", not "a; b is hunter2"', ConfigMap default/c is missing],
    appliedRevision: main,
    conditions: [{type: Ready, status: "True", reason: Drifted, message: 'main is applied, and has drifted: Pod default/p .a is "hunter2", not "b"'}],
    warnings: ["fetch https://u:sha@hunter2@git.example/r"], pending: {revision: "main@sha1:12", approval: abc, reasons: [deletes a claim]}}}`
	f.answer("/sources/s", 200, string(parseObject(source).JSON()))
	root := f.start(Options{LoadProject: func(context.Context) (*Project, error) {
		return &Project{Bundle: b}, nil
	}})
	expect(t, getPage(root, "default/Deployment/web"), "!hunter2", "env[PASSWORD].value", "web:2<small>differs", "3<small>differs from the cluster, which has 0", "/work</td>", "app.yaml:2:")
	expect(t, getPage(root, "default/Source/s"), "!hunter2", "https://git.example/r", "deletes a claim", "writ sync approve s abc -n default",
		".spec.env[name=A].value differs", "ConfigMap default/c is missing")
	f.answer("/sources/s", 200, string(parseObject(strings.Replace(source, "pending:", "former:", 1)).JSON()))
	expect(t, getPage(root, "default/Source/s"), "!hunter2", "main is applied, and has drifted")
	f.answer("/sources/s", 200, string(parseObject(`{apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: s, namespace: default},
  status: {failures: 1, conditions: [{type: Ready, status: "False", reason: RenderFailed, message: conflicting values hunter2}]}}`).JSON()))
	expect(t, getPage(root, "default/Source/s"), "!hunter2", "RenderFailed", "writ sync status s -n default")
	for text, want := range map[string]string{
		"https://u:shadow@shared.example/r":          "https://shared.example/r",
		"https://git.example/r main@sha1:12":         "https://git.example/r main@sha1:12",
		"https://u:p@git.example/r@main@sha1:12 dir": "https://git.example/r@main@sha1:12 dir",
	} {
		if got := hideCredentials(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestReleaseShowsItsPendingPlan(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root := f.start(Options{})
	expect(t, get(root+"default/Release/shop?section=pending"), "No Source that you may read")
	f.answer("/sources", 200, string(must(yaml.YAMLToJSON([]byte(`{apiVersion: writ.dev/v1alpha1, kind: SourceList, metadata: {resourceVersion: "1"}, items: [
  {apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: calm, namespace: default}, status: {release: default/blog}},
  {apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: forged, namespace: guest}, status: {release: default/shop}},
  {apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: s, namespace: ops},
   status: {release: default/shop, pending: {revision: "main@sha1:12", approval: abc, reasons: [deletes a claim], changes: ["update ConfigMap default/a: .data.color"]}}}]}`)))))
	expect(t, get(root+"default/Release/shop?section=pending"), "main@sha1:12", "deletes a claim", "update ConfigMap default/a: .data.color", "writ sync approve s abc -n ops")
	expect(t, get(root+"default/Release/blog?section=pending"), "No plan awaits")
	f.answer("/sources", 500, "broken")
	expect(t, get(root+"default/Release/shop?section=pending"), "Unavailable", "!No Source")
}

func TestTenantSeesItsNamespace(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create(`{apiVersion: v1, kind: Namespace, metadata: {name: a}}`, formatDeployment("a", "mine", 0, "image: a"), formatDeployment("default", "theirs", 0, "image: a"),
		`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: ann, namespace: a}, subjects: [{kind: User, name: ann}], roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}}`)
	root := f.start(Options{Direct: f.client.Impersonate("ann", nil), Home: "a"})
	expect(t, getPage(root, ""), "a/Deployment/mine", "No alert is firing", "!theirs", "!Unavailable")
	expect(t, getPage(root, "a/Deployment/mine")+getPage(root, "releases"), "It has no pods", "!Unavailable")
	foreign, _ := new(server).findPage("default/Deployment/theirs")
	for _, s := range foreign.Sections {
		if s.ID != "revisions" && s.ID != "settings" && s.ID != "urls" {
			expect(t, get(root+"default/Deployment/theirs?section="+s.ID), "Unavailable")
		}
	}
}

func TestFailuresAreNotShownAsHealth(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create(formatDeployment("default", "web", 0, "image: a"))
	const web = "default/Deployment/web?section="
	root := f.start(Options{Kubernetes: true})
	for _, section := range []string{"alerts", "charts"} {
		expect(t, get(root+web+section), "no Prometheus is configured", "!No alert", "!No samples")
	}

	root = f.start(Options{Kubernetes: true, Prometheus: client.PrometheusServer{Address: "monitoring/prometheus:9090"}})
	const proxy = "/namespaces/monitoring/services/prometheus:9090/proxy/api/v1/"
	f.answer(proxy+"alerts", 200, `{"status": "success", "data": {"alerts": [{"state": "firing", "labels": {"alertname": "Mismatch", "namespace": "default", "deployment": "web", "job": "ksm"}}]}}`)
	f.answer(proxy+"label/__name__/values", 200, `{"status": "success", "data": ["orders_total"]}`)
	f.answer(proxy+"query_range", 422, `{"status": "error", "error": "too many samples"}`)
	expect(t, get(root+web+"alerts"), "Mismatch")
	expect(t, get(root+web+"charts"), "too many samples", "is not available on Kubernetes", "orders_total", "!data-chart")
	f.answer(proxy+"query_range", 200, fmt.Sprintf(`{"status": "success", "data": {"result": [{"metric": {"pod": "web-1"}, "values": [[%d, "NaN"], [%d, "42.5"]]}]}}`, time.Now().Unix()-3000, time.Now().Unix()-600))
	expect(t, get(root+web+"charts"), "web-1", "[42.5,")

	root = f.start(Options{})
	f.answer(api.PathAlerts, 500, "broken")
	expect(t, getPage(root, ""), "Unavailable", "Alerts could not be read", "!No alert")
	f.answer("/version", 503, "")
	expect(t, get(root+"?section=cluster"), "the cluster cannot be read")
}

// createServices creates workloads without replicas, with six Dependencies each.
func (f *fixture) createServices(n int) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() {
			f.create(formatDeployment("default", fmt.Sprint("s", i), 0, "image: a"),
				fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: s%d, namespace: default}, spec: {selector: {app: s%[1]d}, ports: [{port: 80}]}}`, i))
			for k := 1; k <= 6; k++ {
				f.create(fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: s%d-%d, namespace: default}, spec: {consumer: {kind: Deployment, name: s%[1]d}, target: {service: {name: s%[3]d, ports: ["80"]}}}}`, i, k, (i+k)%n))
			}
		})
		if i%50 == 49 {
			group.Wait()
		}
	}
	group.Wait()
}

func TestLargeGraphShowsProblems(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.createServices(25)
	f.answer(api.PathAlerts, 200, `[{"name": "Down", "namespace": "default", "workload": "Deployment/s7", "state": "firing", "severity": "critical"}]`)
	root := f.start(Options{}) + "?section=workloads"
	expect(t, get(root), "13 of 25 nodes, around the problems", "✕ Down", `s24">s24<`)
	expect(t, get(root+"&problems=true"), `">s7<`, `!">s24<`)
	expect(t, get(root+"&search=S24"), `!">s7<`, `">s24<`)
}

// BenchmarkPage loads all sections of a page, with nothing cached.
func BenchmarkPage(b *testing.B) {
	f := newFixture(b)
	f.createServices(1000)
	for len(must(f.client.List(b.Context(), api.GrantKind, api.ListOptions{})).Items) < 6000 {
		time.Sleep(time.Second)
	}
	for last := uint64(0); ; time.Sleep(time.Second) { // until the controllers rest
		now := must(f.client.List(b.Context(), api.Namespace, api.ListOptions{})).Revision
		if now == last {
			break
		}
		last = now
	}
	for name, path := range map[string]string{"home": "", "workload": "default/Deployment/s500"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				expect(b, getPage(f.start(Options{}), path), "Deployment/s", "!Unavailable")
			}
		})
	}
}

func TestSizing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	web := formatDeployment("default", "web", 0, "image: a, resources: {requests: {memory: 64Mi}}")
	f.create(web)
	b := must(frontend.Render(t.Context(), render.Options{Entry: "app.yaml", Evaluators: frontend.NewEvaluators(), FS: fstest.MapFS{"app.yaml": {Data: []byte(web)}}}))
	const section, proxy = "default/Deployment/web?section=sizing", "/services/prometheus:9090/proxy/api/v1/"
	expect(t, get(f.start(Options{})+section), "requests.memory", "no-data", "!fits")
	root := f.start(Options{Kubernetes: true, Prometheus: client.PrometheusServer{Address: "monitoring/prometheus:9090"}, LoadProject: func(context.Context) (*Project, error) {
		return &Project{Bundle: b}, nil
	}})
	f.answer(proxy+"query", 503, "")
	expect(t, get(root+section), "the recorded usage is unavailable")
	f.answer(proxy+"query", 200, `{"status": "success", "data": {}}`)
	f.answer(proxy+"query_range", 200, `{"status": "success", "warnings": ["a store is down"], "data": {}}`)
	expect(t, get(root+section), "may be incomplete: a store is down", "!no-data")
	name := must(api.Decode[appsv1.Deployment](parseObject(web))).Spec.Template.Spec.Containers[0].Name
	f.answer(proxy+"query_range", 200, fmt.Sprintf(`{"status": "success", "data": {"result": [{"metric": {"container": %q}, "values": [[%d, "104857600"]]}]}}`, name, time.Now().Unix()))
	expect(t, get(root+section), "125Mi", "OOM-killed at 100Mi", "app.yaml:", "writ recommend --write")
}
