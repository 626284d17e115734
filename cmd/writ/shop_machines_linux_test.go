package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var machineNames = []string{"n1", "n2", "n3"}

// orderLoad places orders through any node that accepts a connection.
type orderLoad struct {
	t  *testing.T
	mu sync.Mutex
	// acknowledged are the items of the orders that succeeded.
	acknowledged []string
	failures     []failedOrder
	// pending has the start of each client's current order.
	pending map[int]time.Time
}

type failedOrder struct {
	started time.Time
	err     error
}

func startOrderLoad(t *testing.T, addresses []string) (l *orderLoad, stop func()) {
	l = &orderLoad{t: t, pending: map[int]time.Time{}}
	done := make(chan struct{})
	var clients sync.WaitGroup
	for i := range 3 {
		client := &http.Client{
			Timeout: 20 * time.Second, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
			Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialAny(addresses, i)},
		}
		clients.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				case <-time.After(30 * time.Millisecond):
					l.placeOrder(client, i, fmt.Sprintf("item-%d-%d", i, n))
				}
			}
		})
	}
	stop = sync.OnceFunc(func() { close(done); clients.Wait() })
	t.Cleanup(stop)
	return l, stop
}

// dialAny connects to the next address in turn, and moves on if that fails.
func dialAny(addresses []string, turn int) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (c net.Conn, err error) {
		for range addresses {
			turn++
			if c, err = (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext(ctx, network, addresses[turn%len(addresses)]+":80"); err == nil {
				break
			}
		}
		return c, err
	}
}

func (l *orderLoad) placeOrder(client *http.Client, id int, item string) {
	start := time.Now()
	l.mu.Lock()
	l.pending[id] = start
	l.mu.Unlock()
	response, err := client.PostForm("http://shop.localhost/api/orders", url.Values{"item": {item}})
	if err == nil {
		body, _ := io.ReadAll(response.Body)
		if response.Body.Close(); response.StatusCode != http.StatusSeeOther {
			err = fmt.Errorf("%s: %.200s", response.Status, body)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failures = append(l.failures, failedOrder{start, err})
	} else {
		l.acknowledged = append(l.acknowledged, item)
	}
}

func (l *orderLoad) listAcknowledged() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acknowledged)
}

// awaitOrders waits until n further orders have succeeded, and all earlier ones have ended.
func (l *orderLoad) awaitOrders(n int) {
	l.t.Helper()
	for start, want := time.Now(), len(l.listAcknowledged())+n; ; time.Sleep(50 * time.Millisecond) {
		l.mu.Lock()
		done, failures := len(l.acknowledged) >= want && !slices.ContainsFunc(slices.Collect(maps.Values(l.pending)), start.After), l.failures
		l.mu.Unlock()
		if done {
			return
		}
		if time.Since(start) > 3*time.Minute {
			l.t.Fatalf("orders do not succeed; last failure: %v", failures[max(0, len(failures)-1):])
		}
	}
}

// expectNoFailure checks the orders that have started since a time.
func (l *orderLoad) expectNoFailure(since time.Time, during string) {
	l.t.Helper()
	time.Sleep(time.Until(since))
	l.awaitOrders(60)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.failures {
		if f.started.After(since) {
			l.t.Fatalf("%s: an order failed that started %s too late for that: %v", during, f.started.Sub(since), f.err)
		}
	}
}

// machines is three machines with a server and an agent each. They share one image
// store until they are wiped.
type machines struct {
	*labCluster
	servers map[string]*exec.Cmd
	wiped   bool
}

func (m *machines) startServerOn(name, binary string, flags ...string) {
	_ = os.Truncate(filepath.Join(m.dir, name+"-server.log"), 0)
	m.servers[name] = m.start(name+"-server", m.nodes[name], append([]string{binary, "server", "--data=" + name + "-data", "--listen=" + m.nodes[name].address + ":6443"}, flags...)...)
	m.await("serving", "cat "+name+"-server.log")
}

