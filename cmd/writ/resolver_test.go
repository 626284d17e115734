package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// clusterCommand says how to run a command that uses a cluster.
type clusterCommand struct {
	args string
	// writes requires the command to name the cluster before it sends anything.
	writes bool
}

// clusterCommands and offlineCommands together list every command. Most of these calls fail,
// for lack of a node or an object, but only after they have asked a cluster. Without -o json,
// apply, delete and rollback name the cluster in their plan.
var clusterCommands = map[string]clusterCommand{
	"apply":              {"--yes -o json", true},
	"backup":             {"$TMP/cluster.backup", false},
	"cordon":             {"node-1", true},
	"delete":             {"--yes -o json", true},
	"diff":               {"--since 1m", false},
	"drain":              {"node-1", true},
	"dump":               {"db", true},
	"exec":               {"deployment/web -- true", true},
	"get":                {"configmaps", false},
	"graph":              {"--live", false},
	"history":            {"", false},
	"load":               {"db /dev/null", true},
	"login create":       {"alice --role view -A --file $TMP/alice.kubeconfig", true},
	"login list":         {"", false},
	"login revoke":       {"alice", true},
	"login rotate-admin": {"", true},
	"logs":               {"deployment/web", false},
	"observer install":   {"--image registry.test/writ:1 --yes", true},
	"observer run":       {"--node node-1", false},
	"offer approve":      {"ledger shop/Deployment/web", true},
	"offer revoke":       {"ledger shop/Deployment/web", true},
	"plan":               {"", false},
	"recommend":          {"", false},
	"restore":            {"$TMP/cluster.backup --namespace default --yes", true},
	"rollback":           {"--yes -o json", true},
	"rotate":             {"web-db", true},
	"run":                {"nightly", true},
	"schema":             {"--from-cluster --out $TMP/crds", false},
	"server remove":      {"127.0.0.1:1", true},
	"status":             {"", false},
	"suggest":            {"", false},
	"sync add":           {"shop https://127.0.0.1:1/shop.git --no-wait --update", true},
	"sync approve":       {"shop", true},
	"sync install":       {"--no-controller --yes", true},
	"sync now":           {"shop --no-wait", true},
	"sync remove":        {"shop", true},
	"sync resume":        {"shop", true},
	"sync run":           {"--once", true},
	"sync status":        {"", false},
	"sync suspend":       {"shop", true},
	"token create":       {"", true},
	"token delete":       {"5f0c91ab", true},
	"token list":         {"", false},
	"ui":                 {"--listen 127.0.0.1:0", false},
	"takeover":           {"shop --yes", true},
	"uncordon":           {"node-1", true},
}

// offlineCommands connect to no cluster of a project. An agent and a server are parts of a
// cluster, and writ up starts its own unless --context names one.
var offlineCommands = []string{
	"agent", "apparmor", "cache clean", "cache stats", "check", "debug", "docs", "eval", "fetch", "fmt",
	"image build", "image load", "image ls", "image pin", "image prune", "image pull", "image push", "image rm",
	"import", "init", "key list", "key new", "key prune", "key rotate", "lint", "lsp", "recover", "refactor", "render", "repl",
	"systemd", "test", "units", "up", "vendor", "version", "why",
}

func runWritIn(t *testing.T, dir string, env []string, args ...string) (stdout string, _ error) {
	cmd := exec.CommandContext(t.Context(), filepath.Join(harness.BinDir, "writ"), args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)

	out, err := cmd.Output()
	return string(out), err
}

// listCommands walks the command tree by its completions, and returns the commands without subcommands.
func listCommands(t *testing.T, parent ...string) (leaves []string) {
	dir := t.TempDir()
	withoutCluster := []string{"WRIT_KUBECONFIG=" + filepath.Join(dir, "absent")}
	completions, err := runWritIn(t, dir, withoutCluster, slices.Concat([]string{"__complete"}, parent, []string{""})...)
	must(t, err)

	for line := range strings.Lines(completions) {
		name, _, isCommand := strings.Cut(line, "\t") // only commands have descriptions
		if isCommand && name != "help" && name != "completion" {
			leaves = append(leaves, listCommands(t, append(slices.Clone(parent), name)...)...)
		}
	}
	if len(leaves) == 0 {
		return []string{strings.Join(parent, " ")}
	}
	return leaves
}

