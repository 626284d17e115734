package main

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
)

// generateCRDs returns n CRDs with the given number of property groups, followed by
// four custom resources of each.
func generateCRDs(group, namespace string, n, size int) []string {
	var properties strings.Builder
	for i := range size {
		fmt.Fprintf(&properties, "p%d: {type: object, description: %s, properties: {name: {type: string}, values: {type: array, items: {type: string}}}},\n", i, strings.Repeat("text ", 80))
	}
	var crds, resources []string
	for i := range n {
		crds = append(crds, fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: kind%[1]ds.%[2]s},
spec: {group: %[2]s, scope: Namespaced, names: {kind: Kind%[1]d, plural: kind%[1]ds}, versions: [{name: v1, served: true, storage: true,
schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {%[3]s}}}}}}]}}`, i, group, &properties))
		for j := range 4 {
			resources = append(resources, fmt.Sprintf(`{apiVersion: %s/v1, kind: Kind%d, metadata: {name: r%d, namespace: %s}, spec: {p0: {name: a}}}`, group, i, j, namespace))
		}
	}
	return append(crds, resources...)
}

// BenchmarkKubeApply compares 'writ apply' of a CRD-heavy release with 'kubectl
// apply --server-side', each on a fresh control plane. The release has 10 CRDs of
// 250 KB, 40 custom resources and 70 ConfigMaps, unless WRIT_BENCH_MANIFESTS names
// a directory of manifests with the CRDs in its subdirectory setup.
func BenchmarkKubeApply(b *testing.B) {
	dir := os.Getenv("WRIT_BENCH_MANIFESTS")
	if dir == "" {
		dir = writeCRDRelease(b)
	}
	kubectl := []string{os.Getenv("WRIT_KUBECTL"), "apply", "--server-side", "-f"}
	tools := [2][][]string{
		{{filepath.Join(binDir, "writ"), "apply", dir + "/...", "--target", "kube", "--yes", "--no-wait"}},
		// kubectl cannot apply a CRD and its resources in one run.
		{slices.Concat(kubectl, []string{filepath.Join(dir, "setup")}), slices.Concat(kubectl, []string{dir})},
	}
	var seconds [2][2]float64 // by tool, then first and unchanged
	for round := range 6 {
		tool := round % 2
		b.Run(filepath.Base(tools[tool][0][0]), func(b *testing.B) {
			env := append(os.Environ(), "KUBECONFIG="+startKubernetes(b), "HOME="+b.TempDir())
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
	docs := generateCRDs("bench.example.com", "default", crds, 500)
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
