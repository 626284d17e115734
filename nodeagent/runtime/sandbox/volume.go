//go:build linux

package sandbox

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// mountVolumes mounts in order. A volume becomes read-only last, because later
// ones may need a mount point inside it.
func mountVolumes(old string, mounts []runtime.Mount) error {
	protect := map[int]string{}
	for _, m := range mounts {
		if err := bindVolume(old+m.Source, m.SubPath, m.Target); err != nil {
			return err
		}
		fd, err := unix.Open(m.Target, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("mount at %s: %w", m.Target, err)
		}
		defer unix.Close(fd)
		// No device cgroup guards the host, so nodes made with MKNOD must not open.
		attr := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_NODEV}
		if m.ReadOnly {
			attr.Attr_set |= unix.MOUNT_ATTR_RDONLY
		}
		if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH|unix.AT_RECURSIVE, &attr); err != nil {
			return fmt.Errorf("mount at %s: set options (needs Linux 5.12 or later): %w", m.Target, err)
		}
		// Only the top mount is writable meanwhile, if the kernel permits it.
		if m.ReadOnly && unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_RDONLY}) == nil {
			protect[fd] = m.Target
		}
	}
	for fd, target := range protect {
		if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
			return fmt.Errorf("make %s read-only: %w", target, err)
		}
	}
	return nil
}

// mountImageVolumes mounts each directory on itself, so that it stays writable when the
// root becomes read-only. The overlay provides its content and its lifetime.
func mountImageVolumes(volumes []setup.ImageVolume, isRootReadOnly bool) error {
	for _, v := range volumes {
		if err := makeDir(v.Path, v.Mode()); err != nil {
			return fmt.Errorf("create the image's VOLUME %q: %w", v.Path, err)
		}
		if !isRootReadOnly {
			continue
		}
		if err := bind(v.Path, v.Path); err != nil {
			return err
		}
	}
	return nil
}

func bindVolume(source, subPath, target string) error {
	if subPath == "" {
		return bind(source, target)
	}
	return setup.BindSubPath(source, subPath, target, bind)
}
