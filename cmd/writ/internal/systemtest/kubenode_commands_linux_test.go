package systemtest

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// commandCase is a command line, and a pattern for its output on Kubernetes.
type commandCase struct {
	line  string
	fails bool
	want  string
}

// noSource is the answer about a missing Source, with or without its CRD.
const noSource = `run 'writ sync install'|no [sS]ource`

// kubernetesCommands run in order, in a project with the release commands. Only those that
// change it name the target.
var kubernetesCommands = []commandCase{
	{"apply --target kube --yes --timeout 5m", false, `ready`},
	{"apply --yes", true, `pass --target kube`},
	{"plan", false, `(?s)the cluster is Kubernetes.*nothing to do`},
	{"plan --target kube --exit-code", false, `nothing to do`},
	{"status", false, `(?s)Kubernetes v1.*1 of 1 nodes ready.*commands +commands +1 +ready`},
	{"status --target kube -n commands -o json", false, `"target": "kube"`},
	{"history -A", false, `commands +1 `},
	{"history commands -n commands -o json", false, `"revision": 1`},
	{"diff commands 1 1 -n commands", false, `no document changes`},
	{"diff --since 10m", true, `is Kubernetes.*writ history`},
	{"graph --live -n commands", false, `→ commands/Deployment/web \(web:8080\)`},
	{"graph --live --target kube -n commands --from tool --to web:8080", false, `(?m)^allowed: `},
	{"graph --live -n commands --from web --to tool", false, `(?m)^denied: `},
	{"get all -n commands", false, `deployment/web`},
	{"get releases -n commands", false, `commands +1 +sha256`},
	{"get releaserevisions -n commands", false, `commands\.1 `},
	{"get dependencies -n commands", false, `tool-web +Deployment/tool +commands/web +\* +Allowed`},
	{"get workflows -n commands", false, `no resources found`},
	{"get access -n commands", false, `Deployment/tool +commands/web:8080 +unknown +allowed`},
	{"get usage -n commands", false, `(?s)tool-web +web +- +unknown.*no observer`},
	{"get alerts", true, `alerts are unknown: no Prometheus is configured`},
	{"get alerts --prometheus commands/absent:9090", true, `alerts are unknown: query Prometheus`},
	{"get copies", false, `no copies`},
	{"delete --expired", false, `no copy has expired`},
	{"get refused -n commands", true, `writ observer install`},
	{"suggest -n commands", true, `writ observer install`},
	{"logs deployment/web -n commands", false, `web started`},
	{"logs deployment/tool -n commands --since 1h --with-dependencies", false, `web started`},
	{"logs release/commands -n commands", true, `name a pod, a workload or a Service`},
	{"exec web -n commands -- echo inside", false, `inside`},
	{"recommend", true, `Prometheus`},
	{"schema --from-cluster", false, "saved +the CRDs of"},
	{"run absent -n commands", true, `(?i)workflow.*absent`},
	{"takeover absent -n commands", true, `has no Helm release absent`},
	{"rollback commands -n commands --yes", true, `pass --target kube`},
	{"delete commands -n commands --yes", true, `pass --target kube`},
	{"offer approve web commands/Deployment/tool", true, `is Kubernetes.*writ.dev/approved`},
	{"offer revoke web commands/Deployment/tool", true, `is Kubernetes.*writ.dev/approved`},
	{"dump absent", true, `declares no instance absent`},
	{"load absent -", true, `declares no instance absent`},
	{"rotate tool-web", true, `is Kubernetes.*writ.dev/rotate`},
	{"backup cluster.backup", true, `is Kubernetes.*etcd`},
	{"restore cluster.backup --volumes", true, `is Kubernetes.*etcd`},
	{"server remove absent", true, `is Kubernetes.*kubeadm`},
	{"login create ann --role view -A", true, `is Kubernetes.*RoleBindings`},
	{"login list", true, `is Kubernetes.*RoleBindings`},
	{"login revoke ann", true, `is Kubernetes.*RoleBindings`},
	{"login rotate-admin", true, `is Kubernetes.*RoleBindings`},
	{"token create", true, `is Kubernetes.*kubeadm token`},
	{"token list", true, `is Kubernetes.*kubeadm token`},
	{"token delete abcdef", true, `is Kubernetes.*kubeadm token`},
	{"cordon absent", true, `absent`},
	{"uncordon absent", true, `absent`},
	{"drain absent", true, `absent`},
	{"sync status -n commands", true, noSource},
	{"sync run -n commands", true, noSource},
	{"sync now absent -n commands", true, noSource},
	{"sync approve absent -n commands", true, noSource},
	{"sync suspend absent -n commands", true, noSource},
	{"sync resume absent -n commands", true, noSource},
	{"sync remove absent -n commands", true, noSource},
	{"sync add absent https://git.invalid/absent -n commands", true, noSource},
	{"sync install --no-controller --dry-run", false, `CustomResourceDefinition`},
	{"observer install --image writ:test --dry-run", false, `DaemonSet`},
}

// commandsWithoutKubernetes read no kubeconfig, or serve until they are interrupted.
var commandsWithoutKubernetes = []string{
	"agent", "apparmor", "cache clean", "cache stats", "check", "debug", "docs", "eval", "fetch", "fmt", "help project",
	"image build", "image load", "image ls", "image pin", "image prune", "image pull", "image push", "image rm", "import", "init",
	"key list", "key new", "key prune", "key rotate", "lint", "lsp", "observer run", "recover", "refactor", "render",
	"repl", "systemd", "test", "units", "up", "vendor", "version", "why",
}

