package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// BenchmarkKubeApply compares 'writ apply' of a CRD-heavy release with 'kubectl
// apply --server-side', each on a fresh control plane. The release has 10 CRDs of
// 250 KB, 40 custom resources and 70 ConfigMaps, unless WRIT_BENCH_MANIFESTS names
// a directory of manifests with the CRDs in its subdirectory setup.
func BenchmarkKubeApply(b *testing.B) {
	dir := os.Getenv("WRIT_BENCH_MANIFESTS")
	if dir == "" {
		dir = writeCRDRelease(b)
	}
	kubectl := []string{testenv.RequireKubectl(b), "apply", "--server-side", "-f"}
	tools := [2][][]string{
		{{filepath.Join(harness.BinDir, "writ"), "apply", dir + "/...", "--target", "kube", "--yes", "--no-wait"}},
		// kubectl cannot apply a CRD and its resources in one run.
		{slices.Concat(kubectl, []string{filepath.Join(dir, "setup")}), slices.Concat(kubectl, []string{dir})},
	}
	var seconds [2][2]float64 // by tool, then first and unchanged
	for round := range 6 {
		tool := round % 2
		b.Run(filepath.Base(tools[tool][0][0]), func(b *testing.B) {
			env := append(os.Environ(), "KUBECONFIG="+harness.StartKubernetes(b), "HOME="+b.TempDir())
			for pass, name := range []string{"first", "unchanged"} {
				elapsed := 0.0
				for _, args := range tools[tool] {
					// Not timed: the control plane becomes idle and establishes the CRDs.
					time.Sleep(5 * time.Second)
					begin := time.Now()
					cmd := exec.Command(args[0], args[1:]...)
					cmd.Env = env
					if out, err := cmd.CombinedOutput(); err != nil {
						b.Fatalf("%v: %v\n%s", args, err, out)
					}
					elapsed += time.Since(begin).Seconds()
				}
				seconds[tool][pass] += elapsed
				b.ReportMetric(elapsed, name+"-s")
				if round == 5 {
					b.ReportMetric(seconds[0][pass]/seconds[1][pass], name+"-writ/kubectl")
				}
			}
		})
	}
}

func writeCRDRelease(b *testing.B) string {
	const crds = 10
	docs := harness.GenerateCRDs("bench.example.com", "default", crds, 500)
	for i := range 70 {
		docs = append(docs, fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: c%d}, data: {a: %s}}`, i, strings.Repeat("text ", 1000)))
	}
	files := fstest.MapFS{}
	for i, doc := range docs {
		name := fmt.Sprintf("%03d.yaml", i)
		if i < crds {
			name = "setup/" + name
		}
		files[name] = &fstest.MapFile{Data: []byte("---\n" + doc)}
	}
	dir := filepath.Join(b.TempDir(), "release")
	if err := os.CopyFS(dir, files); err != nil {
		b.Fatal(err)
	}
	return dir
}
