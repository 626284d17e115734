package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// labCluster is a server in the test's network, and nodes n1, n2... on containerd.
type labCluster struct {
	*lab
	daemon *containerdtest.Daemon
	nodes  map[string]machine
	agents map[string]*exec.Cmd
}

// enterContainerdLab is enterIsolatedNetwork for tests that need containerd and kubectl.
func enterContainerdLab(t testing.TB) bool {
	err := containerdtest.Check()
	if os.Getenv("WRIT_KUBECTL") == "" {
		err = errors.New("needs WRIT_KUBECTL: run the tests with make")
	}
	if err != nil && os.Getenv("CI") == "" {
		t.Skip(err)
	}
	must(t, err)
	return enterIsolatedNetwork(t)
}

func newLabCluster(t testing.TB) *labCluster {
	daemon := containerdtest.Start(t)
	return &labCluster{lab: newLab(t, daemon.Dir), daemon: daemon, nodes: map[string]machine{}, agents: map[string]*exec.Cmd{}}
}

// startServer starts a server whose address ranges are not the default ones.
func (l *lab) startServer(address string) *exec.Cmd {
	l.env = append(l.env, "KUBECONFIG="+filepath.Join(l.dir, "data/admin.kubeconfig"))
	server := l.start("server", machine{}, "writ", "server", "--data=data", "--listen="+address+":6443",
		"--node-grace-period=15s", "--pod-cidr=172.20.0.0/16", "--service-cidr=172.21.0.0/20")
	l.await("default", "writ get namespaces")
	return server
}

// joinNodes runs the line that writ token create prints on new machines.
func (c *labCluster) joinNodes(names ...string) {
	join := strings.Fields(c.await(`writ agent (--join \S+ --token \S+)`, "writ token create"))
	for _, name := range names {
		c.nodes[name] = c.addMachine(name)
		c.startAgent(name, join...)
		c.await(name+` +Ready`, "writ get nodes")
	}
}

func (c *labCluster) startAgent(name string, flags ...string) {
	c.agents[name] = c.start(name, c.nodes[name], append([]string{
		"writ", "agent", "--name=" + name, "--dir=" + name, "--dns=192.0.2.53",
		"--runtime=containerd", "--containerd-socket=" + c.daemon.Socket, "--cgroup-parent=" + c.daemon.CgroupParent,
	}, flags...)...)
}

// runOnPath runs a command on a path of the repository. It does not go through run,
// because the repository's own path may contain spaces.
func (l *lab) runOnPath(path string, args ...string) {
	l.t.Helper()
	path, err := filepath.Abs(path)
	must(l.t, err)
	if out, err := l.try(machine{}, append(args, path)...); err != nil {
		l.t.Fatalf("%s: %v\n%s", args, err, out)
	}
}

func (l *lab) deployStream() {
	l.runOnPath("testdata/nodes/stream", "writ", "image", "build", "-t=stream:1")
	l.runOnPath("testdata/nodes/stream.yaml", "kubectl", "create", "--validate=false", "-f")
	l.run("kubectl wait pod --all --for=condition=Ready --timeout=3m")
	l.await(`Ready 2/2`, `kubectl get dependency echo -o jsonpath={.status.phase}{"\x20"}{.status.nodes.applied}/{.status.nodes.total}`)
}

// holdStream makes the client connect to the server. It returns the source address
// that the server sees, and a reader that ends with the connection.
func (l *lab) holdStream(node string) (source string, rest io.Reader) {
	l.t.Helper()
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		response, err := (&http.Client{Transport: &http.Transport{}, Timeout: 5 * time.Minute}).Get("http://" + node + ":30001/hold?to=echo:7000")
		line := fmt.Sprint(err)
		if err == nil {
			l.t.Cleanup(func() { response.Body.Close() })
			body := bufio.NewReader(response.Body)
			line, _ = body.ReadString('\n')
			if source, ok := strings.CutPrefix(line, "connected "); ok {
				return source, body
			}
		}
		if time.Since(start) > time.Minute {
			l.t.Fatalf("the client cannot reach the server: %s", line)
		}
	}
}

