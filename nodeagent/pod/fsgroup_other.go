//go:build !linux

package pod

import "io/fs"

// hasGroup is false where the group is unknown, so that it is always set.
func hasGroup(fs.FileInfo, int) bool { return false }
