//go:build linux

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	goruntime "runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/hostcheck"
)

// reentered marks the environment of a program that Reenter started.
const reentered = "WRIT_USER_NAMESPACE"

// Privileged tells whether this program has CAP_SYS_ADMIN in its user
// namespace, without which there are no sandboxes.
func Privileged() bool { return hostcheck.HasCapability(unix.CAP_SYS_ADMIN) }

// FindRestriction returns why pods cannot run here, even after Reenter, or nil if they
// can. The program must call Init. Call it before Reenter: it does not check again in
// the second program.
func FindRestriction() *Restriction {
	if os.Getenv(reentered) != "" && Privileged() {
		return nil
	}
	return hostcheck.Probe(!Privileged())
}

// Reenter runs this program again with args (without the program's name) in a
// new user namespace, where the caller is root, and waits for it. Nothing but
// the user namespace changes: files, network and process IDs are the caller's.
// Signals are passed on; code is the exit code to end with, 128+signal if a
// signal ended it. The second program dies with the first. The caller's
// subordinate IDs, if any, become the IDs from 1; the program must call Init.
//
// The error says which setting of the system forbids user namespaces.
func Reenter(args []string) (code int, err error) {
	if os.Getenv(reentered) != "" {
		return 0, fmt.Errorf("enter a user namespace: %w", hostcheck.Explain(errors.New("no capabilities were granted"), true))
	}
	// Pdeathsig is about the thread that forks: it must stay until the end.
	goruntime.LockOSThread()
	defer goruntime.UnlockOSThread()
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the second program must ignore it too
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	cmd, err := startInUserNS(args)
	if err != nil {
		return 0, fmt.Errorf("enter a user namespace: %w: %w", err, hostcheck.Explain(err, true))
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case s := <-signals:
				if !IsFromTerminal(s) {
					// It may have ended meanwhile, which is no error.
					_ = cmd.Process.Signal(s)
				}
			case <-stop:
				return
			}
		}
	}()
	err = cmd.Wait()
	close(stop)
	<-stopped
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return 0, fmt.Errorf("wait for the program in the user namespace: %w", err)
	}
	return exitCode(cmd.ProcessState), nil
}

func exitCode(state *os.ProcessState) int {
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return state.ExitCode()
}
