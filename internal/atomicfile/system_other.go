//go:build !unix

package atomicfile

import (
	"io/fs"
	"os"
)

// syncFlag opens a file for a sync.
const syncFlag = os.O_RDWR

func readOwner(fs.FileInfo) owner { return owner{-1, -1} }

func countLinks(fs.FileInfo) int { return 1 }

// syncFileSystem does nothing: on Windows it needs an administrator.
func syncFileSystem(string) error { return nil }

func tryLock(*os.File) (isLocked, isSupported bool) { return false, false }
