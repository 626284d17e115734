//go:build linux

package sandbox

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// mapPending marks the environment of a program that must wait on controlFD
// until its IDs are mapped.
const mapPending = "WRIT_USER_NAMESPACE_PENDING"

// startInUserNS starts this program as root of a new user namespace: with
// subordinate IDs if possible, otherwise with the caller's IDs alone.
func startInUserNS(args []string) (*exec.Cmd, error) {
	single := userNSCommand(args)
	if ids := readSubIDs(os.Geteuid()); ids.usable() {
		cmd := userNSCommand(args)
		err := startWithSubIDs(cmd, ids)
		if err == nil {
			return cmd, nil
		}
		single.Env = append(single.Env, mapFailure+"="+err.Error())
	}
	single.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
	single.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	return single, single.Start()
}

func userNSCommand(args []string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), reentered+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, Pdeathsig: syscall.SIGKILL}
	return cmd
}

func startWithSubIDs(cmd *exec.Cmd, ids subIDs) error {
	wait, proceed, err := os.Pipe()
	if err != nil {
		return err
	}
	defer wait.Close()
	defer proceed.Close()
	cmd.ExtraFiles = []*os.File{wait}
	cmd.Env = append(cmd.Env, mapPending+"=1")
	// The child is not root yet when it calls exec, so only ambient capabilities
	// survive. Regaining them with a second exec would clear its death signal.
	for c := uintptr(0); unix.Prctl(unix.PR_CAPBSET_READ, c, 0, 0, 0) == nil; c++ {
		cmd.SysProcAttr.AmbientCaps = append(cmd.SysProcAttr.AmbientCaps, c)
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = ids.users.writeMap("newuidmap", cmd.Process.Pid, os.Geteuid())
	if err == nil {
		err = ids.groups.writeMap("newgidmap", cmd.Process.Pid, os.Getegid())
	}
	if err == nil {
		_, err = proceed.Write([]byte{1})
	}
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	return err
}

// awaitIDMaps blocks a child of startWithSubIDs until its IDs are mapped. It
// reports false if the parent died first.
func awaitIDMaps() bool {
	if os.Getenv(mapPending) == "" {
		return true
	}
	_ = os.Unsetenv(mapPending)
	pipe := os.NewFile(controlFD, "ID maps")
	defer pipe.Close()
	n, _ := pipe.Read(make([]byte, 1))
	return n == 1
}
