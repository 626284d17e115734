package systemtest

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	trafficPodSource = "testdata/changes/trafficpod"
	trafficPodImage  = "trafficpod:1"
	// trafficPrefix starts the name of each namespace of the traffic test.
	trafficPrefix = "traffic-"
)

// trafficCluster is what the sequences on one target share.
type trafficCluster struct {
	*lab
	target  apply.Target
	reports *reportReader
	// admin is for polling, which costs too much CPU time with kubectl.
	admin *client.Client
	// program is the path of trafficpod on this machine.
	program string
	// ingress is the address of the ingress controller, or empty if there is none.
	ingress string
	// rulesDir holds a copy of the rules of Kubernetes' policy engine.
	rulesDir string
	// namespaces counts the namespaces so far.
	namespaces atomic.Int64
}

func startWritTrafficCluster(t *testing.T) *trafficCluster {
	c := newLabCluster(t)
	c.env = addHelm(t, removeTestSettings(c.env))
	c.startServer(labAddress, "--node-grace-period=10m", "--sync-files")
	c.joinNodes("n1")
	c.runOnPath(trafficPodSource, "writ", "image", "build", "-t="+trafficPodImage)

	return &trafficCluster{
		lab:     c.lab,
		target:  apply.Writ,
		admin:   connectAdmin(t, filepath.Join(c.dir, "data/admin.kubeconfig")),
		reports: startReportReader(t, filepath.Join(c.dir, "n1/logs/*/*/*.log"), filepath.Join(c.dir, trafficPrefix+"*.log")),
		program: buildTrafficPod(t),
		ingress: c.nodes["n1"].address,
	}
}

func prepareKubeTrafficCluster(t *testing.T, node *kubeNode) *trafficCluster {
	l := *node.lab
	l.env = addHelm(t, removeTestSettings(l.env))

	program := buildTrafficPod(t)
	pushTrafficPod(t, program)

	return &trafficCluster{
		lab:      &l,
		target:   apply.Kube,
		admin:    connectAdmin(t, node.kubeconfig),
		reports:  startReportReader(t, "/var/log/pods/"+trafficPrefix+"*/*/*.log"),
		program:  program,
		rulesDir: startCopyingRules(t),
	}
}

func connectAdmin(t *testing.T, kubeconfig string) *client.Client {
	admin, err := client.FromKubeconfig(kubeconfig)
	must(t, err)
	t.Cleanup(admin.Close)
	return admin
}

// startCopyingRules keeps a copy of the policy engine's rules in a directory until the test
// ends. A new pod of an app waits there for its address, which a busy engine learns seconds late.
func startCopyingRules(t *testing.T) (dir string) {
	dir = t.TempDir()
	path := filepath.Join(dir, "rules")
	must(t, os.WriteFile(path, nil, 0o644))

	var copier sync.WaitGroup
	t.Cleanup(copier.Wait)
	copier.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(500 * time.Millisecond) {
			rules, err := exec.Command("sh", "-c", "ipset save && iptables --wait -S KUBE-ROUTER-FORWARD").Output()
			if err != nil {
				continue // the engine is replacing its rules
			}

			if err := errors.Join(os.WriteFile(path+".new", rules, 0o644), os.Rename(path+".new", path)); err != nil {
				t.Error(err)
				return
			}
		}
	})
	return dir
}

// describePods returns what makes the pods of a sequence suit the cluster.
func (c *trafficCluster) describePods(namespace string) changes.Pods {
	pods := changes.Pods{
		Container:    fmt.Sprintf("image: %q, args: [app, %s]", trafficPodImage, namespace),
		Spec:         "terminationGracePeriodSeconds: 20",
		DrainSeconds: 2,
		ClassSuffix:  formatClassSuffix(namespace),
		ChartLabels:  `{{ include "chart.selectorLabels" . | replace "\n" ", " }}`,
	}
	if c.target == apply.Writ {
		return pods
	}

	pods.Mounts = "{name: rules, mountPath: /policy-engine, readOnly: true}"
	pods.Volumes = fmt.Sprintf("{name: rules, hostPath: {path: %q}}", c.rulesDir)
	pods.DrainSeconds = 5 // a busy kube-proxy needs that long to stop using a pod
	return pods
}

// formatClassSuffix gives each run classes of its own.
func formatClassSuffix(namespace string) string { return "-" + namespace }

// removeTestSettings returns an environment in which writ waits as long as it does for users.
func removeTestSettings(env []string) []string {
	return append(slices.Clone(env), "WRIT_SETTLE=", "WRIT_NETWORK_DELAY=", "NO_COLOR=1")
}

// addHelm puts the real Helm into the PATH of an environment.
func addHelm(t *testing.T, env []string) []string {
	tools := filepath.Join(testenv.RequireInstalled(t, "tools"), "bin")
	return append(env, "PATH="+strings.Join([]string{harness.BinDir, tools, os.Getenv("PATH")}, ":"))
}

// buildTrafficPod uses the flags of 'writ image build', so that both share compiled packages.
func buildTrafficPod(t *testing.T) (program string) {
	program = filepath.Join(t.TempDir(), "trafficpod")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-trimpath", "-tags=timetzdata", "-o", program, "./"+trafficPodSource)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")

	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build trafficpod: %v\n%s", err, out)
	}
	return program
}

// pushTrafficPod adds BusyBox, because an apply runs ls in an instance to see its new logins.
func pushTrafficPod(t *testing.T, program string) {
	binary, err := os.ReadFile(program)
	must(t, err)

	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	must(t, files.WriteHeader(&tar.Header{Name: "bin/trafficpod", Mode: 0o755, Size: int64(len(binary))}))
	_, err = files.Write(binary)
	must(t, err)
	must(t, files.Close())

	config := v1.Config{Env: []string{"PATH=/bin"}, Entrypoint: []string{"trafficpod"}}
	base := buildImage(t, filepath.Join(testenv.RequireInstalled(t, "kube-node"), "busybox.tar"), config)
	image, err := mutate.AppendLayers(base, static.NewLayer(archive.Bytes(), types.DockerUncompressedLayer))
	must(t, err)
	pushImage(t, trafficPodImage, image)
}
