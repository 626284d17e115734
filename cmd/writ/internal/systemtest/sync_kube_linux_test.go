package systemtest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// syncFixture is Kubernetes with sync installed and a ServiceAccount default/deployer.
type syncFixture struct {
	testing.TB
	kubeconfig string
	client     *client.Client
	repo       *gittest.Repository
}

func newSyncFixture(t testing.TB) *syncFixture {
	f := &syncFixture{TB: t, kubeconfig: harness.StartKubernetes(t), repo: gittest.New(t, "app")}
	var err error
	f.client, err = client.FromKubeconfig(f.kubeconfig)
	f.check(err)
	t.Cleanup(f.client.Close)
	f.expect(false, "writ sync install", "sync", "status")
	f.expect(true, "Deployment", "sync", "install", "--image", "writ:test", "--yes", "--no-wait")
	f.create(`{apiVersion: v1, kind: ServiceAccount, metadata: {name: deployer, namespace: default}}`)
	f.create(`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: deployer, namespace: default},
  roleRef: {kind: ClusterRole, name: edit}, subjects: [{kind: ServiceAccount, name: deployer}]}`)
	f.poll("<nil>", func() string { // until the role is aggregated
		_, err := f.client.Impersonate("system:serviceaccount:default:deployer", nil).List(t.Context(), api.ConfigMap, api.ListOptions{Namespace: "default"})
		return fmt.Sprint(err)
	})
	return f
}

func (f *syncFixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *syncFixture) parse(manifest string) object.Object {
	text, err := yaml.YAMLToJSON([]byte(manifest))
	f.check(err)
	o, err := object.Parse(text)
	f.check(err)
	return o
}

func (f *syncFixture) create(manifest string) {
	f.Helper()
	_, err := f.client.Create(f.Context(), f.parse(manifest))
	f.check(err)
}

// expect runs writ, and checks its success and output.
func (f *syncFixture) expect(ok bool, pattern string, args ...string) {
	f.Helper()
	if out, err := harness.TryWrit(f.kubeconfig, args...); (err == nil) != ok || !regexp.MustCompile("(?s)"+pattern).MatchString(out) {
		f.Fatalf("writ %v: %v, want %q in:\n%s", args, err, pattern, out)
	}
}

func (f *syncFixture) poll(pattern string, read func() string) {
	f.Helper()
	re := regexp.MustCompile("(?s)" + pattern)
	for deadline := time.Now().Add(2 * time.Minute); !re.MatchString(read()); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Fatalf("no match for %q in:\n%s", pattern, read())
		}
	}
}

func (f *syncFixture) waitForCommit(source, commit string) {
	f.Helper()
	f.poll(commit+" is applied", func() string {
		o, err := f.client.Get(f.Context(), api.SourceKind.Key("default", source))
		f.check(err)
		return string(o.JSON())
	})
}

// writeKubeconfig returns a kubeconfig for the controller's ServiceAccount.
func (f *syncFixture) writeKubeconfig(server string, ca []byte) string {
	token, err := f.client.CreateToken(f.Context(), "writ-system", "writ-sync", authenticationv1.TokenRequestSpec{})
	f.check(err)
	file := filepath.Join(f.TempDir(), "kubeconfig")
	f.check(os.WriteFile(file, fmt.Appendf(nil, `{"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
"clusters": [{"name": "c", "cluster": {"server": %q, "certificate-authority-data": %q}}], "users": [{"name": "c", "user": {"token": %q}}]}`,
		server, base64.StdEncoding.EncodeToString(ca), token.Token), 0o600))
	return file
}

type syncReplica struct {
	*os.Process
	url     string
	logFile string
}

func (r syncReplica) readLog() string {
	text, err := os.ReadFile(r.logFile)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// startReplica runs the controller with the arguments of the installed Deployment.
func (f *syncFixture) startReplica(kubeconfig string) syncReplica {
	o, err := f.client.Get(f.Context(), api.Deployment.Key("writ-system", "writ-sync"))
	f.check(err)
	d, err := api.Decode[appsv1.Deployment](o)
	f.check(err)
	listen := harness.FindFreeAddress(f)
	cmd := exec.Command(filepath.Join(harness.BinDir, "writ"), append(d.Spec.Template.Spec.Containers[0].Args, "--allow-files", "--listen", listen, "--kubeconfig", kubeconfig)...)
	cmd.Env = append(os.Environ(), "WRIT_CACHE="+f.TempDir())

	log, err := os.Create(filepath.Join(f.TempDir(), "log"))
	f.check(err)
	defer log.Close()
	cmd.Stderr = log

	f.check(cmd.Start())
	r := syncReplica{Process: cmd.Process, url: "http://" + listen, logFile: log.Name()}
	f.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if _ = cmd.Wait(); f.Failed() {
			f.Log(r.readLog())
		}
	})

	f.poll("^ok", r.request("GET", "/readyz"))
	return r
}

