package hostcheck

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// probeName is argument 0 of the process that Probe starts.
const probeName = "writ-host-probe"

// Init must run before anything else in a program that calls Probe. It never returns
// in the process that Probe starts.
func Init() {
	if os.Args[0] != probeName || os.Getpid() != 1 {
		return
	}

	if err := tryPodSetup(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Probe tries what every pod needs in a child process, and returns nil if that works.
// With rootless, the child also has a new user namespace.
func Probe(rootless bool) *Restriction {
	attributes := &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS,
		Setsid:     true, // Ctrl-C must not look like a restriction
	}
	if rootless {
		attributes.Cloneflags |= unix.CLONE_NEWUSER
		attributes.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		attributes.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}

	cmd := exec.Cmd{Path: "/proc/self/exe", Args: []string{probeName}, SysProcAttr: attributes}
	out, err := cmd.Output()
	if err == nil {
		return nil
	}

	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = fmt.Errorf("create namespaces: %w", errno)
	} else if len(out) > 0 {
		err = errors.New(strings.TrimSpace(string(out)))
	}
	return Explain(err, rootless)
}

// tryPodSetup uses the namespaces. AppArmor and container engines may allow creating
// them, and still deny these steps.
func tryPodSetup() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		return fmt.Errorf("configure a network namespace: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}

	// A permitted call gets as far as looking up the empty path.
	if err := unix.PivotRoot("", ""); errors.Is(err, unix.EPERM) {
		return fmt.Errorf("change the root: %w", err)
	}
	return nil
}