func requireListed(t *testing.T, commands []string) {
	for _, name := range commands {
		_, usesCluster := clusterCommands[name]
		if usesCluster == slices.Contains(offlineCommands, name) {
			t.Fatalf("list 'writ %s' in either clusterCommands or offlineCommands", name)
		}
	}

	if want := len(clusterCommands) + len(offlineCommands); len(commands) != want {
		t.Fatalf("the tables list %d commands, but there are %d: %q", want, len(commands), commands)
	}
}

// watchedCluster is a server behind a proxy that counts connections.
type watchedCluster struct {
	connections atomic.Int64
	// onConnection, if set, is called before a connection is passed on.
	onConnection atomic.Pointer[func()]
}

// startWatchedCluster adds the cluster to config as a context.
func startWatchedCluster(t *testing.T, config *clientcmdapi.Config, name string) *watchedCluster {
	admin, err := clientcmd.LoadFromFile(harness.StartWritServer(t))
	must(t, err)
	current := admin.Contexts[admin.CurrentContext]
	cluster := admin.Clusters[current.Cluster]
	server, err := url.Parse(cluster.Server)
	must(t, err)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	watched := &watchedCluster{}
	go watched.forward(listener, server.Host)

	config.Clusters[name] = &clientcmdapi.Cluster{Server: "https://" + listener.Addr().String(), CertificateAuthorityData: cluster.CertificateAuthorityData}
	config.AuthInfos[name] = admin.AuthInfos[current.AuthInfo]
	config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	return watched
}

func (c *watchedCluster) forward(listener net.Listener, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}

		c.connections.Add(1)
		if notify := c.onConnection.Load(); notify != nil {
			(*notify)()
		}

		go func() {
			defer client.Close()
			server, err := net.Dial("tcp", address)
			if err != nil {
				return
			}

			go func() {
				_, _ = io.Copy(server, client) // either side may end the connection
				server.Close()
			}()
			_, _ = io.Copy(client, server)
		}()
	}
}

// twoClusters is a project whose environment prod is not in the current context.
type twoClusters struct {
	project, temporary string
	env                []string
	staging, prod      *watchedCluster
}

func startTwoClusters(t *testing.T) *twoClusters {
	config := clientcmdapi.NewConfig()
	c := &twoClusters{project: t.TempDir(), temporary: t.TempDir()}
	c.staging = startWatchedCluster(t, config, "staging")
	c.prod = startWatchedCluster(t, config, "prod")

	config.CurrentContext = "staging"
	kubeconfig := filepath.Join(c.temporary, "kubeconfig")
	must(t, clientcmd.WriteToFile(*config, kubeconfig))
	c.env = []string{"KUBECONFIG=" + kubeconfig, "WRIT_KUBECONFIG=", "HOME=" + c.temporary, "XDG_CACHE_HOME=", "XDG_STATE_HOME="}

	for name, text := range map[string]string{
		"writ.yaml":         "name: shop\nunits: {web: web, api: api}\nenvironments: {staging: {context: staging}, prod: {context: prod}}\n",
		"web/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}}\n",
		"api/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: api}}\n",
		"docs/notes/README": "This directory is no unit.\n",
	} {
		file := filepath.Join(c.project, name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o777))
		must(t, os.WriteFile(file, []byte(text), 0o666))
	}
	return c
}

