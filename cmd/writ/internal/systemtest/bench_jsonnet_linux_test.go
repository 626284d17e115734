package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// BenchmarkLargeJsonnet renders programs with Writ and with go-jsonnet in turn, and reports
// the medians of Writ's figures and of their ratios. WRIT_BENCH_JSONNET lists directories
// with a main.jsonnet, as PATH does. The default is one file of 1,000 library apps.
func BenchmarkLargeJsonnet(b *testing.B) {
	tools := testenv.RequireInstalled(b, "tools/bin")
	library := harness.FindSource("stdlib/jsonnet")
	dirs := filepath.SplitList(os.Getenv("WRIT_BENCH_JSONNET"))
	if len(dirs) == 0 {
		dirs = []string{writeLibraryApps(b, 1000)}
	}
	for _, dir := range dirs {
		b.Run(filepath.Base(dir), func(b *testing.B) {
			samples := map[string][]float64{}
			for b.Loop() {
				b.Setenv("WRIT_CACHE", b.TempDir())
				peer := measureCommand(b, dir, filepath.Join(tools, "go-jsonnet"), "-J", library, "-J", "vendor", "-J", "lib", "main.jsonnet")
				for unit, own := range measureCommand(b, dir, filepath.Join(harness.BinDir, "writ"), "render", "main.jsonnet") {
					samples[unit] = append(samples[unit], own)
					samples[unit+"-ratio"] = append(samples[unit+"-ratio"], own/peer[unit])
				}
			}
			for unit, values := range samples {
				b.ReportMetric(slices.Sorted(slices.Values(values))[len(values)/2], unit)
			}
		})
	}
}

func writeLibraryApps(b *testing.B, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "a%d: writ.app('a%[1]d', { image: 'a:%[1]d', ports: { http: { port: 80 } }, env: { A: 'b' }, dependencies: { api: { service: 'a%d:http' } } }),\n", i, (i+1)%n)
	}
	dir := b.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.jsonnet"), []byte("local writ = import 'writ.libsonnet';\n{\n"+text.String()+"}\n"), 0o600); err != nil {
		b.Fatal(err)
	}
	return dir
}

var anonymousSize = regexp.MustCompile(`(?m)^RssAnon:\s*(\d+) kB`)

// measureCommand returns, by unit, the CPU time of a command and its children, the peak sum of
// their private memory, and the peak resident size of the largest, which includes the executable.
func measureCommand(b *testing.B, dir, name string, args ...string) map[string]float64 {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	pid, done := strconv.Itoa(cmd.Process.Pid), make(chan error)
	go func() { done <- cmd.Wait() }()
	var private int64
	for {
		select {
		case <-time.After(5 * time.Millisecond):
			private = max(private, readTreeMemory(pid, "status", anonymousSize))
		case err := <-done:
			if err != nil {
				b.Fatalf("%s: %v\n%s", cmd, err, &stderr)
			}
			state := cmd.ProcessState
			return map[string]float64{
				"cpu-s":        (state.UserTime() + state.SystemTime()).Seconds(),
				"private-MiB":  float64(private) / 1024,
				"resident-MiB": float64(state.SysUsage().(*syscall.Rusage).Maxrss) / 1024,
			}
		}
	}
}
