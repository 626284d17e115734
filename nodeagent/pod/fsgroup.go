package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	corev1 "k8s.io/api/core/v1"
)

// applyFSGroup gives a volume to the pod's fsGroup and adds the access bits. It
// stays inside dir even while another pod changes the contents.
func applyFSGroup(ctx context.Context, dir string, s *corev1.PodSecurityContext, access fs.FileMode) error {
	if s == nil || s.FSGroup == nil {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	change := groupChange{root, int(*s.FSGroup), access}
	if valueOf(s.FSGroupChangePolicy) == corev1.FSGroupChangeOnRootMismatch {
		if info, err := root.Stat("."); err == nil && change.isDone(info) {
			return nil
		}
	}
	// EINVAL means that the user namespace lacks the group. Then either its only
	// user owns every file, or the runtime rejects the container with the remedy.
	if err := change.apply(ctx, "."); err != nil && !errors.Is(err, syscall.EINVAL) {
		return fmt.Errorf("apply fsGroup %d: %w", change.gid, err)
	}
	return nil
}

type groupChange struct {
	root   *os.Root
	gid    int
	access fs.FileMode
}

func (g groupChange) modeFor(info fs.FileInfo) fs.FileMode {
	if info.IsDir() {
		return info.Mode() | g.access | fs.ModeSetgid | 0o110
	}
	return info.Mode() | g.access
}

func (g groupChange) isDone(info fs.FileInfo) bool {
	return hasGroup(info, g.gid) && info.Mode() == g.modeFor(info)
}

// apply changes a directory after its contents, so that OnRootMismatch resumes
// an interrupted change.
func (g groupChange) apply(ctx context.Context, path string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	info, err := g.root.Lstat(path)
	if err != nil || info.Mode()&fs.ModeSymlink != 0 {
		return err
	}
	if info.IsDir() {
		entries, err := os.ReadDir(filepath.Join(g.root.Name(), path))
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if err := g.apply(ctx, filepath.Join(path, entry.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	if g.isDone(info) {
		return nil
	}
	if err := g.root.Lchown(path, -1, g.gid); err != nil {
		return err
	}
	return g.root.Chmod(path, g.modeFor(info))
}
