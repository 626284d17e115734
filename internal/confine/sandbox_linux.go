package confine

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

func (s Sandbox) start(cmd *exec.Cmd) (wait func() error, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if s.namespaces {
		// No IDs are mapped, since a confined thread cannot write the maps in /proc. The
		// program keeps its owner's access to files, and has no capabilities.
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID
	}
	started, exited := make(chan error), make(chan error, 1)
	go runOnDisposableThread(func() {
		err := s.startOnThread(cmd)
		started <- err
		if err == nil {
			exited <- cmd.Wait() // Pdeathsig fires when this thread ends
		}
	})
	if err := <-started; err != nil {
		return nil, err
	}
	return func() error { return <-exited }, nil
}

// startOnThread restricts the calling thread for good, and the child inherits that.
func (s Sandbox) startOnThread(cmd *exec.Cmd) error {
	if s.files {
		if err := restrictThread(listRules(cmd.Path, cmd.Dir)); err != nil {
			return fmt.Errorf("confine %s: %w", cmd.Path, err)
		}
	}
	return cmd.Start()
}

// runOnDisposableThread runs f on a thread that ends with the calling goroutine.
func runOnDisposableThread(f func()) {
	runtime.LockOSThread()
	if syscall.Gettid() != os.Getpid() {
		f()
		return
	}
	// The main thread never ends. While it is locked here, f gets another one.
	defer runtime.UnlockOSThread()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runOnDisposableThread(f)
	}()
	<-done
}