// checkCommand runs a command with --env prod, and judges which cluster it has connected to.
func (c *twoClusters) checkCommand(t *testing.T, dir, name string) {
	command := clusterCommands[name]
	args := strings.Fields(name + " --env prod " + strings.ReplaceAll(command.args, "$TMP", c.temporary))

	stderr, err := os.Create(filepath.Join(c.temporary, "stderr"))
	must(t, err)
	defer stderr.Close()

	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()

	// What the command has printed when it first connects shows whether it named the cluster in time.
	var printedBefore atomic.Pointer[[]byte]
	c.prod.onConnection.Store(new(func() {
		text, _ := os.ReadFile(stderr.Name()) // a failure shows as missing text
		printedBefore.CompareAndSwap(nil, &text)
		if name == "ui" || name == "observer run" { // they run until they are interrupted
			stop()
		}
	}))

	cmd := exec.CommandContext(ctx, filepath.Join(harness.BinDir, "writ"), args...)
	cmd.Dir = filepath.Join(c.project, dir)
	cmd.Env = append(os.Environ(), c.env...)
	cmd.Stderr = stderr
	_ = cmd.Run() // only the connections count

	output, err := os.ReadFile(stderr.Name())
	must(t, err)
	if n := c.staging.connections.Swap(0); n > 0 {
		t.Errorf("writ %s in %s made %d connections to staging:\n%s", name, dir, n, output)
	}

	switch before := printedBefore.Load(); {
	case before == nil && name == "observer run" && !testenv.IsRoot(): // it first opens a raw socket
	case before == nil:
		t.Errorf("writ %s in %s did not connect to prod:\n%s", name, dir, output)
	case command.writes && !bytes.Contains(*before, []byte("cluster   context prod (https://")):
		t.Errorf("writ %s in %s connected before it named the cluster:\n%s", name, dir, output)
	}
}

func (c *twoClusters) checkCompletion(t *testing.T, name, flag string) {
	out, err := runWritIn(t, filepath.Join(c.project, "web"), c.env, slices.Concat([]string{"__complete"}, strings.Fields(name), []string{flag, ""})...)
	must(t, err)

	if words := strings.Fields(out); !slices.Contains(words, "prod") || !slices.Contains(words, "staging") {
		t.Errorf("writ %s %s completes to %q", name, flag, words)
	}
}

func TestCommandsUseTheEnvironmentsCluster(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	commands := listCommands(t)
	requireListed(t, commands)
	c := startTwoClusters(t)

	// Rotating the administrator's credentials comes last, since it revokes those of the test.
	names := slices.DeleteFunc(commands, func(name string) bool {
		return slices.Contains(offlineCommands, name) || name == "login rotate-admin"
	})
	for _, name := range append(names, "login rotate-admin") {
		for _, dir := range []string{".", "web", "docs/notes"} {
			c.checkCommand(t, dir, name)
		}
		c.checkCompletion(t, name, "--env")
		c.checkCompletion(t, name, "--context")
	}

	// The watch on staging works: without --env, a command uses the current context.
	_, err := runWritIn(t, c.project, c.env, "get", "configmaps")
	must(t, err)
	if c.staging.connections.Load() == 0 {
		t.Error("no connection to the current context was counted")
	}
}

// TestFailuresAreJSON makes each command fail twice: on its command line, and for want of a cluster.
func TestFailuresAreJSON(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	dir := t.TempDir()
	env := []string{"HOME=" + dir, "WRIT_KUBECONFIG=" + filepath.Join(dir, "absent")}

	for _, name := range listCommands(t) {
		calls := []string{name + " --no-such-flag -o json"}
		if command, usesCluster := clusterCommands[name]; usesCluster {
			calls = append(calls, name+" --output=json "+strings.ReplaceAll(command.args, "$TMP", dir))
		}

		for _, call := range calls {
			out, err := runWritIn(t, dir, env, strings.Fields(call)...)

			var failure struct {
				Error       string
				Diagnostics []struct{ Message string }
			}
			if err == nil || json.Unmarshal([]byte(out), &failure) != nil || failure.Error == "" || len(failure.Diagnostics) == 0 {
				t.Errorf("writ %s ended with %v, and printed %q", call, err, out)
			}
		}
	}
}
