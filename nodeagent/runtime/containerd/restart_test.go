//go:build linux

package containerd_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
)

func eventually(t *testing.T, f func() error) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); f() != nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal(f())
		}
	}
}

// node is a runtime with the sandbox "pod". Its containers have logs, and shared at /v.
type node struct {
	*containerd.Runtime
	t       *testing.T
	daemon  *containerdtest.Daemon
	options containerd.Options
	logs    *logs.Store
	shared  string
}

func newNode(t *testing.T) *node {
	n := &node{t: t, shared: t.TempDir()}
	var err error
	n.logs, err = logs.Open(t.TempDir(), logs.Options{})
	check(t, err)
	n.daemon = containerdtest.Start(t)
	n.options = newOptions(t, n.daemon)
	n.options.PodPidsLimit = 100
	n.open()
	_, err = n.CreateSandbox(t.Context(), runtime.SandboxConfig{ID: "pod", Hostname: "host"})
	check(t, err)
	return n
}

func (n *node) open() { n.Runtime = openRuntime(n.t, n.options) }

func (n *node) start(c runtime.ContainerConfig, actions ...string) {
	n.t.Helper()
	c.SandboxID, c.Image, c.Args = "pod", probeImage, actions
	c.Mounts, c.Log = []runtime.Mount{{Source: n.shared, Target: "/v"}}, &runtime.LogConfig{Dir: n.logs.Dir(), Container: c.ID}
	check(n.t, n.StartContainer(n.t.Context(), c))
}

func (n *node) touch(name string) {
	check(n.t, os.WriteFile(filepath.Join(n.shared, name), nil, 0o644))
}

func (n *node) awaitLog(id, want string) string {
	n.t.Helper()
	var log strings.Builder
	eventually(n.t, func() error {
		log.Reset()
		if err := n.logs.Read(n.t.Context(), id, logs.ReadOptions{Tail: -1}, &log); !strings.Contains(log.String(), want) {
			return fmt.Errorf("no %q in log %.300q (%v)", want, log.String(), err)
		}
		return nil
	})
	return log.String()
}

func (n *node) wantExit(id string, code int) runtime.Exit {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), time.Minute)
	defer cancel()
	exit, err := n.Wait(ctx, id)
	if err != nil || exit.Code != code {
		n.t.Fatalf("Wait(%s) = %+v, %v; want code %d", id, exit, err, code)
	}
	return exit
}

func TestRestartLosesNothing(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.start(runtime.ContainerConfig{ID: "first"})
	stdin, typed := io.Pipe()
	defer typed.CloseWithError(io.ErrClosedPipe)
	n.start(runtime.ContainerConfig{ID: "talker", Stdin: stdin}, "await:/v/go", "lines:20000", "say:done", "cat", "exit:7")
	check(t, n.RemoveContainer(t.Context(), "first")) // the one that started the shim
	n.start(runtime.ContainerConfig{ID: "hog", Resources: runtime.Resources{MemoryBytes: 32 << 20}}, "await:/v/go", "use:0s")
	if shims := strings.Count(fmt.Sprint(n.daemon.Leftovers()), "containerd-shim"); shims != 1 {
		t.Errorf("the pod has %d shims", shims)
	}
	check(t, n.Close())
	n.daemon.Kill()
	n.touch("go")
	n.awaitLog("talker", "done\n") // far more than a pipe holds
	n.daemon.Restart()
	n.open()
	if !n.wantExit("hog", 137).OOMKilled {
		t.Error("the OOM kill was missed")
	}
	n.daemon.Restart()
	n.start(runtime.ContainerConfig{ID: "late"}, "env:HOSTNAME")
	n.awaitLog("late", "=host\n")
	var out strings.Builder
	check(t, n.AdoptContainer(t.Context(), "talker", runtime.Streams{Stdin: strings.NewReader("typed\n"), Stdout: &out}))
	n.wantExit("talker", 7)
	if lines := strings.Count(n.awaitLog("talker", "typed"), "\n"); lines != 40002 || out.String() != "typed\n" {
		t.Errorf("%d lines in the log, output %.100q", lines, out.String())
	}
}

// containerd waits two seconds for a shim, and then reports the status of its task as unknown.
func TestSlowShimKeepsItsContainer(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.start(runtime.ContainerConfig{ID: "c"}, "await:/v/go", "exit:7")
	check(t, n.Close())

	n.daemon.StallShims(5 * time.Second)
	n.open()

	n.touch("go")
	n.wantExit("c", 7)
}

func TestKilledLoggerIsReplaced(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.start(runtime.ContainerConfig{ID: "c"}, "say:before", "await:/v/go", "say:after")
	n.awaitLog("c", "before")
	parent, err := cgroup.Resolve(n.daemon.CgroupParent, os.Getpid())
	check(t, err)
	pid := 0
	for _, dir := range parent.Dirs() {
		if files, _ := filepath.Glob(dir + "/*/logger/cgroup.procs"); len(files) == 1 {
			data, _ := os.ReadFile(files[0])
			pid, _ = strconv.Atoi(strings.TrimSpace(string(data)))
		}
	}
	if pid <= 0 {
		t.Fatal("the logger is not in its own cgroup")
	}
	check(t, unix.Kill(pid, unix.SIGKILL))
	n.touch("go")
	n.wantExit("c", 0)
	n.awaitLog("c", "before\nafter\n")
}

func TestBadInputKeepsPods(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.start(runtime.ContainerConfig{ID: "c"}, "await:/v/go", "exit:7")
	wantError := func(o containerd.Options, want string) {
		t.Helper()
		if _, err := containerd.New(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	wantError(n.options, "stop the other agent")
	check(t, n.Close())
	absent, moved := n.options, n.options
	absent.Socket += ".absent"
	moved.CgroupParent += "/other"
	wantError(absent, "--containerd-socket")
	wantError(moved, "keep these values")

	settings := filepath.Join(n.options.Dir, "containerd", "settings.json")
	check(t, os.WriteFile(settings, []byte("{"), 0o600))
	wantError(n.options, "settings.json is corrupt")
	check(t, os.Remove(settings))

	n.open()
	n.touch("go")
	n.wantExit("c", 7)
}

// After a reboot the directories exist, but nothing is mounted or runs.
func TestUnmountedSandboxIsRemoved(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	n.start(runtime.ContainerConfig{ID: "c"})
	n.wantExit("c", 0)
	list, err := n.ListSandboxes(t.Context())
	check(t, errors.Join(err, n.Close(), unix.Unmount(list[0].NetNSPath, unix.MNT_DETACH)))
	n.open()
	awaitClean(t, n.daemon, n.options.Dir)
}
