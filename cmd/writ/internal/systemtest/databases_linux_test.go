package systemtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// databaseImages has the tag of each archive of testdata/databases/images.sh.
var databaseImages = map[string]string{
	"postgres-17.tar": "postgres:17.11-trixie",
	"postgres-18.tar": "postgres:18-trixie",
	"mariadb.tar":     "mariadb:11.8.8-noble",
}

// TestDatabasesUp runs the recipes of docs/databases.md on Writ's cluster: see 'make databases'.
func TestDatabasesUp(t *testing.T) {
	testenv.RequireSuite(t, "databases")
	testenv.RequireRoot(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	startDatabaseServices(t)
	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	must(t, os.WriteFile(resolver, []byte("nameserver 192.0.2.53\n"), 0o644))
	bindMount(t, resolver, "/etc/resolv.conf")

	kubeconfig := startEmptyUp(t, harness.CreateReadableDir(t))
	runDatabaseScripts(t, "writ", kubeconfig)
}

// TestDatabasesKubeNode runs the same scripts on the node of TestKubeNode.
func TestDatabasesKubeNode(t *testing.T) {
	testenv.RequireSuite(t, "databases")
	parts := testenv.RequireInstalled(t, "kube-node")
	containerdtest.Require(t)
	requireKubeNodePrograms(t)
	dir, inside := enterConfinement(t)
	if !inside {
		return
	}

	node := startKubeNode(t, dir, testenv.RequireInstalled(t, "control-plane"), parts)
	startDatabaseServices(t)
	pushBusyBox(t, filepath.Join(parts, "busybox.tar"))
	node.startDNS()
	runDatabaseScripts(t, "kube", node.kubeconfig)
}

func startDatabaseServices(t *testing.T) {
	startOutside(t)
	startRegistry(t, findShopParts(t))
	for archive, tag := range databaseImages {
		image, err := tarball.ImageFromPath(testenv.RequireInstalled(t, "databases/"+archive), nil)
		must(t, err)
		pushImage(t, tag, image)
	}
}

func runDatabaseScripts(t *testing.T, target, kubeconfig string) {
	testscript.Run(t, harness.ConfigureScripts(t, "testdata/databases", map[string]string{
		"TARGET": target, "KUBECONFIG": kubeconfig,
		"DATABASE_ADDRESS": outsideHosts["db.example.com."], "POSTGRES": testenv.RequireInstalled(t, "postgres-18") + "/bin",
	}))
}

// buildHomeCommand returns a command of writ that keeps its state and images in home.
func buildHomeCommand(home string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(harness.BinDir, "writ"), args...)
	cmd.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH"), "WRIT_REGISTRY_MIRRORS=*=" + mirror}
	return cmd
}

// startEmptyUp runs a cluster without workloads until the test ends, and returns its kubeconfig.
func startEmptyUp(t testing.TB, home string) string {
	project := filepath.Join(home, "empty")
	must(t, os.Mkdir(project, 0o755))
	must(t, os.WriteFile(filepath.Join(project, "empty.yaml"), []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: empty}}"), 0o644))
	log, err := os.Create(filepath.Join(home, "up.log"))
	must(t, err)
	defer log.Close()

	cmd := buildHomeCommand(home, "up", project)
	cmd.Stderr = log
	must(t, cmd.Start())
	t.Cleanup(func() { stopProcess(cmd, syscall.SIGINT) })

	pattern := regexp.MustCompile(`KUBECONFIG=(.*)\n`)
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		text, err := os.ReadFile(log.Name())
		must(t, err)
		if match := pattern.FindSubmatch(text); match != nil {
			return string(match[1])
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("writ up has not started:\n%s", text)
		}
	}
}