func (m *machines) startAgentOn(name, binary string, flags ...string) {
	args := []string{binary, "agent", "--name=" + name, "--dir=" + name, "--dns=192.0.2.53", "--runtime=containerd", "--containerd-socket=" + m.daemon.Socket, "--cgroup-parent=" + m.daemon.CgroupParent}
	if m.wiped {
		args = append([]string{"env", "XDG_CACHE_HOME=" + filepath.Join(m.dir, name, "cache")}, args...)
	}
	before, _ := m.try(machine{}, "kubectl", "get", "node", name, "-o", "jsonpath={..kubeletEndpoint.Port}")
	m.agents[name] = m.start(name, m.nodes[name], append(args, flags...)...)
	// Each start of an agent has another port.
	for m.await(`^(\d+) True`, "kubectl get node "+name+` -o jsonpath={..kubeletEndpoint.Port}{"\x20"}{.status.conditions[?(@.type=="Ready")].status}`) == before {
		time.Sleep(100 * time.Millisecond)
	}
}

// join adds a machine's server, unless it is the first, and its agent.
func (m *machines) join(name, binary string) {
	if name != machineNames[0] {
		m.startServerOn(name, binary, strings.Fields(m.await(`--join \S+ --token \S+`, binary+" token create --server"))...)
	}
	m.startAgentOn(name, binary, strings.Fields(m.await(`--join \S+ --token \S+`, binary+" token create"))...)
}

func (m *machines) expectRows(want []string, after string) {
	m.t.Helper()
	m.run("kubectl rollout status --timeout=3m statefulset api-db")
	out, err := m.try(machine{}, "kubectl", "exec", "api-db-0", "--", "psql", "-h", "/tmp", "-U", "postgres", "-d", "app", "-Atc", "SELECT item FROM orders")
	must(m.t, err)
	rows := strings.Fields(out)
	slices.Sort(rows)
	if lost := slices.DeleteFunc(slices.Clone(want), func(item string) bool { _, found := slices.BinarySearch(rows, item); return found }); len(lost) > 0 || len(want) == 0 {
		m.t.Fatalf("after %s, %d of %d acknowledged rows are lost: %.20q", after, len(lost), len(want), lost)
	}
	m.t.Logf("after %s: all %d rows", after, len(want))
}

// TestShopOnThreeMachines takes the shop from the last release through an upgrade,
// the loss of nodes, a move of its databases and the loss of all machines.
func TestShopOnThreeMachines(t *testing.T) {
	parts, released := findShopParts(t), os.Getenv("WRIT_BASELINE")
	if released == "" {
		t.Fatal("needs the released binary in WRIT_BASELINE: run 'make shop'")
	}
	if !enterContainerdLab(t) {
		return
	}
	startShopServices(t, parts)
	m := &machines{labCluster: newLabCluster(t), servers: map[string]*exec.Cmd{}}
	must(t, os.Symlink(released, filepath.Join(m.dir, "released")))
	m.env = append(m.env, "KUBECONFIG="+filepath.Join(m.dir, "n1-data/admin.kubeconfig"))
	var addresses []string
	for _, name := range machineNames {
		m.nodes[name] = m.addMachine(name)
		addresses = append(addresses, m.nodes[name].address)
	}
	// The databases stay on n1, and the rest is spread over n2 and n3.
	m.startServerOn("n1", "./released")
	m.join("n1", "./released")
	m.runOnPath("../../examples/shop", "./released", "apply", "-y", "--timeout=7m")
	m.join("n2", "./released")
	m.join("n3", "./released")
	load, stop := startOrderLoad(t, addresses)
	m.upgradeRelease(load)
	m.spreadStateless()
	m.restartAgents(load)
	for _, name := range machineNames[1:] {
		m.disconnect(m.nodes[name])
		load.expectNoFailure(time.Now().Add(5*time.Second), "without "+name)
		m.connect(m.nodes[name])
		m.await(`3 of 3 voters`, "writ status")
		load.awaitOrders(100)
	}

	if out, err := m.try(machine{}, "writ", "drain", "n1"); err == nil || !strings.Contains(out, "api-db-0 can run only here") {
		t.Fatalf("the drain did not name the database: %v\n%s", err, out)
	}
	m.run("writ drain n1 --move-volumes-to n2")
	m.await(`^n2 n2$`, "kubectl get pod api-db-0 api-cache-0 -o jsonpath={..nodeName}")
	load.awaitOrders(20)
	m.expectRows(load.listAcknowledged(), "the move")
	m.run("writ uncordon n1")

	curl := "curl -sS -m 5 -H Host:shop.localhost " + addresses[0] + "/api/orders"
	views, _ := strconv.Atoi(m.await(`"views":(\d+)`, curl))
	m.run("writ key new backup.key")
	saved, start := load.listAcknowledged(), time.Now()
	if out := m.run("writ backup backups/ --volumes --key-file backup.key"); len(regexp.MustCompile(`(?m)^dumped claim default/api-(db|cache):`).FindAllString(out, -1)) != 2 {
		t.Fatalf("the databases were not dumped:\n%s", out)
	}
	load.expectNoFailure(start, "during the backup")
	stop()
	m.wipeAndRestore()
	m.expectRows(saved, "the restore")
	if now, _ := strconv.Atoi(m.await(`"views":(\d+)`, curl)); now <= views {
		t.Errorf("Redis had counted %d views before the backup, and counts %d", views, now)
	}
}

