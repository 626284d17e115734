package systemtest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// typeLine runs a line of the docs or of Writ's output in a machine's shell, and returns
// its output or, for a server or an agent, its process. The machines share a file system
// and containerd, so it moves /etc and /var/lib, and names the test's daemon.
func (c *labCluster) typeLine(name, line string) (string, *exec.Cmd) {
	c.t.Helper()
	root := filepath.Join(c.dir, name)
	must(c.t, os.MkdirAll(root+"/systemd/system", 0o700))
	args := []string{"env", "HOME=" + root}
	if service, ok := strings.CutPrefix(line, "systemctl enable --now "); ok {
		unit := "cat " + root + "/systemd/system/" + service + ".service"
		variables, _ := os.ReadFile(root + c.await(`(?m)^EnvironmentFile=-/etc(.*)`, unit))
		args = append(args, strings.FieldsFunc(string(variables), func(r rune) bool { return r == '\n' })...)
		line = c.await(`(?m)^ExecStart=/usr/local/bin/(.*)`, unit)
	}
	line = strings.NewReplacer("/var/lib/", root+"/", "/etc/", root+"/").Replace(line)
	args = append(args, "unshare", "--uts", "sh", "-ec")
	command := strings.Fields(line)[1]
	if command == "agent" {
		line += " --dns=192.0.2.53 --containerd-socket=" + c.daemon.Socket + " --cgroup-parent=" + c.daemon.CgroupParent
	} else if command != "server" {
		out, err := c.try(c.nodes[name], append(args, line)...)
		if err != nil {
			c.t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return out, nil
	}
	log := name + "-" + command
	_ = os.Truncate(filepath.Join(c.dir, log+".log"), 0)
	process := c.start(log, c.nodes[name], append(args, "hostname "+name+"; exec "+line)...)
	out := c.await(`(?ms).*^(?:serving|joined|error|writ:).*`, "cat "+log+".log")
	if !strings.Contains(out, "serving ") && !strings.Contains(out, "joined ") {
		c.t.Fatalf("%s:\n%s", line, out)
	}
	return out, process
}

func findLines(t *testing.T, pattern, text string) (lines []string) {
	t.Helper()
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		lines = append(lines, match[1])
	}
	if len(lines) == 0 {
		t.Fatalf("no line matches %q:\n%s", pattern, text)
	}
	return lines
}

// The first machine follows the docs, the second runs the plain lines and then changes
// to the units, and the third runs the lines for systemd.
func TestContainerdSetupByPrintedLines(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	c := newLabCluster(t)
	for _, name := range machineNames {
		c.nodes[name] = c.addMachine(name)
	}
	typeLines := func(name string, lines ...string) (out string) {
		for _, line := range lines {
			out, _ = c.typeLine(name, line)
		}
		return out
	}
	manual, err := os.ReadFile(harness.FindSource("docs/servers.md"))
	must(t, err)
	serving := typeLines("n1", findLines(t, `^(writ systemd server .*|systemctl enable .*)`, string(manual))...)
	c.env = append(c.env, "KUBECONFIG="+findLines(t, `^remote +copy (\S+)`, serving)[0])
	for _, hint := range []string{"servers", "nodes"} {
		invitation := typeLines("n1", findLines(t, "^"+hint+" +(.*)", serving)...)
		plain, systemd := findLines(t, `^(writ .*)`, invitation)[0], findLines(t, `^  (.*)`, invitation)
		if hint == "nodes" {
			typeLines("n1", systemd...)
		}
		_, process := c.typeLine("n2", plain)
		typeLines("n3", systemd...)
		stopProcess(process, syscall.SIGTERM)
		typeLines("n2", systemd[0], systemd[2]) // without a token
	}
	c.await(`3 of 3 voters`, "writ status")
	c.await(`^n1 n2 n3 10250 10250 10250 (containerd\S* ?){3}$`, `kubectl get nodes -o jsonpath={..metadata.name}{"\x20"}{..kubeletEndpoint.Port}{"\x20"}{..containerRuntimeVersion}`)
}

