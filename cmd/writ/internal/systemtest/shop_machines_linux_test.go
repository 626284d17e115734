package systemtest

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

var machineNames = []string{"n1", "n2", "n3"}

// machines is three machines with a server and an agent each. They share one image
// store until they are wiped.
type machines struct {
	*labCluster
	servers   map[string]*exec.Cmd
	wiped     bool
	authority *pebble
}

func (m *machines) startServerOn(name, binary string, flags ...string) {
	if binary == "writ" && m.authority != nil {
		flags = slices.Concat(flags, m.authority.flags)
	}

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
// an outage of its database, the loss of nodes, a move of its databases and the loss of all machines.
func TestShopOnThreeMachines(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	parts := findShopParts(t)
	weed := findSeaweedFS(t)
	if !enterContainerdLab(t) {
		return
	}
	startShopServices(t, parts)
	m := &machines{labCluster: newLabCluster(t), servers: map[string]*exec.Cmd{}}
	m.authority = startPebble(t, m.lab)
	must(t, os.Mkdir(filepath.Join(m.dir, "released"), 0o755))
	must(t, os.Symlink(testenv.RequireInstalled(t, "released/writ"), filepath.Join(m.dir, "released/writ")))
	m.env = append(m.env, "KUBECONFIG="+filepath.Join(m.dir, "n1-data/admin.kubeconfig"))
	var addresses []string
	for _, name := range machineNames {
		m.nodes[name] = m.addMachine(name)
		addresses = append(addresses, m.nodes[name].address)
	}
	// The databases stay on n1, and the rest is spread over n2 and n3.
	m.startServerOn("n1", "released/writ")
	m.join("n1", "released/writ")
	m.runOnPath(harness.FindSource("examples/shop"), "released/writ", "apply", "-y", "--timeout=7m")
	m.join("n2", "released/writ")
	m.join("n3", "released/writ")
	load, stop := startOrderLoad(t, addresses, nil)
	m.upgradeRelease(load)
	m.spreadStateless()
	m.restartAgents(load)
	m.expectUsageMetrics()
	m.stopDatabase()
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

	stop()
	earlier := load.listAcknowledged()
	serial := m.issueCertificate(addresses)
	load, stop = startOrderLoad(t, addresses, m.authority.roots)
	serial = m.renewAcrossElection(load, addresses, serial)

	curl := "curl -sSk -m 5 --connect-to ::" + addresses[0] + ": https://shop.localhost/api/orders"
	views, _ := strconv.Atoi(m.await(`"views":(\d+)`, curl))
	m.startSeaweedFS(weed)
	m.run("writ key new backup.key")
	saved, start := append(earlier, load.listAcknowledged()...), time.Now()
	if out := m.run("writ backup s3://backups/shop/ --volumes --key-file backup.key"); len(regexp.MustCompile(`(?m)^dumped claim default/api-(db|cache):`).FindAllString(out, -1)) != 2 {
		t.Fatalf("the databases were not dumped:\n%s", out)
	}
	load.expectNoFailure(start, "during the backup")
	stop()
	m.wipeAndRestore()
	m.expectRows(saved, "the restore")
	if restored := m.authority.awaitSerial(addresses, "shop.localhost", ""); restored != serial {
		t.Errorf("the restored certificate is %s, want %s", restored, serial)
	}
	if now, _ := strconv.Atoi(m.await(`"views":(\d+)`, curl)); now <= views {
		t.Errorf("Redis had counted %d views before the backup, and counts %d", views, now)
	}
}

// issueCertificate adds one field to the shop, and returns the serial number of a certificate
// whose renewal is held up by the authority.
func (m *machines) issueCertificate(addresses []string) string {
	m.authority.zone.Store("shop.localhost", addresses[0])
	m.authority.dueIn.Store(int64(20 * time.Second))

	project := filepath.Join(m.dir, "module/examples/shop")
	must(m.t, os.CopyFS(project, os.DirFS(harness.FindSource("examples/shop"))))
	m.runOnPath(harness.FindSource("go.mod"), "cp", "--target-directory=module")
	m.runOnPath(harness.FindSource("go.sum"), "cp", "--target-directory=module")
	m.run(`sed -i $aweb:ingress:tls:issuer:"public" module/examples/shop/shop.cue`)
	m.runOnPath(project, "writ", "apply", "-y", "--timeout=7m")

	m.await("CertificateIssued", "kubectl get events")
	m.authority.failure.Store(http.StatusServiceUnavailable)
	return m.authority.awaitSerial(addresses, "shop.localhost", "")
}

// renewAcrossElection kills the leader that has begun the renewal. The next one completes
// it, through another node.
func (m *machines) renewAcrossElection(load *orderLoad, addresses []string, old string) string {
	start := time.Now()
	m.await("closed for maintenance", "writ status")
	address := m.await(`"address":"([0-9.]+):6443","role":"leader"`, "kubectl get --raw /writ/v1/members")
	leader := machineNames[slices.Index(addresses, address)]
	stopProcess(m.servers[leader], syscall.SIGKILL)

	m.authority.zone.Store("shop.localhost", addresses[2])
	m.authority.dueIn.Store(int64(time.Hour))
	m.authority.failure.Store(0)
	serial := m.authority.awaitSerial(addresses, "shop.localhost", old)

	m.startServerOn(leader, "writ", monitoringFlags...)
	m.await(`3 of 3 voters`, "writ status")
	load.expectNoFailure(start, "during the renewal")
	return serial
}

func (m *machines) upgradeRelease(load *orderLoad) {
	const containers = "kubectl get pods -o jsonpath={..containerID}{..restartCount}{..startedAt}"
	load.awaitOrders(20)
	before := m.run(containers)
	for _, name := range machineNames {
		stopProcess(m.servers[name], syscall.SIGTERM)
		m.startServerOn(name, "writ", monitoringFlags...)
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
	m.runOnPath(harness.FindSource("examples/shop"), "writ", "apply", "-y", "--timeout=7m")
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
	binary, err := os.ReadFile(filepath.Join(harness.BinDir, "writ"))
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
	m.run("writ restore s3://backups/shop/ --key-file backup.key --data n1-data --new-nodes")
	m.startServerOn("n1", "writ")
	for _, name := range machineNames {
		m.join(name, "writ")
	}
	m.run("writ restore s3://backups/shop/ --key-file backup.key --volumes")
	m.await("accepting", "kubectl exec api-db-0 -- pg_isready -h /tmp")
}