func TestTwoNodesOnOneMachine(t *testing.T) {
	if err := unix.Access("/dev/net/tun", unix.W_OK); err != nil || os.Getenv("WRIT_KUBECTL") == "" {
		t.Skip("needs /dev/net/tun and WRIT_KUBECTL")
	}
	if !enterIsolatedNetwork(t) {
		return
	}
	l := newLab(t, t.TempDir())
	l.startServer("127.0.0.1")
	for _, name := range []string{"n1", "n2"} {
		l.start(name, machine{}, "writ", "agent", "--kubeconfig=data/node.kubeconfig", "--name="+name)
	}
	l.deployStream()
	if source, _ := l.holdStream("127.0.0.1"); !strings.HasPrefix(source, l.run("kubectl get pod client -o jsonpath={.status.podIP}:")) {
		t.Errorf("the server sees %s, not the client's address", source)
	}
}

func TestRestartsDisturbNothing(t *testing.T) {
	if !enterContainerdLab(t) {
		return
	}
	c := newLabCluster(t)
	server := c.startServer(labAddress)
	c.joinNodes("n1", "n2", "n3")
	c.deployStream()
	// n3 has no pods: it proxies the node ports, and is not restarted.
	proxy := c.nodes["n3"].address
	_, stream := c.holdStream(proxy)
	const containers = "kubectl get pods -o jsonpath={..containerID}{..restartCount}{..startedAt}"
	before, clientIP := c.run(containers), c.run("kubectl get pod client -o jsonpath={.status.podIP}")
	expectUndisturbed := func(through string) {
		t.Helper()
		c.await(`^end`, "curl -sS -m 20 "+through+":30001/broken")
		c.await(`connection refused`, "curl -sS -m 20 "+through+":30002/hold?to="+clientIP+":7000")
	}
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	stopProcess(c.agents["n2"], syscall.SIGTERM)
	stopProcess(server, syscall.SIGKILL)
	c.daemon.Restart()
	expectUndisturbed(proxy)
	c.startAgent("n1")
	c.startAgent("n2")
	c.await("connection refused", "cat n1.log")
	expectUndisturbed(proxy)
	c.startServer(labAddress)
	expectUndisturbed(c.nodes["n1"].address)
	expectUndisturbed(c.nodes["n2"].address)
	c.holdStream(proxy)
	if after := c.run(containers); after != before {
		t.Errorf("containers changed from %s to %s", before, after)
	}

	c.run("kubectl delete dependency echo")
	if rest, err := io.ReadAll(stream); !strings.Contains(string(rest), "reset by peer") {
		t.Errorf("the revoked connection ended with %q, %v", rest, err)
	}
}

// BenchmarkRevocation measures from the request that deletes a Dependency to the
// reset of a connection between two nodes.
func BenchmarkRevocation(b *testing.B) {
	if !enterContainerdLab(b) {
		return
	}
	c := newLabCluster(b)
	c.startServer(labAddress)
	c.joinNodes("n1", "n2")
	c.deployStream()
	admin, err := client.FromKubeconfig(filepath.Join(c.dir, "data/admin.kubeconfig"))
	must(b, err)
	defer admin.Close()
	dependency, err := admin.Get(b.Context(), api.DependencyKind.Key("default", "echo"))
	must(b, err)
	times := make([]time.Duration, 300)
	for i := range times {
		_, stream := c.holdStream(c.nodes["n1"].address)
		start := time.Now()
		must(b, admin.Delete(b.Context(), dependency.Key(), ""))
		_, err := io.ReadAll(stream)
		times[i] = time.Since(start)
		must(b, err)
		_, err = admin.Create(b.Context(), dependency.Versioned(0))
		must(b, err)
	}
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2].Seconds()*1e3, "p50-ms")
	b.ReportMetric(times[len(times)*99/100].Seconds()*1e3, "p99-ms")
}
