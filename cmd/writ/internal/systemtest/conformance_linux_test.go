package systemtest

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// conformanceShards partition the suite by its labels. A serial test needs a cluster
// to itself, so each shard has its own, and they run at the same time.
var conformanceShards = []struct {
	name, labels string
	processes    int
}{
	{"parallel", "!Serial", 20},
	{"scheduling", "Serial && sig-scheduling", 1},
	{"serial", "Serial && !sig-scheduling", 1},
}

// TestConformance runs Kubernetes' Conformance suite, or its tests that match
// WRIT_FOCUS, and compares the results with the expected failures. The suite is in
// WRIT_CONFORMANCE, and reports and logs are left there: see 'make conformance'.
func TestConformance(t *testing.T) {
	testenv.RequireSuite(t, "conformance")
	parts := testenv.RequireInstalled(t, "conformance")
	reports := filepath.Join(parts, "reports")
	if !harness.IsNetworkIsolated() {
		must(t, os.RemoveAll(reports))
		t.Cleanup(func() { judgeConformance(t, reports) })
	}
	for _, shard := range conformanceShards {
		t.Run(shard.name, func(t *testing.T) {
			t.Parallel()
			if enterContainerdLab(t) {
				runConformance(t, parts, filepath.Join(reports, shard.name), shard.labels, shard.processes)
			}
		})
	}
}

func judgeConformance(t *testing.T, reports string) {
	var results []conformanceResult
	for _, shard := range conformanceShards {
		report, err := os.ReadFile(filepath.Join(reports, shard.name, "report.json"))
		must(t, err)
		more, err := parseConformanceReport(report)
		must(t, err)
		results = append(results, more...)
	}
	for _, problem := range compareConformance(results, readExpectedFailures(t), os.Getenv("WRIT_FOCUS") == "") {
		t.Error(problem)
	}
	passed := slices.DeleteFunc(slices.Clone(results), func(r conformanceResult) bool { return r.failure != "" })
	t.Logf("%d of %d tests passed; reports and logs are in %s", len(passed), len(results), reports)
}

// runConformance runs tests on a new cluster of two nodes in observe mode. The suite
// names public hosts, so the network must be isolated.
func runConformance(t *testing.T, parts, reports, labels string, processes int) {
	must(t, os.MkdirAll(reports, 0o755))
	startOutside(t)
	startRegistry(t, findShopParts(t))
	pushConformanceImages(t, parts)
	c := newLabCluster(t)
	c.daemon.LimitMemory(6 << 30)
	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	must(t, os.WriteFile(resolver, []byte("nameserver 192.0.2.53\n"), 0o644))
	bindMount(t, resolver, "/etc/resolv.conf")
	c.env = append(c.env, "HTTP_PROXY=", "HTTPS_PROXY=", "http_proxy=", "https_proxy=")
	c.startServer(labAddress, "--observe", "--node-grace-period=2m")
	c.joinNodes("n1", "n2")

	log, err := os.Create(filepath.Join(reports, "suite.log"))
	must(t, err)
	defer log.Close()
	suite := c.newCommand(t.Context(), machine{}, []string{
		filepath.Join(parts, "ginkgo"), "--procs=" + strconv.Itoa(processes), "--timeout=50m", "--no-color", "--silence-skips",
		"--label-filter=Conformance && " + labels, "--focus=" + os.Getenv("WRIT_FOCUS"),
		"--output-dir=" + reports, "--json-report=report.json",
		filepath.Join(parts, "e2e.test"), "--", "--kubectl-path=" + filepath.Join(harness.BinDir, "kubectl"), "--dump-logs-on-failure=false",
	})
	suite.Stdout, suite.Stderr = log, log
	if err := suite.Run(); suite.ProcessState == nil { // expected failures set the exit code too
		t.Fatal(err)
	}
	c.runOnPath(reports, "cp", "server.log", "n1.log", "n2.log")
}

// pushConformanceImages publishes stand-ins under the names that the suite uses.
func pushConformanceImages(t *testing.T, parts string) {
	path := []string{"PATH=/usr/sbin:/usr/bin"}
	base := buildImage(t, filepath.Join(parts, "base.tar"), v1.Config{})
	addLayer := func(image v1.Image, archive string) v1.Image {
		layer, err := tarball.LayerFromFile(filepath.Join(parts, archive), tarball.WithCompressedCaching)
		must(t, err)
		image, err = mutate.AppendLayers(image, layer)
		must(t, err)
		return image
	}
	agnhost := addLayer(base, "agnhost.tar")
	for _, standIn := range []struct {
		tags            []string
		image           v1.Image
		entrypoint, cmd []string
	}{
		{[]string{"pause:3.10.2"}, base, []string{"sh", "-c", "trap exit TERM; sleep 1d & wait"}, nil},
		{[]string{"e2e-test-images/busybox:1.37.0-2", "e2e-test-images/glibc-dns-testing:2.1.1"}, base, nil, []string{"sh"}},
		{[]string{"e2e-test-images/nonewprivs:1.4"}, base, nil, []string{"nnp"}},
		{[]string{"e2e-test-images/nginx:1.27.0-2", "e2e-test-images/nginx:1.28.0-2"}, base, nil, []string{"nginx", "-g", "daemon off;"}},
		{[]string{"e2e-test-images/agnhost:2.55", "e2e-test-images/agnhost:2.66.1"}, agnhost, []string{"/agnhost"}, []string{"pause"}},
		{[]string{"e2e-test-images/nautilus:1.8"}, addLayer(agnhost, "nautilus.tar"), []string{"/agnhost"}, []string{"test-webserver"}},
	} {
		for _, tag := range standIn.tags {
			image, err := mutate.Config(standIn.image, v1.Config{Env: path, Entrypoint: standIn.entrypoint, Cmd: standIn.cmd, Labels: map[string]string{"tag": tag}})
			must(t, err)
			pushIndex(t, tag, image)
		}
	}
}
