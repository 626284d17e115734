//go:build linux

package nodeagent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/pod"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// createYAML creates an object in the default namespace.
func (c *cluster) createYAML(k api.Kind, name, body string) {
	c.t.Helper()
	typed := k.New()
	c.must(yaml.UnmarshalStrict([]byte("metadata: {namespace: default, name: "+name+"}\n"+body), typed))
	c.create(k, typed)
}

// programPlaceholder matches only a whole word, because a random image tag may contain its letters.
var programPlaceholder = regexp.MustCompile(`\bAPP\b`)

// launch creates and grants a pod from a YAML spec. Images default to the app's,
// and APP stands for its program.
func (c *cluster) launch(name, spec string) *corev1.Pod {
	c.t.Helper()
	p := app(name)
	p.Spec = corev1.PodSpec{NodeName: nodeName}
	c.must(yaml.UnmarshalStrict([]byte(programPlaceholder.ReplaceAllString(spec, "/proc/1/exe")), &p.Spec))
	for _, list := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for i := range list {
			if list[i].Image == "" {
				list[i].Image = appImage
			}
		}
	}
	p = c.bind(p)
	c.grant(p)
	return p
}

func containsAll(text string, want []string) error {
	for _, w := range want {
		if !strings.Contains(text, w) {
			return fmt.Errorf("no %q in:\n%s", w, text)
		}
	}
	return nil
}

// awaitLog waits for texts in the log of the container named app.
func (c *cluster) awaitLog(p *corev1.Pod, want ...string) (log string) {
	c.t.Helper()
	c.eventually("log of "+p.Name, func() (err error) {
		if log, err = c.log(p, ""); err != nil {
			return err
		}
		return containsAll(log, want)
	})
	return log
}

// awaitStatus waits for texts in the pod's status.
func (c *cluster) awaitStatus(p *corev1.Pod, want ...string) {
	c.t.Helper()
	c.until(p, fmt.Sprint(want), func(p *corev1.Pod) bool { return containsAll(p.Status.String(), want) == nil })
}

// enableTokens restarts the agent with a client that requests tokens over HTTPS,
// and returns the server's URL.
func (c *cluster) enableTokens() string {
	c.stop()
	c.createYAML(api.ServiceAccount, "default", "")
	config, err := client.LoadKubeconfig(c.serveAPI())
	c.must(err)
	pair, err := c.ca.Issue(auth.Subject{Name: "system:node:" + nodeName, Groups: []string{"system:nodes"}})
	c.must(err)
	issuer, err := client.New(client.Config{Server: config.Server, CA: config.CA, Cert: pair.Cert, Key: pair.Key})
	c.must(err)
	c.t.Cleanup(issuer.Close)
	c.start(struct {
		api.Client
		pod.TokenIssuer
	}{c.client(), issuer})
	return config.Server
}

func TestPodVolumesAndEnvironment(t *testing.T) { runOnBothRuntimes(t, testPodVolumesAndEnvironment) }

func testPodVolumesAndEnvironment(t *testing.T, c *cluster) {
	c.createYAML(api.ConfigMap, "conf", "data: {a: one}")
	c.createYAML(api.Secret, "keys", "stringData: {b: two}")
	p := c.launch("web", `
restartPolicy: Never
hostAliases: [{ip: 127.0.0.2, hostnames: [alias]}]
dnsConfig: {searches: [corp.test], options: [{name: ndots, value: "1"}]}
securityContext: {fsGroup: 2000, sysctls: [{name: net.ipv4.tcp_fin_timeout, value: "17"}]}
volumes:
- {name: memory, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
- name: all
  projected:
    sources:
    - configMap: {name: conf, optional: true, items: [{key: a, path: dir/a}, {key: absent, path: x}]}
    - secret: {name: keys}
    - downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}
containers:
- name: app
  args: [do, env, append /all/nested/f three, cat /memory/pods/web/f, cat /a, cat /all/b, cat /all/labels, cat /etc/hosts,
    cat /etc/resolv.conf, cat /proc/sys/net/ipv4/tcp_fin_timeout, cat /proc/self/status, cat /proc/mounts, append /all/b x]
  securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL], add: [SYS_CHROOT]}}
  resources: {limits: {cpu: 1500m}}
  env:
  - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: CPUS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
  - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Pi}}}
  volumeMounts:
  - {name: all, mountPath: /all}
  - {name: all, mountPath: /a, subPath: dir/a}
  - {name: memory, mountPath: /memory}
  - {name: memory, mountPath: /all/nested, subPathExpr: pods/$(POD)}`)
	c.awaitStatus(p, "Phase:Failed", "ExitCode:1,", sandbox.UserRemedy())
	c.awaitLog(p, "CPUS=2\n", "MEMORY=1\n", "/f=three", "/a=one", "/b=two", `app="web"`, "127.0.0.2\talias", " corp.test\n", "ndots:1",
		"timeout=17", "CapBnd:\t0000000000040000", "NoNewPrivs:\t1", "size=1024k", "/all/b: read-only file system")
}

