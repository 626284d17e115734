package systemtest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// newSamples are those whose checks expect what only this version's client does.
var newSamples = []string{"accepted-restarts", "edition-2027", "protect-availability"}

// upgradeLab has three servers and the agent of node n1, all in the test's own network.
type upgradeLab struct {
	*lab
	samples map[string]string
	servers [3]*exec.Cmd
	agent   *exec.Cmd
	stage   int
}

// TestRollingUpgrade applies samples at every stage of an upgrade from the last release. That
// release's client must work throughout. This version's client must be refused, with the name
// of the lagging member, until the upgrade is complete.
func TestRollingUpgrade(t *testing.T) {
	testenv.RequireSuite(t, "system")
	testenv.RequireKubectl(t)
	released := testenv.RequireInstalled(t, "released/writ")
	if target, _ := os.Readlink(released); filepath.Base(target) == "writ" {
		t.Skip("this clone lacks the history from which make builds the last release")
	}
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	u := newUpgradeLab(t)
	u.startMember(0, released)
	join := strings.Fields(u.await(`(--join \S+ --token \S+)`, "writ token create --server"))
	u.startMember(1, released, join...)
	u.startMember(2, released, join...)
	u.await(`3 of 3 voters`, "writ status")
	u.restartAgent(released)
	u.expectRefusal("the leading server runs an older release")

	u.startMember(1, "writ")
	u.startMember(2, "writ")
	u.applySamples(released)
	u.expectRefusal("the leading server runs an older release")

	u.startMember(0, released) // it hands the leadership over
	u.applySamples(released)
	u.expectRefusal("have not answered: " + formatMemberAddress(0))

	// A server that is down counts with its last report.
	u.killMember(0)
	u.awaitLevels(1, 1)

	u.startMember(0, "writ")
	u.awaitLevels(api.Protocol, 1)
	u.expectRefusal("these nodes run an older agent: n1")
	u.await(`older protocol level 1`, "writ status")

	u.restartAgent("writ")
	u.applySamples(released)
	u.applySamples("writ")

	// Neither a dead leader nor a dead node holds back a level that it had.
	stopProcess(u.agent, syscall.SIGKILL)
	u.killMember(u.findLeader())
	u.awaitLevels(api.Protocol, api.Protocol)

	u.restartAgent(released)
	u.awaitLevels(api.Protocol, 1)
}

// awaitLevels waits until the cluster reports these levels for its first server and its node.
func (u *upgradeLab) awaitLevels(server, node int) {
	pattern := fmt.Sprintf(`"%s":%d.*"n1":%d`, regexp.QuoteMeta(formatMemberAddress(0)), server, node)
	u.await(pattern, "kubectl get --raw "+api.PathProtocol)
}

func newUpgradeLab(t *testing.T) *upgradeLab {
	archive, err := txtar.ParseFile("testdata/upgrade/features.txtar")
	must(t, err)

	u := &upgradeLab{lab: newLab(t, harness.CreateReadableDir(t)), samples: map[string]string{}}
	u.env = append(u.env, "KUBECONFIG="+filepath.Join(u.dir, "s0/admin.kubeconfig"))
	for _, file := range archive.Files {
		u.samples[file.Name] = string(file.Data)
	}
	return u
}

func formatMemberAddress(i int) string { return fmt.Sprintf("%s:%d", labAddress, 6443+i) }

// startMember starts a server, after stopping the one that has its data.
func (u *upgradeLab) startMember(i int, binary string, flags ...string) {
	if u.servers[i] != nil {
		stopProcess(u.servers[i], syscall.SIGTERM)
	}

	name := fmt.Sprint("s", i)
	_ = os.Truncate(filepath.Join(u.dir, name+".log"), 0) // there is none at first
	args := []string{binary, "server", "--data=" + name, "--listen=" + formatMemberAddress(i), "--election-timeout=3s"}
	u.servers[i] = u.start(name, machine{}, append(args, flags...)...)
	u.await(`(?m)^serving`, "cat "+name+".log")
}