func (r syncReplica) request(method, path string) func() string {
	return func() string {
		req, _ := http.NewRequest(method, r.url+path, nil)
		req.Header.Set("X-Gitlab-Token", "token")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
}

// serveTLS returns the URL and the CA of a new server.
func (f *syncFixture) serveTLS(h http.HandlerFunc) (string, []byte) {
	s := httptest.NewTLSServer(h)
	f.Cleanup(s.Close)
	return s.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
}

// startProxy returns the controller's kubeconfig for a proxy that injects faults.
func (f *syncFixture) startProxy(fault *atomic.Value) string {
	target, err := url.Parse(f.client.URL())
	f.check(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(f.client.CA()))
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	return f.writeKubeconfig(f.serveTLS(func(w http.ResponseWriter, r *http.Request) {
		switch fault.Load() {
		case "unreachable":
			panic(http.ErrAbortHandler)
		case "expired":
			r.Header.Set("Authorization", "Bearer expired")
		}
		proxy.ServeHTTP(w, r)
	}))
}

const syncedDeployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default}, spec: {replicas: 0,
  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: "web:%d"}]}}}}`

// startWebhook makes allow decide on writes of Deployments.
func (f *syncFixture) startWebhook(allow func(dryRun bool) bool) {
	var called atomic.Bool
	server, ca := f.serveTLS(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) == nil {
			called.Store(true)
			review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: allow(*review.Request.DryRun), Result: &metav1.Status{Message: "change freeze"}}
			_ = json.NewEncoder(w).Encode(review)
		}
	})
	f.create(fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: freeze},
  webhooks: [{name: freeze.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: %q, caBundle: %q},
  rules: [{apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [CREATE, UPDATE]}]}]}`, server, base64.StdEncoding.EncodeToString(ca)))
	f.poll("true", func() string {
		_, err := f.client.Rehearse(f.Context(), f.parse(fmt.Sprintf(syncedDeployment, 0)))
		return fmt.Sprint(called.Load(), err)
	})
}

func (f *syncFixture) commitVersion(n int) string {
	return f.repo.Commit(map[string]string{"a.yaml": fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: v%d}}\n---\n"+syncedDeployment, n, n)})
}

func TestKubeSyncController(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	f := newSyncFixture(t)
	var fault atomic.Value
	kubeconfig := f.startProxy(&fault)
	leader := f.startReplica(kubeconfig)
	f.poll("\nwrit_sync_leader 1", leader.request("GET", "/metrics"))
	standby := f.startReplica(kubeconfig)
	f.startWebhook(func(dryRun bool) bool {
		if !dryRun && fault.CompareAndSwap("kill", "killed") {
			_ = leader.Kill()
		}
		return fault.Load() != "deny" && (dryRun || fault.Load() != "deny writes" && fault.Load() != "killed")
	})
	f.create(`{apiVersion: v1, kind: Secret, metadata: {name: hook, namespace: default}, stringData: {token: token}}`)
	f.commitVersion(1)
	f.expect(true, "ready +yes", "sync", "add", "app", f.repo.URL(), "--service-account", "deployer", "--webhook", "hook", "--interval", "1h")
	f.poll(`writ_source_ready{namespace="default",name="app"} 1`, leader.request("GET", "/metrics"))
	f.poll("\nwrit_sync_leader 0", standby.request("GET", "/metrics"))

	// Any replica accepts a push notification.
	commit := f.commitVersion(2)
	f.poll("syncing", standby.request("POST", "/hooks/default/app"))
	f.waitForCommit("app", commit)

	f.repo.Commit(map[string]string{"a.yaml": "kind: [\n"})
	f.expect(false, "RenderFailed: a.yaml:.*"+commit+" stays applied", "sync", "now", "app")
	fault.Store("deny")
	f.commitVersion(3)
	f.expect(false, "PlanRefused: .*change freeze.*"+commit+" stays applied", "sync", "now", "app")

	// Only the first pass updates the ConfigMap. A second pass can replace its report in the
	// status before the command reads it, but the log keeps both reports.
	fault.Store("deny writes")
	f.expect(false, "PartiallyApplied: .*change freeze.*not applied: update Deployment", "sync", "now", "app")
	f.poll(`reason=PartiallyApplied [^\n]*change freeze[^\n]*\\n *applied: update ConfigMap default/a\\n *not applied: update Deployment`, leader.readLog)
	fault.Store("")
	f.expect(true, "ready +yes", "sync", "now", "app")

	// The standby completes what a killed leader began.
	fault.Store("kill")
	commit = f.commitVersion(4)
	f.expect(true, "requested", "sync", "now", "app", "--timeout", "0")
	f.poll("killed", func() string { return fmt.Sprint(fault.Load()) })
	f.expect(true, "partial +main@sha1:"+commit[:12], "sync", "status", "app")
	fault.Store("")
	f.waitForCommit("app", commit)

	// Without the cluster, the controller steps down and later catches up.
	for name, message := range map[string]string{"unreachable": "server 127.0.0.1", "expired": "Unauthorized"} {
		fault.Store(name)
		f.poll(message, standby.request("GET", "/readyz"))
		if out, err := harness.TryWrit(kubeconfig, "sync", "run", "--once"); err == nil || !strings.Contains(out, message) || !strings.Contains(out, "nothing was applied") {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
	f.poll("\nwrit_sync_leader 0", standby.request("GET", "/metrics"))
	f.poll("^ok", standby.request("GET", "/healthz"))
	commit = f.commitVersion(5)
	fault.Store("")
	f.waitForCommit("app", commit)
}