func TestPodFSGroup(t *testing.T) {
	c := newCluster(t)
	c.createYAML(api.Secret, "keys", "stringData: {b: two}")
	p := c.launch("db", `
securityContext: {runAsUser: 1001, runAsGroup: 1001, fsGroup: 2000, supplementalGroups: [3000]}
volumes: [{name: data}, {name: keys, secret: {secretName: keys, defaultMode: 0400}}]
containers:
- name: app
  args: [do, append /data/f x, stat /data/f, stat /keys/b, cat /keys/b, cat /proc/self/status, wait]
  volumeMounts: [{name: data, mountPath: /data, subPath: a/b}, {name: keys, mountPath: /keys}]`)
	if remedy := sandbox.UserRemedy(); remedy != "" {
		c.awaitStatus(p, remedy)
		t.Skip("the rest needs subordinate IDs")
	}
	c.awaitLog(p, "/data/f -rw-r--r-- 2000", "/keys/b -r--r----- 2000", "=two", "1001 2000 3000")
}

func TestPodFSGroupWithSubordinateIDs(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	testenv.RequirePods(t)
	testenv.RequireRoot(t)
	testenv.RequireProgram(t, "newuidmap")
	if !enterMountNamespace(t) {
		return
	}
	ranges := filepath.Join(t.TempDir(), "subid")
	if err := os.WriteFile(ranges, []byte("nobody:300000:65536\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{"/etc/subuid", "/etc/subgid"} {
		if err := syscall.Mount(ranges, target, "", syscall.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := asNobody(&out, "-test.v", "-test.run=^TestPodFSGroup$"); err != nil || !strings.Contains(out.String(), "--- PASS: TestPodFSGroup ") {
		t.Fatalf("%v\n%s", err, &out)
	}
}

func TestPodSubPathStaysInVolume(t *testing.T) {
	c := newCluster(t)
	c.awaitStatus(c.launch("web", `
volumes: [{name: data}]
initContainers: [{name: init, args: [do, link `+t.TempDir()+` /data/out], volumeMounts: [{name: data, mountPath: /data}]}]
containers: [{name: app, args: [serve], volumeMounts: [{name: data, mountPath: /data, subPath: out/new}]}]`),
		"CreateContainerConfigError", "escapes")
}

func TestPodInitRunsAgainAfterAgentRestart(t *testing.T) {
	c := newCluster(t)
	p := c.launch("web", `
volumes: [{name: data}]
initContainers: [{name: init, args: [do, append /data/f prepared], volumeMounts: [{name: data, mountPath: /data}]}]
containers: [{name: app, args: [do, cat /data/f, wait], volumeMounts: [{name: data, mountPath: /data}]}]`)
	c.awaitLog(p, "waiting")
	c.stop()
	c.start(c.client())
	c.until(p, "restarted", func(p *corev1.Pod) bool {
		s := p.Status.ContainerStatuses[0]
		return s.RestartCount == 1 && s.Ready
	})
	c.awaitLog(p, "=prepared\n")
}

func TestPodSidecarAndHooks(t *testing.T) { runOnBothRuntimes(t, testPodSidecarAndHooks) }

func testPodSidecarAndHooks(t *testing.T, c *cluster) {
	p := c.launch("job", `
restartPolicy: Never
os: {name: linux}
volumes: [{name: data}]
initContainers:
- name: app
  restartPolicy: Always
  args: [do, append /tmp/up x, wait, cat /data/f, exit 1]
  startupProbe: {exec: {command: [APP, do, cat /tmp/up]}, timeoutSeconds: 30}
  lifecycle:
    stopSignal: SIGUSR1
    postStart: {exec: {command: [APP, do, append /data/f post-]}}
    preStop: {exec: {command: [APP, do, append /data/f pre]}}
  volumeMounts: [{name: data, mountPath: /data}]
containers:
- {name: main, args: [do, append /data/f main-, append /dev/termination-log bye], volumeMounts: [{name: data, mountPath: /data}]}`)
	c.awaitStatus(p, "Phase:Succeeded", "Message:bye")
	c.awaitLog(p, "got user defined signal 1", "=post-main-pre")
}

func TestPodHTTPHooks(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	// The sidecar listens before the first hook and after the last.
	const sidecar = `
restartPolicy: Never
initContainers: [{name: app, restartPolicy: Always, args: [serve], startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 60}}]`
	p := c.launch("web", sidecar+`
containers:
- name: main
  args: [do, append /tmp/up x, wait]
  ports: [{name: web, containerPort: 8080}]
  startupProbe: {exec: {command: [APP, do, cat /tmp/up]}, timeoutSeconds: 30}
  livenessProbe: {tcpSocket: {port: 1}, failureThreshold: 1, periodSeconds: 1}
  lifecycle:
    postStart: {httpGet: {port: web, path: "/print?text=post"}}
    preStop: {httpGet: {port: 8080, path: "/print?text=pre"}}`)
	c.awaitLog(p, "post\npre\n")
	c.awaitStatus(c.launch("refused", `
restartPolicy: Never
terminationGracePeriodSeconds: 1
containers: [{name: app, args: [serve], lifecycle: {postStart: {httpGet: {port: 1}}}}]`), "Phase:Failed")
}

func TestPodSleepHooks(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	begun := time.Now()
	p := c.running(c.launch("web", `
terminationGracePeriodSeconds: 600
containers: [{name: app, args: [do, wait, wait], lifecycle: {postStart: {sleep: {seconds: 1}}, preStop: {sleep: {seconds: 2}}}}]`))
	if took := time.Since(begun); took < time.Second {
		t.Errorf("running after %v, before postStart ended", took)
	}
	c.awaitLog(p, "waiting")
	begun = time.Now()
	c.must(c.system.Delete(t.Context(), api.Pod.Key(p.Namespace, p.Name), ""))
	c.awaitLog(p, "got terminated")
	if took := time.Since(begun); took < 2*time.Second {
		t.Errorf("signaled after %v, before preStop ended", took)
	}
}

func TestPodOnRuntimeWithoutEngine(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	c.stop()
	c.plainRuntime = true
	c.start(c.client())
	c.createYAML(api.ConfigMap, "conf", "data: {a: one}")
	const container = "containers: [{name: app, args: [do, cat /a, wait, wait], volumeMounts: [{name: v, mountPath: /a, subPath: a}]}]\n"
	c.awaitStatus(c.launch("pull", "containers: [{name: app, image: registry.test/absent}]"), "its runtime cannot pull")
	c.awaitStatus(c.launch("memory", container+"volumes: [{name: v, emptyDir: {medium: Memory}}]"), "medium Memory is not supported")
	c.awaitStatus(c.launch("writable", container+"volumes: [{name: v}]"), "subPath of a writable volume is not supported")
	p := c.launch("web", container+"volumes: [{name: v, configMap: {name: conf}}]")
	c.awaitLog(p, "/a=one", "waiting")
	c.must(c.system.Delete(t.Context(), api.Pod.Key(p.Namespace, p.Name), ""))
	c.awaitLog(p, "got terminated")
}

func TestPodFailures(t *testing.T) { runOnBothRuntimes(t, testPodFailures) }

func testPodFailures(t *testing.T, c *cluster) {
	for name, test := range map[string]struct{ spec, want string }{
		"logs":     {"containers: [{name: app, args: [say, oops, '3'], terminationMessagePolicy: FallbackToLogsOnError}]", "\noops"},
		"deadline": {"activeDeadlineSeconds: 1\ncontainers: [{name: app, args: [serve]}]", "DeadlineExceeded"},
		"hook":     {"containers: [{name: app, args: [serve], lifecycle: {postStart: {exec: {command: [APP, do, exit 1]}}}}]", "Phase:Failed"},
		"gate":     {"readinessGates: [{conditionType: a.test/b}]\ncontainers: [{name: app, args: [serve]}]", "ReadinessGatesNotReady"},
		"variable": {"containers: [{name: app, env: [{name: P, value: hunter2}], command: ['/absent-$(P)']}]", "/absent-$(P)"},
		"never":    {"containers: [{name: app, image: registry.test/absent, imagePullPolicy: Never}]", "ErrImageNeverPull"},
		"name":     {"containers: [{name: app, image: 'registry.test/a@md5:" + strings.Repeat("0", 32) + "'}]", "InvalidImageName"},
	} {
		c.awaitStatus(c.launch(name, "restartPolicy: Never\nterminationGracePeriodSeconds: 1\n"+test.spec), test.want)
	}
}

func TestPodAPICredentials(t *testing.T) { runOnBothRuntimes(t, testPodAPICredentials) }

func testPodAPICredentials(t *testing.T, c *cluster) {
	server := c.enableTokens()
	c.createYAML(api.ServiceAccount, "quiet", "automountServiceAccountToken: false")
	const dir = "/var/run/secrets/kubernetes.io/serviceaccount/"
	const spec = "containers: [{name: app, args: [do, env, cat " + dir + "token, cat " + dir + "ca.crt, cat " + dir + "namespace, wait]}]\n"
	log := c.awaitLog(c.launch("web", spec), "KUBERNETES_SERVICE_HOST=10.96.0.1", string(c.ca.PEM()), "namespace=default")
	_, rest, _ := strings.Cut(log, "token=")
	inside, err := client.New(client.Config{Server: server, CA: c.ca.PEM(), Token: strings.Fields(rest)[0]})
	c.must(err)
	defer inside.Close()
	if _, err := inside.Get(t.Context(), api.Secret.Key("default", "x")); !strings.Contains(fmt.Sprint(err), "system:serviceaccount:default:default") {
		t.Errorf("request with the pod's token: %v", err)
	}
	c.awaitLog(c.launch("pod-off", spec+"automountServiceAccountToken: false"), "no such file")
	c.awaitLog(c.launch("account-off", spec+"serviceAccountName: quiet"), "no such file")
	c.awaitLog(c.launch("pod-wins", spec+"serviceAccountName: quiet\nautomountServiceAccountToken: true"), "token=")
	c.awaitStatus(c.launch("unknown", spec+"serviceAccountName: absent"), "change serviceAccountName")
	c.must(c.system.Delete(t.Context(), api.ServiceAccount.Key("default", "default"), ""))
	c.running(c.launch("no-default", spec))
}

// stalledClient never completes a Create.
type stalledClient struct{ api.Client }

func (stalledClient) Create(ctx context.Context, o object.Object) (object.Object, error) {
	<-ctx.Done()
	return o, ctx.Err()
}

func TestStopDuringRegistration(t *testing.T) {
	c := newCluster(t)
	c.stop()
	c.start(stalledClient{c.client()})
	c.stop() // fails the test if Run returns an error
}

func TestPreviousLogInBackOff(t *testing.T) {
	c := newCluster(t)
	p := c.launch("crasher", `
volumes: [{name: v}]
containers: [{name: app, args: [do, append /v/runs x, cat /v/runs, exit 1], volumeMounts: [{name: v, mountPath: /v}]}]`)
	c.awaitStatus(p, "CrashLoopBackOff")
	c.expectPreviousLog(p, "/v/runs=xx")
}
