//go:build linux

package containerd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
)

func TestLimits(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	actions, want := []string{"read:/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "read:/sys/fs/cgroup/cpu/cpu.shares"}, "50000\n256\n"
	if cgroup.IsV2() {
		actions, want = []string{"read:/sys/fs/cgroup/cpu.max"}, "50000 100000\n"
	}
	n.start(runtime.ContainerConfig{ID: "cpu", Resources: runtime.Resources{MilliCPU: 500, RequestMilliCPU: 250}}, actions...)
	n.awaitLog("cpu", want)
	n.start(runtime.ContainerConfig{ID: "threads"}, "threads:200")
	n.awaitLog("threads", "failed to create new OS thread")
}

func TestSubPath(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.touch("file")
	check(t, os.Symlink(t.TempDir(), filepath.Join(n.shared, "link")))
	start := func(subPath string) error {
		return n.StartContainer(t.Context(), runtime.ContainerConfig{ID: "c", SandboxID: "pod", Image: probeImage, Args: []string{"write:/f=kept"},
			Mounts: []runtime.Mount{{Source: n.shared, SubPath: subPath, Target: "/f"}}})
	}
	if err := start("link"); err == nil || !strings.Contains(err.Error(), "escapes") {
		t.Errorf("link out of the volume: %v", err)
	}
	check(t, start("file"))
	n.wantExit("c", 0)
	check(t, n.RemoveSandbox(t.Context(), "pod"))
	if data, err := os.ReadFile(filepath.Join(n.shared, "file")); string(data) != "kept" {
		t.Errorf("got %q, %v", data, err)
	}
}

func awaitClean(t *testing.T, d *containerdtest.Daemon, dir string) {
	t.Helper()
	eventually(t, func() error {
		if left := d.Leftovers(); len(left) > 0 || containerd.HasPods(dir) {
			return fmt.Errorf("left over: %q, pod directories: %t", left, containerd.HasPods(dir))
		}
		return nil
	})
}

func startPod(ctx context.Context, r runtime.Runtime, id, logDir string) error {
	if _, err := r.CreateSandbox(ctx, runtime.SandboxConfig{ID: id}); err != nil {
		return err
	}
	return r.StartContainer(ctx, runtime.ContainerConfig{ID: id, SandboxID: id, Image: probeImage, Args: []string{"sleep:1h"}, Log: &runtime.LogConfig{Dir: logDir, Container: id}})
}

func TestNothingIsLeft(t *testing.T) {
	testenv.RequireSuite(t, "system")
	const workers, podsEach = 4, 10
	d := containerdtest.Start(t)
	o := newOptions(t, d)
	r := openRuntime(t, o)
	countHeld := func() int {
		files, _ := os.ReadDir("/proc/self/fd")
		return len(files) + goruntime.NumGoroutine()
	}
	before := countHeld()
	var wg sync.WaitGroup
	for worker := range workers {
		wg.Go(func() {
			for i := range podsEach {
				id := fmt.Sprint("p", worker*podsEach+i)
				if err := errors.Join(startPod(t.Context(), r, id, o.Dir), r.RemoveSandbox(t.Context(), id)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	awaitClean(t, d, o.Dir)
	if after := countHeld(); after > before+20 {
		t.Errorf("open files and goroutines grew from %d to %d", before, after)
	}
}
