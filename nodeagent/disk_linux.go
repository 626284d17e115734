package nodeagent

import (
	"context"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/diskspace"
)

// isDiskLow reports whether less than 5% of a file system's space or inodes are
// free. The absolute bounds keep a large disk usable to near its end.
func isDiskLow(dir string) (bool, error) {
	spare, err := readSpareBytes(dir)
	return spare < 0, err
}

// readSpareBytes returns how much can be written before isDiskLow holds.
func readSpareBytes(dir string) (int64, error) {
	disk, err := readDiskSpace(dir)
	if disk.LowOnInodes {
		return -1, nil
	}
	return disk.FreeBytes - disk.MinFreeBytes, err
}

func readDiskSpace(dir string) (api.DiskSpace, error) {
	const enoughBytes, enoughInodes = 2 << 30, 100_000
	space, err := diskspace.Read(dir)
	if err != nil {
		return api.DiskSpace{}, err
	}

	return api.DiskSpace{
		FreeBytes:    space.FreeBytes,
		TotalBytes:   space.TotalBytes,
		MinFreeBytes: min(space.TotalBytes/20, enoughBytes),
		LowOnInodes:  space.FreeInodes < min(space.TotalInodes/20, enoughInodes),
	}, nil
}

// sumDiskUsage returns the bytes allocated below dirs, which may be changing. A
// file counts as at least one block, so that a pod that exhausts inodes ranks high.
func sumDiskUsage(ctx context.Context, dirs ...string) (total int64) {
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, func(file string, _ fs.DirEntry, _ error) error {
			var s unix.Stat_t
			if unix.Lstat(file, &s) == nil {
				total += max(s.Blocks*512, 4096)
			}
			return ctx.Err()
		})
	}
	return total
}
