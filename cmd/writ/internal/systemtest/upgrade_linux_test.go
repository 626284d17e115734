package systemtest

import (
	"encoding/json"
	"fmt"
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
	"github.com/writ-dev/writ/cluster/feature"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/nodeagent/testenv"
)

// releasedFeatures are the features that the last release has.
var releasedFeatures = []string{
	"all-external-ports", "any-public-host", "any-service-port", "blueprint-placeholders", "class-tools",
	"class-versions", "dependency-variables", "edition-2027", "ingress-protection", "logins",
	"protect-availability", "release-renames", "service-instances", "stable-address", "tasks",
}

// upgradeLab has three servers and the agent of node n1, all in the test's own network.
type upgradeLab struct {
	*lab
	samples map[string]string
	servers [3]*exec.Cmd
	agent   *exec.Cmd
	stage   int
}

// TestRollingUpgrade applies a sample of every feature at every stage of an upgrade from the
// last release. Each must take effect, or be refused with the name of the lagging member.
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
	u.tryFeatures("the leading server runs an older release", "the leading server runs an older release")

	u.startMember(1, "writ")
	u.startMember(2, "writ")
	u.tryFeatures("the leading server runs an older release", "the leading server runs an older release")

	u.startMember(0, released) // it hands the leadership over
	oldServer := "an older release runs on server " + formatMemberAddress(0)
	u.tryFeatures(oldServer, oldServer)

	// A server that is down counts with its last report.
	u.killMember(0)
	u.awaitGaps(api.FeatureGap{Servers: []string{formatMemberAddress(0)}, Nodes: []string{"n1"}})

	u.startMember(0, "writ")
	u.tryFeatures("", "an older agent runs on node n1")
	for _, f := range feature.List() {
		if f.NeedsAgents && !slices.Contains(releasedFeatures, f.Name) {
			u.await(`does not enforce these features: .*`+f.Name, "writ status")
		}
	}

	u.restartAgent("writ")
	u.tryFeatures("", "")

	// Neither a dead leader nor a dead node blocks a feature that it had.
	stopProcess(u.agent, syscall.SIGKILL)
	u.killMember(u.findLeader())
	u.awaitGaps(api.FeatureGap{})

	u.restartAgent(released)
	u.awaitGaps(api.FeatureGap{Nodes: []string{"n1"}})
}

// awaitGaps waits until the cluster reports that the members which run the last release lack
// the features added since, and that no member lacks any other feature.
func (u *upgradeLab) awaitGaps(outdated api.FeatureGap) {
	want := api.FeatureSupport{Features: map[string]api.FeatureGap{}}
	for _, f := range feature.List() {
		switch {
		case slices.Contains(releasedFeatures, f.Name):
			want.Features[f.Name] = api.FeatureGap{}
		case f.NeedsAgents:
			want.Features[f.Name] = outdated
		default:
			want.Features[f.Name] = api.FeatureGap{Servers: outdated.Servers}
		}
	}

	text, err := json.Marshal(want.Features)
	must(u.t, err)
	u.await(regexp.QuoteMeta(string(text)), "kubectl get --raw "+api.PathFeatures)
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

// tryFeatures takes the causes of the refusal of a new feature that only servers need, and
// of one that agents need too. An empty cause means that the feature must work.
func (u *upgradeLab) tryFeatures(ofServers, ofAgents string) {
	u.stage++
	for _, f := range feature.List() {
		switch {
		case slices.Contains(releasedFeatures, f.Name):
			u.tryFeature(f, "")
		case f.NeedsAgents:
			u.tryFeature(f, ofAgents)
		default:
			u.tryFeature(f, ofServers)
		}
	}
}

func (u *upgradeLab) tryFeature(f feature.Feature, cause string) {
	name := fmt.Sprintf("%s-%d", f.Name, u.stage)
	command, pattern, hasCheck := strings.Cut(strings.ReplaceAll(u.samples[f.Name+".check"], "NAME", name), "\n")
	if !hasCheck {
		u.t.Fatalf("testdata/upgrade/features.txtar has no sample of %s", f.Name)
	}

	if u.writeProject(f.Name+".before", name+"-before", name) {
		u.run("writ apply " + name + "-before --yes --no-wait")
	}
	u.writeProject(f.Name, name, name)
	out, err := u.try(machine{}, "writ", "apply", name, "--yes", "--no-wait", "--adopt")

	if cause == "" && err != nil {
		u.t.Errorf("%s is refused: %v\n%s", name, err, out)
		return
	}
	if cause == "" {
		u.await(strings.TrimSpace(pattern), command)
		return
	}

	refusal := fmt.Sprintf("(feature %s): %s", f.Name, cause)
	if err == nil || !strings.Contains(out, refusal) {
		u.t.Errorf("%s: got %v, want %q:\n%s", name, err, refusal, out)
	}

	// A new leader refuses by itself, whatever the client is.
	if _, hasObjects := u.samples[f.Name+"/sample.yaml"]; hasObjects && !strings.Contains(cause, "leading") {
		out, _ := u.try(machine{}, "kubectl", "create", "-f", name+"/worker.yaml", "-f", name+"/sample.yaml")
		if !strings.Contains(out, refusal) {
			u.t.Errorf("%s with kubectl: want %q:\n%s", name, refusal, out)
		}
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
