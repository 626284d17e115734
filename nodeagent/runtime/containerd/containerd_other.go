//go:build !linux

package containerd

// Init does nothing on this system.
func Init() {}
