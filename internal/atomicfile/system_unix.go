//go:build unix

package atomicfile

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/moby/sys/userns"
)

const (
	// syncFlag opens a file for a sync.
	syncFlag = os.O_RDONLY
	// overflowID stands for every ID that a user namespace does not map.
	overflowID = 65534
)

func readOwner(info fs.FileInfo) owner {
	convert := func(id uint32) int {
		if id == overflowID && userns.RunningInUserNS() {
			return -1
		}
		return int(id)
	}
	stat := info.Sys().(*syscall.Stat_t)
	return owner{convert(stat.Uid), convert(stat.Gid)}
}

func countLinks(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Nlink) }

// tryLock takes an exclusive lock that lasts until f is closed.
func tryLock(f *os.File) (isLocked, isSupported bool) {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	return err == nil, err == nil || err == syscall.EWOULDBLOCK
}
