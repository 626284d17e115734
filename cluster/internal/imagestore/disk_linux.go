package imagestore

import (
	"math"
	"syscall"
)

func readFreeBytes(dir string) int64 {
	var stat syscall.Statfs_t
	if syscall.Statfs(dir, &stat) != nil || stat.Blocks == 0 {
		return math.MaxInt64 // a write still finds a full disk
	}
	return int64(stat.Bavail) * int64(stat.Bsize)
}
