//go:build !linux

package confine

import (
	"errors"
	"os/exec"
	"runtime"
)

// CheckSupport returns the reason why this system cannot confine programs, or nil.
func CheckSupport() error { return errors.New("programs cannot be confined on " + runtime.GOOS) }

func (Sandbox) start(cmd *exec.Cmd) (wait func() error, err error) { return cmd.Wait, cmd.Start() }
