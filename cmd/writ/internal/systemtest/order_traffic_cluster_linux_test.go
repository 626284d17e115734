package systemtest

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/writ-dev/writ/apply"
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
	// program is the path of trafficpod on this machine.
	program string
	// ingress is the address of the ingress controller, or empty if there is none.
	ingress string
	// startDelay is how long a new pod waits before it listens or calls.
	startDelay time.Duration
	// namespaces counts the namespaces so far.
	namespaces atomic.Int64
}

func startWritTrafficCluster(t *testing.T) *trafficCluster {
	c := newLabCluster(t)
	c.env = removeTestSettings(c.env)
	c.startServer(labAddress, "--node-grace-period=10m")
	c.joinNodes("n1")
	c.runOnPath(trafficPodSource, "writ", "image", "build", "-t="+trafficPodImage)

	return &trafficCluster{
		lab:     c.lab,
		target:  apply.Writ,
		reports: startReportReader(t, filepath.Join(c.dir, "n1/logs/*/*/*.log"), filepath.Join(c.dir, trafficPrefix+"*.log")),
		program: buildTrafficPod(t),
		ingress: c.nodes["n1"].address,
	}
}

func prepareKubeTrafficCluster(t *testing.T, node *kubeNode) *trafficCluster {
	l := *node.lab
	l.env = removeTestSettings(l.env)

	program := buildTrafficPod(t)
	pushTrafficPod(t, program)

	return &trafficCluster{
		lab:     &l,
		target:  apply.Kube,
		reports: startReportReader(t, "/var/log/pods/"+trafficPrefix+"*/*/*.log"),
		program: program,
		// The policy engine learns of a pod's address a little late, whatever the order of an apply.
		startDelay: 2 * time.Second,
	}
}

// removeTestSettings returns an environment in which writ waits as long as it does for users.
func removeTestSettings(env []string) []string {
	return append(slices.Clone(env), "WRIT_SETTLE=", "WRIT_NETWORK_DELAY=", "NO_COLOR=1")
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

func pushTrafficPod(t *testing.T, program string) {
	binary, err := os.ReadFile(program)
	must(t, err)

	var archive bytes.Buffer
	files := tar.NewWriter(&archive)
	must(t, files.WriteHeader(&tar.Header{Name: "bin/trafficpod", Mode: 0o755, Size: int64(len(binary))}))
	_, err = files.Write(binary)
	must(t, err)
	must(t, files.Close())

	layer := static.NewLayer(archive.Bytes(), types.DockerUncompressedLayer)
	pushImage(t, trafficPodImage, buildImageOfLayer(t, layer, v1.Config{Env: []string{"PATH=/bin"}, Entrypoint: []string{"trafficpod"}}))
}