// killMember also points kubectl, which knows only one server, at another.
func (u *upgradeLab) killMember(i int) {
	stopProcess(u.servers[i], syscall.SIGKILL)
	u.env = append(u.env, fmt.Sprintf("KUBECONFIG=%s/s%d/admin.kubeconfig", u.dir, (i+1)%len(u.servers)))
}

func (u *upgradeLab) restartAgent(binary string) {
	var join []string
	if u.agent == nil {
		join = strings.Fields(u.await(`writ agent (--join \S+ --token \S+)`, "writ token create"))
	} else {
		stopProcess(u.agent, syscall.SIGTERM)
	}

	_ = os.Truncate(filepath.Join(u.dir, "n1.log"), 0) // there is none at first
	u.agent = u.start("n1", machine{}, append([]string{binary, "agent", "--name=n1", "--dir=n1", "--dns=192.0.2.53"}, join...)...)
	u.await(`(?m)^joined`, "cat n1.log")
	u.await(`n1 +Ready`, "writ get nodes")
}

func (u *upgradeLab) findLeader() int {
	c, err := client.FromKubeconfig(filepath.Join(u.dir, "s0/admin.kubeconfig"))
	must(u.t, err)
	defer c.Close()
	status, err := c.ClusterStatus(u.t.Context(), false)
	must(u.t, err)

	for i := range u.servers {
		isLeader := func(m api.MemberStatus) bool { return m.ID == status.Leader && m.Address == formatMemberAddress(i) }
		if slices.ContainsFunc(status.Members, isLeader) {
			return i
		}
	}
	u.t.Fatalf("no server leads: %+v", status)
	return 0
}

// expectRefusal checks that this version's client writes nothing, and says why.
func (u *upgradeLab) expectRefusal(cause string) {
	u.writeProject("accepted-restarts", "refused", "refused")

	out, err := u.try(machine{}, "writ", "apply", "refused", "--yes", "--no-wait")
	if err == nil || !strings.Contains(out, cause) || !strings.Contains(out, api.CodeUpgradeNeeded) {
		u.t.Errorf("got %v, want %q:\n%s", err, cause, out)
	}
	if out := u.run("kubectl get deployments"); strings.Contains(out, "refused") {
		u.t.Errorf("a refused apply has written:\n%s", out)
	}
}

// applySamples checks that each sample takes effect when a client applies it.
func (u *upgradeLab) applySamples(binary string) {
	u.stage++
	for _, file := range slices.Sorted(maps.Keys(u.samples)) {
		sample, isCheck := strings.CutSuffix(file, ".check")
		if !isCheck || binary != "writ" && slices.Contains(newSamples, sample) {
			continue
		}

		name := fmt.Sprintf("%s-%d", sample, u.stage)
		if u.writeProject(sample+".before", name+"-before", name) {
			u.run(binary + " apply " + name + "-before --yes --no-wait")
		}
		u.writeProject(sample, name, name)
		u.run(binary + " apply " + name + " --yes --no-wait --adopt")

		command, pattern, _ := strings.Cut(strings.ReplaceAll(u.samples[file], "NAME", name), "\n")
		u.await(strings.TrimSpace(pattern), command)
	}
}

// writeProject copies a sample to a directory, and reports whether the sample exists.
func (u *upgradeLab) writeProject(sample, dir, name string) (exists bool) {
	write := func(file, text string) {
		harness.WriteFile(u.t, filepath.Join(u.dir, dir, file), strings.ReplaceAll(text, "NAME", name))
	}

	for path, text := range u.samples {
		if file, isInSample := strings.CutPrefix(path, sample+"/"); isInSample {
			write(file, text)
			write("worker.yaml", u.samples["worker.yaml"])
			exists = true
		}
	}
	return exists
}
