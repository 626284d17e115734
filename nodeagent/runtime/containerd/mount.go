//go:build linux

package containerd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	apitypes "github.com/containerd/containerd/api/types"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// subPathPrefix names the mounts that exist only while a container is created.
const subPathPrefix = "subpath-"

// CreateMemoryVolume mounts a tmpfs that lasts as long as the sandbox.
func (r *Runtime) CreateMemoryVolume(_ context.Context, sandboxID, name string, size int64) (string, error) {
	if !setup.IsValidID(name) || size < 0 {
		return "", fmt.Errorf("create memory volume %q of %d bytes: invalid name or size", name, size)
	}
	p, err := r.lockPod(sandboxID)
	if err != nil {
		return "", err
	}
	defer p.mu.Unlock()
	dir := p.mountPath("memory-" + name)
	if isMountPoint(dir) {
		return dir, nil
	}
	return dir, setup.MountMemory(dir, size, 0o777)
}

func isMountPoint(file string) bool {
	var stat unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, file, 0, 0, &stat) == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

func bindMount(source, target string) error {
	if err := createMountPoint(filepath.Dir(target), filepath.Base(target), source); err != nil {
		return err
	}
	if err := unix.Mount(source, target, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s: %w", target, err)
	}
	return nil
}

// createMountPoint creates name inside dir, as a file or directory like source.
func createMountPoint(dir, name, source string) error {
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(name); err == nil {
		return nil
	}
	if info.IsDir() {
		return root.MkdirAll(name, 0o755)
	}
	return errors.Join(root.MkdirAll(filepath.Dir(name), 0o755), root.WriteFile(name, nil, 0o644))
}

// unmountAll removes the pod's mounts whose names start with prefix.
func (p *pod) unmountAll(prefix string) error {
	entries, err := os.ReadDir(p.mountPath(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			_ = unix.Unmount(p.mountPath(e.Name()), unix.MNT_DETACH) // Remove fails if it is still mounted.
			err = errors.Join(err, os.Remove(p.mountPath(e.Name())))
		}
	}
	return err
}

// prepareMounts converts mounts, which are ordered outermost first.
func (p *pod) prepareMounts(mounts []runtime.Mount) (list []specs.Mount, err error) {
	for i, m := range mounts {
		source := m.Source
		if m.SubPath != "" {
			source = p.mountPath(subPathPrefix + rand.Text())
			if err := setup.BindSubPath(m.Source, m.SubPath, m.Target, func(from, _ string) error { return bindMount(from, source) }); err != nil {
				return nil, err
			}
		}
		_, err := os.Stat(source)
		// runc cannot create a mount point inside a read-only volume.
		for j, outer := range slices.Backward(mounts[:i]) {
			if name, inside := strings.CutPrefix(m.Target, outer.Target+"/"); inside {
				if outer.ReadOnly {
					err = createMountPoint(list[j].Source, name, source)
				}
				break
			}
		}
		if err != nil {
			return nil, fmt.Errorf("mount at %s: %w", m.Target, err)
		}
		options := []string{"rbind", "rprivate"}
		if m.ReadOnly {
			options = append(options, "ro")
		}
		list = append(list, specs.Mount{Type: "bind", Source: source, Destination: m.Target, Options: options})
	}
	return list, nil
}

// createRoot makes an empty writable layer and returns the mount for the shim.
func (c *container) createRoot() ([]*apitypes.Mount, error) {
	upper, work := filepath.Join(c.dir, "upper"), filepath.Join(c.dir, "work")
	err := errors.Join(os.MkdirAll(work, 0o700), os.Mkdir(upper, 0o755), os.Chmod(upper, 0o755))
	// volatile skips syncing files that no one needs after a reboot.
	return []*apitypes.Mount{{Type: "overlay", Source: "overlay", Options: []string{
		"lowerdir=" + setup.EscapeOverlayPath(c.Layer), "upperdir=" + setup.EscapeOverlayPath(upper),
		"workdir=" + setup.EscapeOverlayPath(work), "index=off", "volatile",
	}}}, err
}
