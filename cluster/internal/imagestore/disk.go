package imagestore

import (
	"math"

	"github.com/writ-dev/writ/internal/diskspace"
)

func readFreeBytes(dir string) int64 {
	space, err := diskspace.Read(dir)
	if err != nil || space.TotalBytes == 0 {
		return math.MaxInt64 // a write still finds a full disk
	}
	return space.FreeBytes
}
