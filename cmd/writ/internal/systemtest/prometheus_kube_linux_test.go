package systemtest

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestKubePrometheusSelectors has its own control plane, since every plan sees all servers.
func TestKubePrometheusSelectors(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	variables := map[string]string{"KUBECONFIG": harness.StartKubernetes(t), "TARGET": "kube"}
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/kubeprometheus", variables))
}

// startManagedPrometheus serves TLS, and stores its login in the Secret default/login. It
// fails every query, with a message that only a client which has logged in gets.
func (f *syncFixture) startManagedPrometheus(requests *atomic.Int32) *httptest.Server {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.Header.Get("Authorization") != "Bearer s3cret" || r.Header.Get("X-Scope-OrgID") != "shop" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"status": "error", "error": "s3cret reached %s"}`, r.URL.Path)
	}))
	f.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	f.create(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: default}, stringData: {token: s3cret, ca.crt: %q}}`, ca))
	return server
}

func buildCanaryProject(name, url string, version int) map[string]string {
	return map[string]string{
		"writ.yaml": fmt.Sprintf(`{name: %s, namespace: default, kubernetes: {prometheus: {url: "%s/prom", secret: login, tenant: shop}}}`, name, url),
		"app.yaml": fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, annotations: {writ.dev/canary: "{}"}},
  spec: {selector: {matchLabels: {app: %[1]s}}, template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: c, image: "web:%d"}]}}}}`, name, version),
	}
}

func TestKubeManagedPrometheus(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	f := newSyncFixture(t)
	var requests atomic.Int32
	server := f.startManagedPrometheus(&requests)
	host := strings.TrimPrefix(server.URL, "https://")

	// Sync calls no host that is not allowed.
	f.repo.Commit(buildCanaryProject("synced", server.URL, 1))
	f.expect(true, "", "sync", "add", "app", f.repo.URL(), "--service-account", "deployer", "--no-wait")
	f.expect(false, "is not allowed.*--prometheus-host "+host, "sync", "run", "--once")
	if n := requests.Load(); n > 0 {
		t.Errorf("a host that is not allowed got %d requests", n)
	}

	syncOnce := func() string {
		out, _ := harness.TryWrit(f.kubeconfig, "sync", "run", "--once", "--timeout", "2s", "--prometheus-host", host) // no pod becomes ready
		return out
	}
	f.poll("Deployment.*synced", syncOnce)
	f.repo.Commit(buildCanaryProject("synced", server.URL, 2))
	f.poll(`\*\*\* reached /prom/api/v1/alerts`, syncOnce)

	// The commands need no permission, and a saved plan only names the Secret.
	dir, planFile := t.TempDir(), filepath.Join(t.TempDir(), "plan.json")
	writeVersion := func(version int) {
		for name, text := range buildCanaryProject("direct", server.URL, version) {
			f.check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
	}
	writeVersion(1)
	f.expect(true, "", "apply", dir, "--target", "kube", "--yes", "--no-wait")
	f.expect(false, `\*\*\* reached /prom/api/v1/query`, "recommend", dir, "--target", "kube")

	writeVersion(2)
	f.expect(true, "", "plan", dir, "--target", "kube", "--out", planFile)
	f.expect(false, `\*\*\* reached /prom/api/v1/alerts`, "apply", planFile, "--target", "kube", "--yes")
	saved, err := os.ReadFile(planFile)
	f.check(err)
	if strings.Contains(string(saved), "s3cret") {
		t.Error("the plan has the token")
	}
}

// readShippedRules returns the alerts that 'writ sync install' generates.
func (f *syncFixture) readShippedRules() (rules []alerting.Rule) {
	decoder := json.NewDecoder(strings.NewReader(harness.MustRunWrit(f, f.kubeconfig, "sync", "install", "--image", "writ:test", "--monitoring", "on", "--dry-run", "-o", "json")))
	var list struct {
		Items []struct {
			Spec struct {
				Groups []struct {
					Rules []struct{ Alert, Expr string }
				}
			}
		}
	}
	f.check(decoder.Decode(&list))

	for _, item := range list.Items {
		for _, group := range item.Spec.Groups {
			for _, r := range group.Rules {
				rules = append(rules, alerting.Rule{Name: r.Alert, Expr: r.Expr})
			}
		}
	}
	return rules
}

// scrapeReplica returns a replica's series with the labels that the PodMonitor leads to.
func (f *syncFixture) scrapeReplica(replica syncReplica) map[string]string {
	response, err := http.Get(replica.url + "/metrics")
	if err != nil {
		return map[string]string{`up{job="writ-sync"}`: "0"}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	f.check(err)

	values := map[string]string{`up{job="writ-sync"}`: "1"}
	for line := range strings.Lines(string(body)) {
		if series, value, ok := strings.Cut(strings.TrimSpace(line), " "); ok && series != "#" {
			name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
			values[name+`{job="writ-sync",`+labels+"}"] = value
		}
	}
	return values
}

// listActiveAlerts evaluates rules on one scrape.
func (f *syncFixture) listActiveAlerts(rules []alerting.Rule, values map[string]string) string {
	var samples alerting.Samples
	for series, value := range values {
		_, err := samples.Add(alerting.Subject{Namespace: "writ-system"}, series, value, time.Minute)
		f.check(err)
	}

	engine := alerting.NewEngine(time.Minute)
	var active []string
	for _, r := range rules {
		state, err := r.Evaluate(f.Context(), engine, &samples, nil, time.Unix(0, 0))
		f.check(err)
		for _, alert := range state.List() {
			active = append(active, r.Name+":"+alert.Labels["name"])
		}
	}
	return strings.Join(active, " ")
}

// TestKubeSyncAlerts evaluates the shipped rules on what a running controller exposes.
func TestKubeSyncAlerts(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	f := newSyncFixture(t)
	rules := f.readShippedRules()
	replica := f.startReplica(f.kubeconfig)
	listAlerts := func() string { return f.listActiveAlerts(rules, f.scrapeReplica(replica)) }
	commit := func(manifests string) {
		f.repo.Commit(map[string]string{"writ.yaml": "name: app", "app.yaml": manifests})
		_, _ = harness.TryWrit(f.kubeconfig, "sync", "now", "app", "--no-wait") // else the interval ends
	}

	const settings = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"
	commit(settings)
	f.expect(true, "ready +yes", "sync", "add", "app", f.repo.URL(), "--service-account", "deployer", "--interval", "10s", "--max-deletes", "0")
	f.poll("writ_source_ready", func() string { return fmt.Sprint(f.scrapeReplica(replica)) })
	f.poll("^$", listAlerts)

	exposed := slices.Collect(maps.Keys(f.scrapeReplica(replica)))
	for _, r := range rules {
		for _, selector := range alerting.ListSelectors(r.Expr) {
			if !slices.ContainsFunc(exposed, func(series string) bool { return strings.HasPrefix(series, selector.Metric+"{") }) {
				t.Errorf("%s reads %s, which the controller does not expose", r.Name, selector.Metric)
			}
		}
	}

	commit("{broken")
	f.poll("^WritSourceFailing:app$", listAlerts)
	f.expect(true, "", "sync", "suspend", "app")
	f.poll("^$", listAlerts)

	commit(settings + "\n---\n" + buildCanaryProject("web", "", 1)["app.yaml"])
	f.expect(true, "", "sync", "resume", "app", "--no-wait")
	f.poll("^WritSourceNotReady:app$", listAlerts)

	commit(settings) // prunes the Deployment
	f.poll("^WritSourceAwaitsApproval:app$", listAlerts)

	f.check(replica.Kill())
	f.poll("^WritSyncNoLeader: WritSyncReplicaDown:$", listAlerts)
}
