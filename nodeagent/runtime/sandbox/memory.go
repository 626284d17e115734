//go:build linux

package sandbox

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// CreateMemoryVolume mounts a tmpfs in the pod's mount namespace, from which
// containers inherit it. The returned path enters that namespace through /proc.
func (r *Runtime) CreateMemoryVolume(ctx context.Context, sandboxID, name string, size int64) (string, error) {
	if !setup.IsValidID(name) || size < 0 {
		return "", fmt.Errorf("create memory volume %q of %d bytes: invalid name or size", name, size)
	}
	if err := ctx.Err(); err != nil {
		return "", err
	}
	r.mu.Lock()
	p := r.pods[sandboxID]
	r.mu.Unlock()
	var dir string
	var err error
	if p == nil || !isClosed(p.ready) || p.netNS < 0 || !p.do(func() { dir, err = p.mountMemory("memory-"+name, size, 0o777) }) {
		err = fmt.Errorf("sandbox %s: %w", sandboxID, runtime.ErrNotFound)
	}
	if err != nil {
		return "", fmt.Errorf("create memory volume %s: %w", name, err)
	}
	p.standby.discard() // Its copy of the mount namespace lacks the volume.
	return p.procDir + "/root" + dir, nil
}

// mountMemory mounts a tmpfs below the pod's directory, once. It runs on the
// pod's thread.
func (p *pod) mountMemory(name string, size int64, mode uint32) (string, error) {
	dir := filepath.Join(p.dir, name)
	if err := os.Mkdir(dir, 0o700); os.IsExist(err) {
		return dir, nil
	} else if err != nil {
		return "", err
	}
	return dir, setup.MountMemory(dir, size, mode)
}

// localPath translates a path from CreateMemoryVolume for use inside the pod's
// mount namespace. Other paths are the same there.
func (p *pod) localPath(path string) string {
	return strings.TrimPrefix(path, p.procDir+"/root")
}