// TestKubernetesCommandsAreComplete reads the commands from the reference, which is generated.
func TestKubernetesCommandsAreComplete(t *testing.T) {
	reference, err := os.ReadFile(harness.FindSource("docs/cli.md"))
	must(t, err)
	headings := regexp.MustCompile(`(?m)^## writ (.+)$`).FindAllStringSubmatch(string(reference), -1)
	if len(headings) < len(commandsWithoutKubernetes) {
		t.Fatalf("found only %d commands in the reference", len(headings))
	}

	lines := append([]string{"ui"}, commandsWithoutKubernetes...) // see testPage
	for _, c := range kubernetesCommands {
		lines = append(lines, c.line)
	}
	for _, heading := range headings {
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line+" ", heading[1]+" ") }) {
			t.Errorf("writ %s is in neither kubernetesCommands nor commandsWithoutKubernetes", heading[1])
		}
	}
}

const commandsDocuments = `
{apiVersion: v1, kind: Namespace, metadata: {name: commands}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: tool-web}
spec: {consumer: {kind: Deployment, name: tool}, target: {service: {name: web}}}
`

const commandsDeployment = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "busybox:1", command: [sh, -c, "echo NAME started; exec httpd -f -p 8080"]}]
`

// commandRunner runs writ in a project, with a kubeconfig in the environment.
type commandRunner struct{ dir, kubeconfig string }

func (r commandRunner) buildCommand(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(harness.BinDir, "writ"), strings.Fields(line)...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+r.kubeconfig, "WRIT_CACHE="+r.kubeconfig+".cache", "WRIT_SETTLE=0", "NO_COLOR=1")
	return cmd
}

func (r commandRunner) run(t *testing.T, line string) (output string, failed bool) {
	t.Helper()
	out, err := r.buildCommand(t.Context(), line).CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	if strings.Contains(string(out), "could not find the requested resource") {
		t.Errorf("writ %s does not explain what Kubernetes lacks:\n%s", line, out)
	}
	return string(out), err != nil
}

// testKubernetesCommands needs a cluster without CRDs.
func testKubernetesCommands(t *testing.T, kubeconfig string) {
	r := commandRunner{t.TempDir(), kubeconfig}
	documents := commandsDocuments + strings.ReplaceAll(commandsDeployment, "NAME", "web") + strings.ReplaceAll(commandsDeployment, "NAME", "tool")
	must(t, os.WriteFile(filepath.Join(r.dir, "app.yaml"), []byte(documents), 0o644))
	must(t, os.WriteFile(filepath.Join(r.dir, "writ.yaml"), []byte("{name: commands, namespace: commands, kubernetes: {dependencies: enforce}}"), 0o644))

	for _, c := range kubernetesCommands {
		if out, failed := r.run(t, c.line); failed != c.fails || !regexp.MustCompile(c.want).MatchString(out) {
			t.Errorf("writ %s: got failure %t, want %t and a match for %q:\n%s", c.line, failed, c.fails, c.want, out)
		}
	}

	testKinds(t, r)
	testPage(t, r)
	if out, failed := r.run(t, "delete commands -n commands --target kube --yes"); failed {
		t.Errorf("writ delete failed:\n%s", out)
	}
}

// testKinds gets every kind. Writ's own either answer or name a command to use instead.
func testKinds(t *testing.T, r commandRunner) {
	for _, k := range api.Kinds {
		out, failed := r.run(t, "get -n commands "+k.Resource)
		if failed && (k.Group != api.Group || !strings.Contains(out, "'writ ")) {
			t.Errorf("writ get %s failed without a remedy:\n%s", k.Resource, out)
		}
		if k.Group != api.Group {
			continue
		}

		r.run(t, "get -A -o json "+k.Resource)
		for _, arguments := range []string{"/absent", "/absent -o yaml", " --watch"} {
			if out, failed := r.run(t, "get -n commands "+k.Resource+arguments); !failed {
				t.Errorf("writ get %s%s succeeded:\n%s", k.Resource, arguments, out)
			}
		}
	}
}

func testPage(t *testing.T, r commandRunner) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := r.buildCommand(ctx, "ui")
	messages, err := cmd.StderrPipe()
	must(t, err)
	must(t, cmd.Start())
	defer func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}()

	line, _ := bufio.NewReader(messages).ReadString('\n')
	url := regexp.MustCompile(`http://\S+`).FindString(line)
	if url == "" {
		t.Fatalf("writ ui printed no URL: %s", line)
	}

	for path, want := range map[string]string{
		"?section=workloads":                            "commands/Deployment/web",
		"releases?section=releases":                     "commands/Release/commands",
		"commands/Deployment/tool?section=dependencies": "web:8080",
		"commands/Deployment/tool?section=refused":      "no observer",
	} {
		response, err := http.Get(url + path)
		must(t, err)
		body, err := io.ReadAll(response.Body)
		must(t, errors.Join(err, response.Body.Close()))
		if !strings.Contains(string(body), want) {
			t.Errorf("the page %s lacks %q:\n%s", path, want, body)
		}
	}
}
