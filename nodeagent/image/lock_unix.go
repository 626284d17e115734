//go:build unix

package image

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// tryLockFile returns errLocked if a conflicting lock is held.
func tryLockFile(file *os.File, mode lockMode) error {
	how := unix.LOCK_SH
	if mode == exclusive {
		how = unix.LOCK_EX
	}
	err := unix.Flock(int(file.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EINTR) {
		return errLocked
	}
	return err
}

// unlockFile unlocks before closing, because a child between fork and exec
// shares the descriptor.
func unlockFile(file *os.File) {
	_ = unix.Flock(int(file.Fd()), unix.LOCK_UN)
	file.Close()
}
