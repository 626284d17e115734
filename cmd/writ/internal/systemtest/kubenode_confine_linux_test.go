package systemtest

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

const cgroupRoot = "/sys/fs/cgroup"

// enterConfinement runs the test again in child cgroups and in new network, mount,
// PID, UTS, IPC and cgroup namespaces. In that second run it returns a scratch
// directory and true. The kernel ends every process, mount and network rule with
// the second run; the first then removes the cgroups and the directory.
func enterConfinement(t testing.TB) (dir string, inside bool) {
	const marker = "WRIT_TEST_CONFINED"
	if dir := os.Getenv(marker); dir != "" {
		if os.Getppid() != 1 {
			t.Fatalf("%s is set outside the test's namespaces", marker)
		}
		isolateFileSystem(t, dir)
		return dir, true
	}

	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir = harness.CreateReadableDir(t)
	cgroups := createCgroups(t, filepath.Base(dir))
	var timeout time.Duration
	test, isTest := t.(*testing.T)
	if isTest {
		if deadline, ok := test.Deadline(); ok {
			timeout = time.Until(deadline) * 9 / 10 // the rest is for cleaning up
		}
	}
	self, err := os.Executable()
	must(t, err)
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	// The shell stays as process 1 to reap orphans. It waits until it has been moved,
	// because a cgroup namespace is rooted at the cgroups of its creator.
	cmd := exec.CommandContext(ctx, "sh", "-c", `read -r moved && unshare --cgroup "$@"; exit $?`, "sh", self,
		"-test.run=^"+t.Name()+"$/"+subtests, "-test.parallel=8", "-test.timeout="+timeout.String(), fmt.Sprint("-test.v=", testing.Verbose()))
	cmd.Env = []string{marker + "=" + dir, "TMPDIR=" + dir}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); name != "TMPDIR" && !strings.HasSuffix(strings.ToLower(name), "_proxy") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
		Unshareflags: syscall.CLONE_NEWNS, // also makes all mounts private
		Pdeathsig:    syscall.SIGKILL,
	}
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if !isTest {
		cmd.Args = append(cmd.Args, "-test.bench=^"+t.Name()+"$", "-test.benchtime=1x")
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		defer t.SkipNow() // the second run prints the results
	}
	moved, err := cmd.StdinPipe()
	must(t, err)
	runtime.LockOSThread() // Pdeathsig is sent when the starting thread ends
	defer runtime.UnlockOSThread()
	must(t, cmd.Start())
	for _, cgroup := range cgroups {
		err = errors.Join(err, os.WriteFile(filepath.Join(cgroup, "cgroup.procs"), []byte(strconv.Itoa(cmd.Process.Pid)), 0))
	}
	if err == nil {
		_, err = fmt.Fprintln(moved)
	}
	must(t, errors.Join(err, moved.Close(), cmd.Wait()))
	return "", false
}

// cgroupMembership is this process's cgroup in one cgroup v1 hierarchy.
type cgroupMembership struct {
	// controllers is the hierarchy's mount option, such as "memory" or "name=systemd".
	controllers string
	mountPoint  string
	path        string
}

func listCgroups(t testing.TB) []cgroupMembership {
	text, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	var all []cgroupMembership
	for line := range strings.Lines(string(text)) {
		if f := strings.SplitN(strings.TrimSpace(line), ":", 3); f[1] != "" {
			all = append(all, cgroupMembership{f[1], filepath.Join(cgroupRoot, strings.TrimPrefix(f[1], "name=")), f[2]})
		}
	}
	if len(all) == 0 {
		t.Fatal("this test needs cgroup v1")
	}
	return all
}

// createCgroups adds a child to each of this process's cgroups until the test ends,
// and returns their directories.
func createCgroups(t testing.TB, name string) []string {
	var dirs []string
	for _, parent := range listCgroups(t) {
		dir := filepath.Join(parent.mountPoint, parent.path, name)
		must(t, os.Mkdir(dir, 0o755))
		t.Cleanup(func() { removeCgroup(t, dir) })
		dirs = append(dirs, dir)
		if parent.controllers != "cpuset" {
			continue
		}
		for _, file := range []string{"cpuset.cpus", "cpuset.mems"} { // an empty set accepts no process
			value, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
			must(t, err)
			must(t, os.WriteFile(filepath.Join(dir, file), value, 0))
		}
	}
	return dirs
}

// removeCgroup removes a cgroup and its descendants, whose processes may still be exiting.
func removeCgroup(t testing.TB, root string) {
	var dirs []string
	must(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	}))
	deadline := time.Now().Add(time.Minute)
	for _, dir := range slices.Backward(dirs) {
		err := os.Remove(dir)
		for ; errors.Is(err, unix.EBUSY) && time.Now().Before(deadline); err = os.Remove(dir) {
			time.Sleep(50 * time.Millisecond)
		}
		must(t, err)
	}
}

// kubeletSysctls are the machine-wide settings that kubelet insists on.
var kubeletSysctls = map[string]string{
	"kernel/keys/root_maxbytes": "25000000",
	"kernel/keys/root_maxkeys":  "1000000",
	"kernel/panic":              "10",
	"kernel/panic_on_oops":      "1",
	"vm/overcommit_memory":      "1",
	"vm/panic_on_oom":           "0",
}

// isolateFileSystem replaces what a node writes to, in the test's mount namespace.
// Of the kernel's settings, only those of the test's network and cgroups stay writable.
func isolateFileSystem(t testing.TB, dir string) {
	mount := func(source, target, kind string, flags uintptr, options string) {
		if err := unix.Mount(source, target, kind, flags, options); err != nil {
			t.Fatalf("mount %s: %v", target, err)
		}
	}
	replaceFile := func(target, text string) {
		file := filepath.Join(dir, filepath.Base(target))
		must(t, os.WriteFile(file, []byte(text+"\n"), 0o644))
		mount(file, target, "", unix.MS_BIND, "")
	}

	mount("proc", "/proc", "proc", 0, "")
	mount("/proc/sys", "/proc/sys", "", unix.MS_BIND, "")
	mount("/proc/sys/net", "/proc/sys/net", "", unix.MS_BIND, "")
	mount("", "/proc/sys", "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
	for name, value := range kubeletSysctls {
		replaceFile("/proc/sys/"+name, value)
	}

	mount("sysfs", "/sys", "sysfs", unix.MS_RDONLY, "")
	mount("tmpfs", cgroupRoot, "tmpfs", 0, "")
	for _, cgroup := range listCgroups(t) {
		options := cgroup.controllers
		if strings.HasPrefix(options, "name=") {
			options = "none," + options
		}
		must(t, os.Mkdir(cgroup.mountPoint, 0o755))
		mount("cgroup", cgroup.mountPoint, "cgroup", 0, options)
	}

	replaceFile("/etc/hosts", "127.0.0.1 localhost")
	replaceFile("/etc/resolv.conf", "nameserver 192.0.2.53") // see startOutside
	mount("tmpfs", "/run", "tmpfs", 0, "")
	for _, target := range []string{"/var/lib", "/var/log"} {
		must(t, os.MkdirAll(filepath.Join(dir, target), 0o755))
		mount(filepath.Join(dir, target), target, "", unix.MS_BIND, "")
	}
	// kubelet needs shared mounts. These have no peers outside the namespace.
	mount("", "/", "", unix.MS_SHARED|unix.MS_REC, "")
}
