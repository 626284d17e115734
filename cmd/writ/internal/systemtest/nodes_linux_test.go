package systemtest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// labCluster is a server in the test's network, and nodes n1, n2... on containerd.
type labCluster struct {
	*lab
	daemon *containerdtest.Daemon
	nodes  map[string]machine
	agents map[string]*exec.Cmd
}

// enterContainerdLab is harness.EnterIsolatedNetwork for tests that need containerd and kubectl.
func enterContainerdLab(t testing.TB) bool {
	containerdtest.Require(t)
	testenv.RequireKubectl(t)
	return harness.EnterIsolatedNetwork(t)
}

func requireTunnelDevice(t *testing.T) {
	if err := unix.Access("/dev/net/tun", unix.W_OK); err != nil {
		testenv.SkipOrFail(t, "cannot open /dev/net/tun: "+err.Error(), "run the tests as a user who may open that device")
	}
}

func newLabCluster(t testing.TB) *labCluster {
	daemon := containerdtest.Start(t)
	return &labCluster{lab: newLab(t, daemon.Dir), daemon: daemon, nodes: map[string]machine{}, agents: map[string]*exec.Cmd{}}
}

// startServer starts a server whose address ranges are not the default ones.
func (l *lab) startServer(address string, flags ...string) *exec.Cmd {
	l.env = append(l.env, "KUBECONFIG="+filepath.Join(l.dir, "data/admin.kubeconfig"))
	server := l.start("server", machine{}, append([]string{"writ", "server", "--data=data", "--listen=" + address + ":6443",
		"--node-grace-period=15s", "--pod-cidr=172.20.0.0/16", "--service-cidr=172.21.0.0/20"}, flags...)...)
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

func (c *labCluster) startAgent(name string, flags ...string) { c.startAgentOf("writ", name, flags...) }

// startAgentOf is startAgent with another binary, whose file name must be writ.
func (c *labCluster) startAgentOf(binary, name string, flags ...string) {
	c.agents[name] = c.start(name, c.nodes[name], append([]string{
		binary, "agent", "--name=" + name, "--dir=" + name, "--dns=192.0.2.53",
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
	testenv.RequireSuite(t, "system")
	testenv.RequireKubectl(t)
	requireTunnelDevice(t)
	if !harness.EnterIsolatedNetwork(t) {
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
	testenv.RequireSuite(t, "system")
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

	// The pods of a deleted node must not run on beside their replacements.
	c.run("kubectl delete node n1 n2 n3")
	for _, agent := range c.agents {
		_ = agent.Wait()
	}
	c.awaitLeftovers()
}

// awaitLeftovers waits until no shim, mount or cgroup remains but those given.
func (c *labCluster) awaitLeftovers(want ...string) {
	c.t.Helper()
	for start := time.Now(); !slices.Equal(c.daemon.Leftovers(), want); time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			c.t.Fatalf("left behind: %q, want %q", c.daemon.Leftovers(), want)
		}
	}
}

// startFleet starts one node with a Deployment "fleet" of no pods, behind a Service.
func startFleet(t testing.TB) *labCluster {
	c := newLabCluster(t)
	c.daemon.LimitMemory(4 << 30)
	c.startServer(labAddress)
	c.joinNodes("n1")
	c.runOnPath("testdata/nodes/stream", "writ", "image", "build", "-t=stream:1")
	c.run("kubectl create deployment fleet --image=stream:1 --replicas=0")
	if out := c.run("kubectl set resources deployment fleet --limits=memory=64Mi --requests=memory=1Mi"); strings.Contains(out, "not enforced") {
		t.Errorf("containerd enforces limits, but: %s", out)
	}
	c.run("kubectl expose deployment fleet --port=7000")
	return c
}

func (c *labCluster) scaleFleet(replicas int) {
	c.run(fmt.Sprint("kubectl scale deployment fleet --replicas=", replicas))
	c.run("kubectl rollout status --timeout=5m deployment fleet")
	c.await(`^$`, "kubectl get pods -o jsonpath={..deletionTimestamp}")
}

// countNetwork counts the links, routes, rules and set elements of a namespace.
func countNetwork(t *testing.T, path string) map[string]int {
	namespace, err := netns.GetFromPath(path)
	must(t, err)
	defer namespace.Close()
	handle, err := netlink.NewHandleAt(namespace, syscall.NETLINK_ROUTE)
	must(t, err)
	defer handle.Close()
	conn, table := &nftables.Conn{NetNS: int(namespace)}, &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "writ"}
	links, linksErr := handle.LinkList()
	routes, routesErr := handle.RouteList(nil, syscall.AF_INET)
	rules, rulesErr := conn.GetRules(table, &nftables.Chain{Name: "balance"})
	must(t, errors.Join(linksErr, routesErr, rulesErr))
	counts := map[string]int{"links": len(links), "routes": len(routes), "rules": len(rules)}
	for _, set := range []string{"pods", "hairpin", "edges", "services"} {
		elements, err := conn.GetSetElements(&nftables.Set{Table: table, Name: set})
		must(t, err)
		counts[set] = len(elements)
	}
	return counts
}

func TestTwoHundredPodsLeaveNothing(t *testing.T) {
	testenv.RequireSuite(t, "system")
	testenv.RequireFull(t)
	if !enterContainerdLab(t) {
		return
	}
	c := startFleet(t)
	pin := filepath.Join(c.dir, "n1", "netns")
	before := countNetwork(t, pin)
	for range 8 {
		c.scaleFleet(25)
		if during := countNetwork(t, pin); during["pods"] != 25 || during["edges"] == 0 {
			t.Fatalf("with 25 pods the network has %v", during)
		}
		c.scaleFleet(0)
	}
	c.awaitLeftovers(pin)
	for start := time.Now(); !maps.Equal(countNetwork(t, pin), before); time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatalf("the network had %v, and has %v", before, countNetwork(t, pin))
		}
	}
}

// BenchmarkAgentMemory reads the resident memory of an agent, its log writer and
// its proxy, with 100 pods that may all reach each other.
func BenchmarkAgentMemory(b *testing.B) {
	if !enterContainerdLab(b) {
		return
	}
	c := startFleet(b)
	c.scaleFleet(100)
	time.Sleep(10 * time.Second)
	report := func(pid int, field, unit string) {
		kib, err := strconv.ParseFloat(c.await(field+`:\s+(\d+)`, fmt.Sprintf("cat /proc/%d/status", pid)), 64)
		must(b, err)
		b.ReportMetric(kib*1024/1e6, unit)
	}
	agent := c.agents["n1"].Process.Pid
	report(agent, "VmRSS", "agent-MB")
	report(agent, "VmHWM", "agent-peak-MB")
	for _, p := range harness.ListProcesses() {
		if p.Parent == agent && strings.HasPrefix(p.Command, "writ-proxy") {
			report(p.PID, "RssAnon", "proxy-unshared-MB")
		} else if p.Parent == agent {
			report(p.PID, "RssAnon", "logger-unshared-MB")
		}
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
