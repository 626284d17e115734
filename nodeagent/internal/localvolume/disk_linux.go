package localvolume

import "syscall"

// minFreeBytes is the free space below which a disk counts as full.
const minFreeBytes = 1 << 20

func isDiskFull(dir string) bool {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return false
	}
	return s.Blocks > 0 && s.Bavail*uint64(s.Bsize) < minFreeBytes || s.Files > 0 && s.Ffree == 0
}
