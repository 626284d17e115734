//go:build !linux

package localvolume

// Nodes run only on Linux.
func isDiskFull(string) bool { return false }
