//go:build unix

package diskspace

import (
	"fmt"
	"syscall"
)

// Read returns the space of the file system that has path.
func Read(path string) (Space, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(path, &s); err != nil {
		return Space{}, fmt.Errorf("read free space of %s: %w", path, err)
	}

	return Space{
		FreeBytes:   int64(s.Bavail) * int64(s.Bsize),
		TotalBytes:  int64(s.Blocks) * int64(s.Bsize),
		FreeInodes:  uint64(s.Ffree),
		TotalInodes: uint64(s.Files),
	}, nil
}
