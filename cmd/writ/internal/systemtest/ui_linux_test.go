package systemtest

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const pageApp = `local app = import 'writ.libsonnet';
function(image_api) { api: app.app('api', {
  image: image_api, ports: { http: { port: 8080 } }, status: { path: '/statusz' },
  alerts: { Broken: { expr: 'count(kube_pod_container_status_ready)', severity: 'critical' } },
}) }
`

const pageProgram = `package main

import ("fmt"; "net/http"; "os"; "os/signal"; "syscall")

func main() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	go http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<i>busy</i>\nsecond line") }))
	fmt.Println("started")
	<-stop
	for i := range 400 { fmt.Println("line", i) }
	fmt.Println("<i>last words</i>")
}
`

// startWrit runs writ in dir, and returns a function that waits for a match in its output.
func startWrit(t *testing.T, dir string, args ...string) (pid int, capture func(pattern string) string) {
	goroot, gomod, gocache := harness.ReadGoEnv()
	pid, ended := harness.StartProgram(t, dir, "env", append([]string{"HOME=" + dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME=", "XDG_RUNTIME_DIR=", "NO_COLOR=1", "GOFLAGS=-buildvcs=false", "GOMODCACHE=" + gomod, "GOCACHE=" + gocache,
		"PATH=" + goroot + "/bin:" + os.Getenv("PATH"), "WRIT_REGISTRY_MIRRORS=*=127.0.0.1:1", filepath.Join(harness.BinDir, "writ")}, args...)...)
	return pid, func(pattern string) string {
		t.Helper()
		for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); {
			text, _ := os.ReadFile(filepath.Join(dir, "env.log"))
			if m := regexp.MustCompile("(?m)" + pattern).FindSubmatch(text); m != nil {
				return string(m[1])
			}
			select {
			case <-ended:
				t.Fatal("writ has ended")
			case <-time.After(50 * time.Millisecond):
			}
		}
		t.Fatalf("writ never printed %s", pattern)
		return ""
	}
}

// awaitSection waits until a section of a page has each text.
func awaitSection(t *testing.T, url string, texts ...string) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for _, want := range texts {
		for ; ; time.Sleep(100 * time.Millisecond) {
			resp, err := http.Get(url)
			must(t, err)
			body, _ := io.ReadAll(resp.Body)
			if resp.Body.Close(); strings.Contains(string(body), want) {
				break
			} else if time.Now().After(deadline) {
				t.Fatalf("%s lacks %q:\n%s", url, want, body)
			}
		}
	}
}

func TestPageLeadsToTheLogOfADeletedPod(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequirePods(t)
	t.Parallel()
	b, dir := startBrowser(t), t.TempDir()
	for name, text := range map[string]string{
		"writ.yaml": "name: page\nentry: main.jsonnet\nimages: {api: {go: api}}\n", "main.jsonnet": pageApp, "api/main.go": pageProgram, "go.mod": "module example.com/page\n\ngo 1.24\n",
	} {
		harness.WriteFile(t, filepath.Join(dir, "app", name), text)
	}
	pid, capture := startWrit(t, dir, "up", "app", "--metrics-interval", "1s")
	url, kubeconfig := capture(`^ui +(\S+)\n`), capture(`KUBECONFIG=(\S+)\n`)
	awaitSection(t, url+"default/Deployment/api?section=status", "&lt;i&gt;busy&lt;/i&gt;<")
	c, err := client.FromKubeconfig(kubeconfig)
	must(t, err)
	defer c.Close()
	pods, err := c.List(t.Context(), api.Pod, api.ListOptions{Namespace: "default"})
	must(t, err)
	must(t, c.Delete(t.Context(), pods.Items[0].Key(), ""))
	awaitSection(t, url+"default/Deployment/api?section=deleted", "last words")
	awaitSection(t, url+"default/Deployment/api?section=charts", "data-chart")

	awaitSection(t, url+"default/Deployment/api?section=settings", `8080</td><td class="code">main.jsonnet:3:`)

	b.call("Page.navigate", params{"url": url})
	b.click("a.node.bad")
	b.click("#deleted a")
	b.awaitVisible("#logs tr:nth-child(250):last-child td:last-child")
	b.await(`document.querySelector("#logs tr:last-child td:last-child").textContent === "<i>last words</i>" && !document.querySelector("i")`)
	b.await(`document.querySelector("#charts canvas") !== null`)

	// A refresh keeps the focus and the typed text.
	b.typeText("/line 399")
	b.await(`document.querySelectorAll("#logs tr").length === 1 && document.activeElement.value === "line 399"`)
	must(t, syscall.Kill(pid, syscall.SIGTERM))
	b.await(`document.querySelector("#cluster").innerText.includes("does not answer")`)
	for _, request := range b.requests {
		if !strings.HasPrefix(request, url) && !strings.HasPrefix(request, "data:") {
			t.Errorf("the page requested %s", request)
		}
	}
	if len(b.problems) > 0 {
		t.Errorf("errors in the page: %q", b.problems)
	}
}

func TestKubePage(t *testing.T) {
	testenv.RequireSuite(t, "kube")
	kubeconfig, dir := harness.StartKubernetes(t), t.TempDir()
	harness.WriteFile(t, filepath.Join(dir, "writ.yaml"), "name: page\nentry: main.jsonnet\nkubernetes: {dependencies: enforce}\n")
	harness.WriteFile(t, filepath.Join(dir, "main.jsonnet"), `local app = import 'writ.libsonnet';
[app.app('api', { image: 'api:1', ports: { http: { port: 8080 } } }),
 app.app('web', { image: 'web:1', dependencies: { api: { service: 'api:8080' } } })]`)
	harness.MustRunWrit(t, kubeconfig, "apply", dir, "--target", "kube", "--yes", "--no-wait")
	for name, c := range map[string]struct {
		args              []string
		metrics, settings string
	}{
		"project": {[]string{dir}, "no Prometheus is configured", "web:1"},
		"release": {[]string{"--prometheus", "default/absent:9090"}, "query Prometheus at default/absent:9090", "Recorded origin"},
	} {
		t.Run(name, func(t *testing.T) {
			_, capture := startWrit(t, t.TempDir(), append([]string{"ui", "--target", "kube", "--kubeconfig", kubeconfig}, c.args...)...)
			url := capture(`^ui +(\S+)\n`)
			awaitSection(t, url+"?section=workloads", "default/Deployment/api", "Alerts could not be read")
			awaitSection(t, url+"releases?section=releases", "default/Release/page")
			awaitSection(t, url+"releases?section=sources", "no sync controller")
			awaitSection(t, url+"default/Release/page?section=pending", "No Source that you may read")
			for section, want := range map[string]string{
				"pods": "?pod=web-", "events": "ScalingReplicaSet", "dependencies": "default/Deployment/api", "revisions": "created", "logs": "deleted pods",
				"alerts": c.metrics, "charts": c.metrics, "settings": c.settings, "refused": "the cluster has no observer",
			} {
				awaitSection(t, url+"default/Deployment/web?section="+section, want)
			}
		})
	}
}
