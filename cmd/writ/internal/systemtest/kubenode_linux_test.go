package systemtest

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/rogpeppe/go-internal/testscript"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// TestKubeNode runs the scripts of testdata/kubenode in parallel on one Kubernetes
// node with pods, DNS, volumes and NetworkPolicies: see 'make kube-node'.
//
// A script's kubeconfig selects its own namespace, $NS. The images are busybox:1 to
// busybox:3, those of the shop, and the sync controller's, writ:test; scripts may
// push others to $REGISTRY. Git repositories in $GIT_ROOT are served at $GIT_URL,
// with the certificate in the file $GIT_CA. Traefik answers at $EDGE. The hosts of startOutside exist.
func TestKubeNode(t *testing.T) {
	testenv.RequireSuite(t, "kube-node")
	parts := testenv.RequireInstalled(t, "kube-node")
	containerdtest.Require(t)
	requireKubeNodePrograms(t)
	dir, inside := enterConfinement(t)
	if !inside {
		return
	}
	node := startKubeNode(t, dir, testenv.RequireInstalled(t, "control-plane"), parts)
	startShopServices(t, findShopParts(t))
	pushBusyBox(t, filepath.Join(parts, "busybox.tar"))
	pushSyncController(t, filepath.Join(parts, "sync.tar"))
	pushStandIns(t, findShopParts(t), tutorialImages)
	node.startDNS()
	node.startTraefik(parts)

	testManual(t, node.kubeconfig) // the tutorial ends before a script installs the sync controller
	t.Run("commands", func(t *testing.T) { testKubernetesCommands(t, node.kubeconfig) })

	gitRoot, gitCA := startGitServer(t)
	t.Run("traffic", func(t *testing.T) { testTraffic(t, prepareKubeTrafficCluster(t, node)) })

	params := harness.ConfigureScripts(t, "testdata/kubenode", map[string]string{
		"TARGET": "kube", "EDGE": traefikAddress, "REGISTRY": mirror, "WRIT_REGISTRY_MIRRORS": "*=" + mirror,
		"GIT_ROOT": gitRoot, "GIT_URL": "https://example.com", "GIT_CA": gitCA,
		"GIT_AUTHOR_NAME": "test", "GIT_AUTHOR_EMAIL": "test@example.com",
		"GIT_COMMITTER_NAME": "test", "GIT_COMMITTER_EMAIL": "test@example.com",
	})
	params.Cmds["loadetcd"] = node.loadDump
	t.Run("exec-on-writ", testExecOnWrit)
	node.addNamespaces(&params)
	runObservedScripts(t, params)
	testscript.Run(t, params)
}

// testExecOnWrit runs the script of writ exec on Writ's cluster too, with the same images.
func testExecOnWrit(t *testing.T) {
	t.Parallel()
	kubeconfig := startEmptyUp(t, harness.CreateReadableDir(t))

	params := harness.ConfigureScripts(t, "", map[string]string{"TARGET": "writ", "KUBECONFIG": kubeconfig, "NS": "default"})
	params.Files = []string{"testdata/kubenode/exec.txtar"}
	testscript.Run(t, params)
}

// runObservedScripts runs the scripts that install the observer, each by itself. Its
// records would make the plans of other scripts ask for consent.
func runObservedScripts(t *testing.T, params testscript.Params) {
	files, err := filepath.Glob(filepath.Join(params.Dir, "observed", "*.txtar"))
	must(t, err)

	params.Dir = ""
	for _, file := range files {
		params.Files = []string{file}
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) { testscript.Run(t, params) })
	}
}

// loadDump is a script's command that stores a dump from testdata/kubenode in etcd.
func (n *kubeNode) loadDump(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: loadetcd FILE")
	}

	t := ts.Value(harness.TestKey{}).(testing.TB)
	harness.LoadEtcd(t, n.kubeconfig, filepath.Join("testdata", "kubenode", args[0]))
}

// addNamespaces makes each script's set-up end with createNamespace.
func (n *kubeNode) addNamespaces(params *testscript.Params) {
	setup := params.Setup
	params.Setup = func(e *testscript.Env) error {
		if err := setup(e); err != nil {
			return err
		}
		return n.createNamespace(e)
	}
}

// createNamespace gives a script a namespace of its name, and a kubeconfig that
// selects it. If the script fails, the namespace's pods and events are logged.
func (n *kubeNode) createNamespace(e *testscript.Env) error {
	t := e.T().(testing.TB)
	namespace := strings.ReplaceAll(filepath.Base(t.Name()), "_", "-")
	script := *n.lab
	script.t = t
	script.run("kubectl create namespace " + namespace)
	// Pods are refused until this account exists.
	script.await("serviceaccount/default", "kubectl get serviceaccounts -o name -n "+namespace)
	e.Defer(func() {
		if t.Failed() {
			out, _ := script.try(machine{}, "kubectl", "get", "pods,events", "-n", namespace)
			t.Log(out)
		}
	})

	config, err := (&clientcmd.ClientConfigLoadingRules{ExplicitPath: n.kubeconfig}).Load()
	if err != nil {
		return err
	}
	config.Contexts[config.CurrentContext].Namespace = namespace
	kubeconfig := filepath.Join(e.Getenv("HOME"), "kubeconfig")
	e.Setenv("NS", namespace)
	e.Setenv("KUBECONFIG", kubeconfig)
	return clientcmd.WriteToFile(*config, kubeconfig)
}

// pushBusyBox publishes three versions of BusyBox, and the image of pod sandboxes.
func pushBusyBox(t *testing.T, archive string) {
	path := []string{"PATH=/bin"}
	pushImage(t, "pause:1", buildImage(t, archive, v1.Config{Env: path, Entrypoint: []string{"sh", "-c", "trap exit TERM; sleep 1d & wait"}}))
	for _, version := range []string{"1", "2", "3"} {
		pushImage(t, "busybox:"+version, buildImage(t, archive, v1.Config{Env: append(path, "VERSION="+version), Cmd: []string{"sh"}}))
	}
}

// pushSyncController publishes an archive from .ci/image.sh as writ:test, with the
// binary under test in one more layer. That saves building a static binary.
func pushSyncController(t *testing.T, archive string) {
	binary, err := os.Open(filepath.Join(harness.BinDir, "writ"))
	must(t, err)
	defer binary.Close()
	info, err := binary.Stat()
	must(t, err)
	var layer bytes.Buffer
	files := tar.NewWriter(&layer)
	must(t, files.WriteHeader(&tar.Header{Name: "usr/bin/writ", Mode: 0o755, Size: info.Size()}))
	_, err = io.Copy(files, binary)
	must(t, err)
	must(t, files.Close())

	image, err := tarball.ImageFromPath(archive, nil)
	must(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	must(t, err)
	pushImage(t, "writ:test", image)
}

// startGitServer serves the repositories in root over HTTPS on the example.com of
// startOutside. ca is a file with its certificate.
func startGitServer(t *testing.T) (root, ca string) {
	root = t.TempDir()
	server := httptest.NewUnstartedServer(gittest.Backend(t, root))
	must(t, server.Listener.Close())
	var err error
	server.Listener, err = net.Listen("tcp4", outsideHosts["example.com."]+":443")
	must(t, err)
	server.StartTLS()
	t.Cleanup(server.Close)
	ca = filepath.Join(root, "ca.crt")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	return root, ca
}
