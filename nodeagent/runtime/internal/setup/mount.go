//go:build linux

package setup

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// ShmSize is the size of a pod's /dev/shm, as in Kubernetes.
const ShmSize = 64 << 20

// MountMemory creates dir and mounts a tmpfs on it; size 0 is the default.
func MountMemory(dir string, size int64, mode uint32) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	options := fmt.Sprintf("mode=%o", mode)
	if size > 0 {
		options += fmt.Sprintf(",size=%d", size)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
		_ = os.Remove(dir)
		return fmt.Errorf("mount tmpfs: %w", err)
	}
	return nil
}

// EscapeOverlayPath protects the separators of overlayfs options.
func EscapeOverlayPath(dir string) string {
	return strings.NewReplacer(`\`, `\\`, `,`, `\,`, `:`, `\:`).Replace(dir)
}

// BindSubPath calls bind with a path that names subPath by descriptor, so that
// a running container cannot swap in a symbolic link between check and mount.
func BindSubPath(source, subPath, target string, bind func(source, target string) error) error {
	volume, err := unix.Open(source, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("mount at %s: %w", target, err)
	}
	defer unix.Close(volume)
	fd, err := unix.Openat2(volume, subPath, &unix.OpenHow{
		Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS,
	})
	if errors.Is(err, unix.EXDEV) {
		return fmt.Errorf("mount at %s: subPath %q escapes the volume", target, subPath)
	}
	if err != nil {
		return fmt.Errorf("mount at %s: open subPath %q: %w", target, subPath, err)
	}
	defer unix.Close(fd)
	return bind(fmt.Sprintf("/proc/self/fd/%d", fd), target)
}
