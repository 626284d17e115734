package systemtest

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// serviceUser stands for the user of a systemd unit.
const serviceUser = 61234

// daemonHome runs commands in a directory that is also their home.
type daemonHome struct {
	t   *testing.T
	dir string
}

func newDaemonHome(t *testing.T) daemonHome {
	h := daemonHome{t, t.TempDir()}
	must(t, os.Chmod(filepath.Dir(h.dir), 0o755))
	return h
}

func (h daemonHome) newCommand(uid int, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(h.t.Context(), 5*time.Minute)
	h.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = h.dir, []string{"HOME=" + h.dir, "PATH=" + harness.BinDir + ":" + os.Getenv("PATH")}
	if uid != os.Geteuid() {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
	}
	return cmd
}

// start runs a shell command, and waits until it prints a text.
func (h daemonHome) start(uid int, command, text string) *exec.Cmd {
	h.t.Helper()
	log, err := os.Create(filepath.Join(h.t.TempDir(), "log"))
	must(h.t, err)
	defer log.Close()
	cmd := h.newCommand(uid, "sh", "-c", command)
	cmd.Stdout, cmd.Stderr = log, log
	must(h.t, cmd.Start())
	h.t.Cleanup(func() { stopProcess(cmd, syscall.SIGKILL) })
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		out, _ := os.ReadFile(log.Name())
		if strings.Contains(string(out), text) {
			return cmd
		}
		if strings.Contains(string(out), "error: ") || time.Since(start) > 3*time.Minute {
			h.t.Fatalf("%s: got no %q:\n%s", command, text, out)
		}
	}
}

const serveCommand = "exec writ server --listen 127.0.0.1:0 --data "

func TestRootKeepsOwners(t *testing.T) {
	testenv.RequireRoot(t)
	h := newDaemonHome(t)
	must(t, os.Chown(h.dir, serviceUser, serviceUser))
	runAsRoot := func(command string) {
		t.Helper()
		if out, err := h.newCommand(0, "sh", "-ec", command).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		must(t, filepath.Walk(h.dir, func(path string, info fs.FileInfo, err error) error {
			// A backup holds the cluster's keys, so it stays with its maker.
			if err == nil && (info.Sys().(*syscall.Stat_t).Uid == serviceUser) == (info.Name() == "backup") {
				t.Errorf("after %s: %s has the wrong owner", command, path)
			}
			return err
		}))
	}
	server := h.start(serviceUser, serveCommand+"data", "export KUBECONFIG")
	runAsRoot("export KUBECONFIG=data/admin.kubeconfig; writ backup backup; writ token create")
	stopProcess(server, syscall.SIGTERM)
	runAsRoot("writ key rotate data/encryption.key; writ key new data/other.key")
	runAsRoot("writ recover --data data --yes")
	runAsRoot("writ restore backup --data restored")
	runAsRoot("writ image prune")
	for _, data := range []string{"data", "restored"} {
		h.start(serviceUser, serveCommand+data, "export KUBECONFIG")
	}
}

// TestCrashIsRestarted uses SIGABRT, which the runtime handles like a panic.
func TestCrashIsRestarted(t *testing.T) {
	for _, c := range []struct{ unit, command, started string }{
		{"server", serveCommand + "data", "export KUBECONFIG"},
		{"agent", "exec writ agent --name n --dir n --kubeconfig data/node.kubeconfig", "waiting"},
	} {
		t.Run(c.unit, func(t *testing.T) {
			h := newDaemonHome(t)
			if c.unit == "agent" {
				testenv.RequirePods(t)
				testenv.RequireRoot(t) // as the unit does
				stopProcess(h.start(0, serveCommand+"data", "export KUBECONFIG"), syscall.SIGTERM)
			}
			cmd := h.start(os.Geteuid(), `ulimit -c "$(ulimit -H -c)"; `+c.command, c.started)
			stopProcess(cmd, syscall.SIGABRT)
			if status := cmd.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() || status.CoreDump() && len(listMatches(h.dir+"/core*")) > 0 {
				t.Errorf("got %v, want a signal and no core file", cmd.ProcessState)
			}
			usage := h.newCommand(os.Geteuid(), filepath.Join(harness.BinDir, "writ"), c.unit)
			_ = usage.Run()
			unit, err := os.ReadFile(harness.FindSource("docs/systemd/writ-" + c.unit + ".service"))
			must(t, err)
			if want := fmt.Sprintf("\nRestartPreventExitStatus=%d\n", usage.ProcessState.ExitCode()); !strings.Contains(string(unit), want) {
				t.Errorf("the unit lacks %q", want)
			}
		})
	}
}
