//go:build linux

package containerd

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	continuity "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// createImageVolumes returns a mount for each volume. Their directories are removed with the container's.
func (c *container) createImageVolumes(volumes []setup.ImageVolume) ([]runtime.Mount, error) {
	var mounts []runtime.Mount
	for i, v := range volumes {
		dir := filepath.Join(c.dir, "volumes", strconv.Itoa(i))
		if err := c.fillImageVolume(dir, v); err != nil {
			return nil, fmt.Errorf("create the image's VOLUME %q: %w", v.Path, err)
		}
		mounts = append(mounts, runtime.Mount{Source: dir, Target: v.Path})
	}
	return mounts, nil
}

func (c *container) fillImageVolume(dir string, v setup.ImageVolume) error {
	// The parents are private, because the container may create set-user-ID files.
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if v.IsAbsent {
		return unix.Chmod(dir, v.Mode())
	}
	return continuity.CopyDir(dir, filepath.Join(c.Layer, v.Path))
}