// readdress replaces a machine's address, and leaves it without a default route.
func (l *lab) readdress(m machine, address string) machine {
	namespace, err := netns.GetFromPath(m.namespace)
	must(l.t, err)
	defer namespace.Close()
	inside, err := netlink.NewHandleAt(namespace, syscall.NETLINK_ROUTE)
	must(l.t, err)
	defer inside.Close()
	link, err := inside.LinkByName("eth0")
	must(l.t, err)
	must(l.t, inside.AddrDel(link, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(m.address), Mask: net.CIDRMask(24, 32)}}))
	l.configureLink(inside, "eth0", address)
	m.address = address
	return m
}

func TestContainerdNewAddresses(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	m := &machines{labCluster: newLabCluster(t), servers: map[string]*exec.Cmd{}}
	m.env = append(m.env, "KUBECONFIG="+filepath.Join(m.dir, "n1-data/admin.kubeconfig"))
	for _, name := range machineNames {
		m.nodes[name] = m.addMachine(name)
	}
	m.startServerOn("n1", "writ")
	for _, name := range machineNames {
		m.join(name, "writ")
	}
	m.deployStream()
	m.run("kubectl create ingress client --rule=/*=client:8080")
	const containers = "kubectl get pods -o jsonpath={..containerID}{..restartCount}{..startedAt}"
	before := m.run(containers)
	restart := func(names ...string) {
		for _, name := range names {
			stopProcess(m.agents[name], syscall.SIGKILL)
			stopProcess(m.servers[name], syscall.SIGKILL)
			m.servers[name] = m.start(name+"-server", m.nodes[name], "writ", "server", "--data="+name+"-data", "--listen=:6443")
			m.startAgent(name, "--join=https://172.31.0.11:6443")
		}
	}

	m.configureLink(&netlink.Handle{}, "lab", "172.31.1.1")
	for _, name := range machineNames {
		stopProcess(m.agents[name], syscall.SIGKILL)
		stopProcess(m.servers[name], syscall.SIGKILL)
		m.nodes[name] = m.readdress(m.nodes[name], "172.31.1."+name[1:]+"0")
	}
	restart("n1")
	m.await("--servers", "cat n1-server.log")
	m.await("--servers", "cat n1.log")

	// n3 comes first in the list, and last to life.
	m.env = append(m.env, "WRIT_SERVERS=172.31.1.30,172.31.1.10,172.31.1.20", "KUBECONFIG="+filepath.Join(m.dir, "n1-data/remote.kubeconfig"))
	restart("n1", "n2")
	m.await(`^172.31.1.10 172.31.1.20$`, "kubectl get pods -o jsonpath={..status.hostIP}")
	m.holdStream("172.31.1.10")
	restart("n3")
	m.await(`^172.31.1.10 172.31.1.20 172.31.1.30$`, "kubectl get ingress client -o jsonpath={..ip}")
	m.await(`^end`, "curl -sS -m 5 172.31.1.30/broken")
	m.run("kubectl logs server")

	// The new addresses are stored.
	m.await(`(?s)(172\.31\.1\.\d0:6443 +(leader|voter) +\d+ +0 .*){3}`, "writ status")
	for _, name := range machineNames {
		m.await(`joined[^\n]*172.31.1.\d+`, "cat "+name+".log")
	}
	m.env = append(m.env, "WRIT_SERVERS=")
	restart(machineNames...)
	m.await(`3 of 3 voters`, "writ status")
	for _, name := range machineNames {
		m.await(`(?s)(joined[^\n]*172.31.1.\d+.*){2}`, "cat "+name+".log")
	}
	m.holdStream("172.31.1.30")
	if after := m.run(containers); after != before {
		t.Errorf("the containers changed from %s to %s", before, after)
	}
}
