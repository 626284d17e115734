package pod

import (
	"io/fs"
	"syscall"
)

func hasGroup(info fs.FileInfo, gid int) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Gid) == gid
}
