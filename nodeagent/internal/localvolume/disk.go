package localvolume

import "github.com/writ-dev/writ/internal/diskspace"

// minFreeBytes is the free space below which a disk counts as full.
const minFreeBytes = 1 << 20

func isDiskFull(dir string) bool {
	space, err := diskspace.Read(dir)
	if err != nil {
		return false
	}

	lacksBytes := space.TotalBytes > 0 && space.FreeBytes < minFreeBytes
	lacksInodes := space.TotalInodes > 0 && space.FreeInodes == 0
	return lacksBytes || lacksInodes
}
