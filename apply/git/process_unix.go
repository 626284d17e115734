//go:build unix

package git

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/writ-dev/writ/internal/sleep"
)

// ownGroup has the whole family of cmd killed when its time is over: git works
// through children that would go on.
func ownGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}

// lock takes a file for this process; the kernel gives it back when that dies.
func lock(ctx context.Context, name string) (unlock func(), err error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if err != syscall.EWOULDBLOCK && err != syscall.EINTR {
			_ = f.Close()
			return nil, err
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			_ = f.Close()
			return nil, context.Cause(ctx)
		}
	}
}
