//go:build linux

// Package containerdtest runs a private containerd for a test. A test program
// that creates a runtime itself must call containerd.Init in TestMain.
package containerdtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	ctr "github.com/containerd/containerd/v2/client"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
)

const config = `version = 2
root = "%[1]s/root"
state = "%[1]s/state"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images",
  "io.containerd.nri.v1.nri", "io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[grpc]
address = "%[2]s"
`

// Daemon is a containerd that several agents can share.
type Daemon struct {
	// Socket and CgroupParent are the values of the agents' flags.
	Socket, CgroupParent string
	// Dir is for the agents' directories. Unlike a later t.TempDir, it is deleted
	// only after their pods, which have mounts there.
	Dir string

	t      testing.TB
	cmd    *exec.Cmd
	cgroup cgroup.Group
}

// Check returns why this machine cannot run a daemon, or nil.
func Check() error {
	if !testenv.IsRoot() {
		return errors.New("tests on containerd need root")
	}
	for _, program := range []string{"containerd", "containerd-shim-runc-v2", "runc"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w; install it with `apt-get install containerd runc`", err)
		}
	}
	return nil
}

// Require skips the test if Check fails, or fails it if CI is set.
func Require(t testing.TB) {
	t.Helper()
	if err := Check(); err != nil {
		testenv.SkipOrFail(t, err.Error(), "run the tests as root, with containerd and runc")
	}
}

// Start calls Require and starts a daemon. After the test it removes all pods, so
// agents must have ended by then.
func Start(t testing.TB) *Daemon {
	t.Helper()
	Require(t)
	dir, err := os.MkdirTemp("", "writ-ctr-") // t.TempDir may be too long for a socket
	// The relative parent keeps pods inside the test's own cgroups.
	d := &Daemon{t: t, Dir: dir, Socket: filepath.Join(dir, "containerd.sock"), CgroupParent: filepath.Base(dir)}
	d.check(err)
	d.cgroup, err = cgroup.Resolve(d.CgroupParent, os.Getpid())
	d.check(err)
	d.check(os.WriteFile(filepath.Join(dir, "config.toml"), fmt.Appendf(nil, config, dir, d.Socket), 0o600))
	t.Cleanup(d.cleanUp)
	d.Restart()
	return d
}

func (d *Daemon) check(err error) {
	d.t.Helper()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(d.Dir, "containerd.log"))
		d.t.Fatalf("%v\ncontainerd's log ends with:\n%s", err, log[max(0, len(log)-2000):])
	}
}

// Kill sends SIGKILL to the daemon, if it runs. Containers keep running.
func (d *Daemon) Kill() {
	if d.cmd != nil {
		_ = d.cmd.Process.Kill()
		_ = d.cmd.Wait()
		d.cmd = nil
	}
}

// Restart kills the daemon, starts it again and waits until it answers.
func (d *Daemon) Restart() {
	d.t.Helper()
	d.Kill()
	log, err := os.OpenFile(filepath.Join(d.Dir, "containerd.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	d.check(err)
	defer log.Close()
	cmd := exec.Command("containerd", "--config", filepath.Join(d.Dir, "config.toml"))
	cmd.Stdout, cmd.Stderr = log, log
	d.check(cmd.Start())
	d.cmd = cmd
	d.withClient(func(ctx context.Context, client *ctr.Client) {
		_, err := client.IsServing(ctx)
		d.check(err)
	})
}

func (d *Daemon) withClient(use func(context.Context, *ctr.Client)) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client, err := ctr.New(d.Socket, ctr.WithTimeout(time.Second))
	d.check(err)
	defer client.Close()
	use(ctx, client)
}

// LimitMemory limits all pods together.
func (d *Daemon) LimitMemory(limit int64) {
	d.check(d.cgroup.Create(&specs.LinuxResources{Memory: &specs.LinuxMemory{Limit: &limit}}))
}

// PrioritizeCPU gives all pods together the highest CPU weight, so that a benchmark
// depends less on the machine's other work. Its pods must bound their own use.
func (d *Daemon) PrioritizeCPU() {
	d.check(d.cgroup.Create(&specs.LinuxResources{CPU: &specs.LinuxCPU{Shares: new(uint64(1 << 18))}}))
}

// RemovePods purges every agent directory that has used the daemon. Call it
// before deleting one that is outside Dir.
func (d *Daemon) RemovePods() {
	if d.cmd == nil {
		d.Restart()
	}
	d.withClient(func(ctx context.Context, client *ctr.Client) {
		names, err := client.NamespaceService().List(ctx)
		for _, name := range names {
			labels, cause := client.NamespaceService().Labels(ctx, name)
			if dir := labels[containerd.DirLabel]; dir != "" {
				cause = containerd.Purge(ctx, dir)
			}
			err = errors.Join(err, cause)
		}
		d.check(err)
	})
}

// Leftovers lists the shims and pod cgroups of the daemon, and the mounts below Dir.
// A process of a container keeps its cgroup in the list.
func (d *Daemon) Leftovers() []string {
	list := d.listMounts()
	for _, dir := range d.cgroup.Dirs() {
		pods, _ := filepath.Glob(filepath.Join(dir, "*", "pod-*"))
		list = append(list, pods...)
	}
	for _, command := range d.findShims() {
		list = append(list, command)
	}
	return list
}

// findShims returns the command lines of the daemon's shims by PID.
func (d *Daemon) findShims() map[int]string {
	shims := map[int]string{}
	processes, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range processes {
		if line, _ := os.ReadFile(file); bytes.Contains(line, []byte("\x00-address\x00"+d.Socket)) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file))) // the pattern admits only processes
			shims[pid] = strings.ReplaceAll(string(line), "\x00", " ")
		}
	}
	return shims
}

// StallShims keeps the daemon's shims from answering for some time, as a busy machine does.
func (d *Daemon) StallShims(duration time.Duration) {
	for pid := range d.findShims() {
		d.check(unix.Kill(pid, unix.SIGSTOP))
		time.AfterFunc(duration, func() { _ = unix.Kill(pid, unix.SIGCONT) }) // it may have been killed
	}
}

func (d *Daemon) listMounts() (list []string) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	d.check(err)
	for line := range strings.Lines(string(mounts)) {
		if point := strings.Fields(line)[1]; strings.HasPrefix(point, d.Dir+"/") {
			list = append(list, point)
		}
	}
	return list
}

func (d *Daemon) cleanUp() {
	defer d.Kill()
	d.RemovePods()
	d.Kill()
	for _, point := range slices.Backward(d.listMounts()) { // such as a node's pinned network
		d.check(unix.Unmount(point, unix.MNT_DETACH))
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	d.check(errors.Join(d.cgroup.Remove(ctx), os.RemoveAll(d.Dir)))
}
