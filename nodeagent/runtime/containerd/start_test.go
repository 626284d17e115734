//go:build linux

package containerd_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// wrapRunc makes later daemons run a shell script before each runc command. The
// script sees runc's arguments, its path as $runc, and the result as $marker.
func wrapRunc(t *testing.T, script string) (marker string) {
	containerdtest.Require(t)
	runc, err := exec.LookPath("runc")
	check(t, err)
	dir := t.TempDir()
	marker = filepath.Join(dir, "marker")
	script = fmt.Sprintf("#!/bin/sh\nrunc='%s' marker='%s'\n%s\nexec \"$runc\" \"$@\"\n", runc, marker, script)
	check(t, os.WriteFile(filepath.Join(dir, "runc"), []byte(script), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return marker
}

// newStallingNode returns a node whose first runc subcommand runs script instead and
// then hangs, and a function that waits for that. The shim kills runc when the
// daemon dies, so script stands for what runc had done by then.
func newStallingNode(t *testing.T, subcommand, script string) (*node, func()) {
	// The shim passes --root DIR first and the container's name last.
	marker := wrapRunc(t, `case " $* " in *" `+subcommand+` "*)
		if [ ! -e "$marker" ]; then
			for name; do :; done
			`+script+`
			: >"$marker"
			exec sleep 600
		fi
	esac`)
	return newNode(t), func() {
		eventually(t, func() error {
			_, err := os.Stat(marker)
			return err
		})
	}
}

// beginStart starts a container that exits with 7 once the file id exists.
func (n *node) beginStart(id string) <-chan error {
	started := make(chan error, 1)
	go func() {
		started <- n.StartContainer(n.t.Context(), runtime.ContainerConfig{ID: id, SandboxID: "pod", Image: probeImage,
			Args: []string{"await:/v/" + id, "exit:7"}, Mounts: []runtime.Mount{{Source: n.shared, Target: "/v"}}})
	}()
	return started
}

// countProcesses counts the running copies of the container that beginStart starts.
func countProcesses(id string) (count int) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		if line, _ := os.ReadFile(file); strings.HasSuffix(string(line), "\x00await:/v/"+id+"\x00exit:7\x00") {
			count++
		}
	}
	return count
}

// finish checks that a container from beginStart runs only once, and ends it.
func (n *node) finish(id string) {
	n.t.Helper()
	if count := countProcesses(id); count > 1 {
		n.t.Errorf("%s runs %d times", id, count)
	}
	n.touch(id)
	n.wantExit(id, 7)
	check(n.t, n.RemoveContainer(n.t.Context(), id))
}

func (n *node) wantCleanRemoval() {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), time.Minute)
	defer cancel()
	check(n.t, n.RemoveSandbox(ctx, "pod"))
	awaitClean(n.t, n.daemon, n.options.Dir)
}

func TestStartSurvivesDaemonKill(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n := newNode(t)
	for i := range 20 {
		id := rand.Text()
		started := n.beginStart(id)
		time.Sleep(time.Duration(i) * 5 * time.Millisecond)
		n.daemon.Restart()
		check(t, <-started)
		n.finish(id)
	}
	n.wantCleanRemoval()
}

func TestStartSurvivesDaemonKillInRunc(t *testing.T) {
	testenv.RequireSuite(t, "system")
	for _, tc := range []struct{ name, subcommand, script string }{
		{"before create", "create", `:`},
		{"after create", "create", `"$runc" "$@"`},
		{"before start", "start", `:`},
		// runc starts the process by reading a FIFO, which it then deletes. If runc
		// opens the FIFO but does not read it, the process dies.
		{"FIFO opened", "start", `"$runc" --root "$2" kill "$name" KILL; sleep 0.2`},
		{"FIFO read", "start", `cat "$2/$name/exec.fifo"`},
		{"after start", "start", `"$runc" "$@"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n, awaitStall := newStallingNode(t, tc.subcommand, tc.script)
			id := rand.Text()
			started := n.beginStart(id)
			awaitStall()
			n.daemon.Restart()
			check(t, <-started)
			n.finish(id)
			n.wantCleanRemoval()
		})
	}
}

func TestContainerThatEndedDuringStartIsNotRepeated(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n, awaitStall := newStallingNode(t, "start", `"$runc" "$@"; until "$runc" --root "$2" state "$name" | grep -q stopped; do sleep 0.05; done`)
	n.touch("c")
	started := n.beginStart("c")
	awaitStall()
	check(t, os.Remove(filepath.Join(n.shared, "c"))) // A second run would never end.
	n.daemon.Restart()
	check(t, <-started)
	n.wantExit("c", 7)
}

func TestInterruptedStartRunsAtMostOnce(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n, awaitStall := newStallingNode(t, "start", `cat "$2/$name/exec.fifo"`)
	started := make(chan error, 1)
	go func() {
		started <- n.StartContainer(t.Context(), runtime.ContainerConfig{ID: "c", SandboxID: "pod", Image: probeImage, Args: []string{"sleep:1h"}, AtMostOnce: true})
	}()
	awaitStall()
	n.daemon.Restart()

	if err := <-started; !strings.Contains(fmt.Sprint(err), "may have run") {
		t.Errorf("got %v, want an error instead of a second start", err)
	}
	n.wantCleanRemoval()
}

func TestFailedCleanupIsRepeated(t *testing.T) {
	testenv.RequireSuite(t, "system")
	marker := wrapRunc(t, `case " $* " in *" start "*|*" kill "*) [ -e "$marker" ] || exit 1; esac`)
	n := newNode(t)
	for range 2 {
		if err := <-n.beginStart("c"); err == nil {
			t.Fatal("the start succeeded without runc")
		}
	}
	if roots := strings.Count(fmt.Sprint(n.daemon.Leftovers()), "/rootfs"); roots != 1 {
		t.Errorf("%d containers exist, want only the first", roots)
	}
	check(t, os.WriteFile(marker, nil, 0o644))
	n.wantCleanRemoval()
}

func TestInterruptedExecIsNotRepeated(t *testing.T) {
	testenv.RequireSuite(t, "system")
	n, awaitStall := newStallingNode(t, "exec", `"$runc" "$@"`)
	n.start(runtime.ContainerConfig{ID: "c"}, "sleep:1h")
	ended := make(chan error)
	go func() {
		_, err := n.Exec(t.Context(), "c", runtime.ExecConfig{Argv: []string{"probe", "write:/v/ran=yes"}})
		ended <- err
	}()
	awaitStall()
	ran := filepath.Join(n.shared, "ran")
	eventually(t, func() error { return os.Remove(ran) })
	n.daemon.Restart()
	if err := <-ended; !errors.Is(err, runtime.ErrUnavailable) {
		t.Errorf("Exec = %v, want ErrUnavailable", err)
	}
	n.wantCleanRemoval()
	if _, err := os.Stat(ran); err == nil {
		t.Error("the command ran twice")
	}
}
