//go:build unix && !linux

package atomicfile

import "syscall"

func syncFileSystem(string) error { return syscall.Sync() }
