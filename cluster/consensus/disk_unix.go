//go:build unix

package consensus

import (
	"errors"
	"os"
	"syscall"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/diskspace"
)

var errLocked = errors.New("locked")

// lockFile takes the lock for as long as the file is open; it ends with the
// process however that ends.
func lockFile(path string) (*os.File, error) {
	f, err := atomicfile.OpenLockFile(path, atomicfile.Options{Mode: 0o600, InheritOwner: true})
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, errLocked
		}
		return nil, err
	}
	return f, nil
}

// freeSpace returns the bytes that this process may still write to path's disk.
func freeSpace(path string) (uint64, error) {
	space, err := diskspace.Read(path)
	return uint64(space.FreeBytes), err
}