func (m *machines) upgradeRelease(load *orderLoad) {
	const containers = "kubectl get pods -o jsonpath={..containerID}{..restartCount}{..startedAt}"
	load.awaitOrders(20)
	before := m.run(containers)
	for _, name := range machineNames {
		stopProcess(m.servers[name], syscall.SIGTERM)
		m.startServerOn(name, "writ")
		m.await(`3 of 3 voters`, "writ status")
	}
	for _, name := range machineNames {
		stopProcess(m.agents[name], syscall.SIGTERM)
		m.startAgentOn(name, "writ")
		load.awaitOrders(20)
	}
	if after := m.run(containers); after != before {
		m.t.Fatalf("the upgrade changed the containers from %s to %s", before, after)
	}
	m.expectRows(load.listAcknowledged(), "the upgrade")
}

// spreadStateless applies the current classes, and gives n2 and n3 a pod of web and of api each.
func (m *machines) spreadStateless() {
	m.runOnPath("../../examples/shop", "writ", "apply", "-y", "--timeout=7m")
	m.run("writ cordon n1")
	for _, name := range []string{"api", "web"} {
		m.run(`kubectl patch deploy ` + name + ` -p {"spec":{"template":{"spec":{"topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"kubernetes.io/hostname",` +
			`"whenUnsatisfiable":"DoNotSchedule","nodeTaintsPolicy":"Honor","matchLabelKeys":["pod-template-hash"],"labelSelector":{"matchLabels":{"app.kubernetes.io/name":"` + name + `"}}}]}}}}`)
	}
	m.run("kubectl rollout status --timeout=3m deploy api web")
	for _, name := range []string{"api", "web"} {
		m.await(`^(n2 n3|n3 n2)$`, "kubectl get pods -l app.kubernetes.io/name="+name+" -o jsonpath={..nodeName}")
	}
	m.run("writ uncordon n1")
}

// restartAgents kills each agent, and then replaces it with another build.
func (m *machines) restartAgents(load *orderLoad) {
	binary, err := os.ReadFile(filepath.Join(binDir, "writ"))
	must(m.t, err)
	must(m.t, os.Mkdir(filepath.Join(m.dir, "next"), 0o755))
	must(m.t, os.WriteFile(filepath.Join(m.dir, "next/writ"), append(binary, 0), 0o755))
	load.awaitOrders(20)
	start := time.Now()
	for _, name := range machineNames {
		stopProcess(m.agents[name], syscall.SIGKILL)
		load.awaitOrders(20)
		m.startAgentOn(name, "writ")
		stopProcess(m.agents[name], syscall.SIGTERM)
		m.startAgentOn(name, "next/writ")
	}
	load.expectNoFailure(start, "while agents restarted")
}

// wipeAndRestore follows docs/backup.md.
func (m *machines) wipeAndRestore() {
	m.run("kubectl delete node n1 n2 n3")
	for _, name := range machineNames {
		_ = m.agents[name].Wait()
	}
	m.awaitLeftovers()
	for _, name := range machineNames {
		stopProcess(m.servers[name], syscall.SIGKILL)
		must(m.t, errors.Join(os.RemoveAll(filepath.Join(m.dir, name)), os.RemoveAll(filepath.Join(m.dir, name+"-data"))))
	}
	m.wiped = true
	m.run("writ restore backups --key-file backup.key --data n1-data --new-nodes")
	m.startServerOn("n1", "writ")
	for _, name := range machineNames {
		m.join(name, "writ")
	}
	m.run("writ restore backups --key-file backup.key --volumes")
	m.await("accepting", "kubectl exec api-db-0 -- pg_isready -h /tmp")
}
