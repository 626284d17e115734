package pod

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// volumeSet holds the volumes that are set up.
type volumeSet struct {
	mu     sync.Mutex // serializes setup and refresh: containers start concurrently
	byName map[string]*volume
	// stale asks for a refresh before the next period.
	stale chan struct{}
	// adopted names the volumes that an earlier agent has set up.
	adopted []string
}

func (s *volumeSet) requestRefresh() {
	select {
	case s.stale <- struct{}{}:
	default:
	}
}

// volume is a directory that containers can mount.
type volume struct {
	dir      string
	readOnly bool
	// projection is set if the agent writes the contents; files is what it wrote.
	projection *corev1.ProjectedVolumeSource
	files      []file
	tokens     map[string]token // by path
}

// prepareMounts sets up the volumes that a container uses.
func (w *Worker) prepareMounts(ctx context.Context, spec *corev1.Container, env *environment) ([]runtime.Mount, error) {
	var list []runtime.Mount
	for _, m := range spec.VolumeMounts {
		if w.isTokenMount(m) {
			continue
		}
		i := slices.IndexFunc(w.pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if i < 0 {
			return nil, fmt.Errorf("volume %q is not defined", m.Name)
		}
		source := &w.pod.Spec.Volumes[i]
		v, err := w.setUpVolume(ctx, source)
		if err != nil {
			reason := reasonConfigError
			if source.PersistentVolumeClaim != nil {
				reason = reasonCreating // it is usually about to be bound
			}
			return nil, waitError{fmt.Errorf("volume %s: %w", m.Name, err), reason, eventFailedMount}
		}
		mount, err := w.mountVolume(v, m, env)
		if err != nil {
			return nil, fmt.Errorf("volume %s: %w", m.Name, err)
		}
		list = append(list, mount)
	}
	list = w.addBindings(list, env)
	return w.addAPIAccess(ctx, list)
}

// mountVolume resolves a mount's subPath, and creates it if it is missing.
func (w *Worker) mountVolume(v *volume, m corev1.VolumeMount, env *environment) (mount runtime.Mount, err error) {
	mount = runtime.Mount{Source: v.dir, SubPath: m.SubPath, Target: m.MountPath, ReadOnly: m.ReadOnly || v.readOnly}
	if m.SubPathExpr != "" {
		if mount.SubPath, err = env.expandStrictly(m.SubPathExpr); err != nil {
			return mount, fmt.Errorf("subPathExpr %q: %w", m.SubPathExpr, err)
		}
	}
	if mount.SubPath == "" {
		return mount, nil
	}
	if err := createSubPath(v.dir, mount.SubPath); err != nil {
		return mount, fmt.Errorf("subPath %q: %w", mount.SubPath, err)
	}
	if w.engine != nil {
		return mount, nil
	}
	// Resolving the path here is safe only where no container can plant a link.
	if v.projection == nil {
		return mount, fmt.Errorf("subPath of a writable volume is %w", runtime.ErrUnsupported)
	}
	mount.Source, err = filepath.EvalSymlinks(filepath.Join(v.dir, mount.SubPath))
	mount.SubPath = ""
	return mount, err
}

// createSubPath creates missing directories with the mode of the volume's root.
func createSubPath(dir, subPath string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	top, err := root.Stat(".")
	if err != nil {
		return err
	}
	return createDirs(root, filepath.Clean(subPath), top.Mode())
}

// createDirs is MkdirAll without the umask. It accepts an existing file.
func createDirs(root *os.Root, path string, mode fs.FileMode) error {
	if _, err := root.Stat(path); path == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := createDirs(root, filepath.Dir(path), mode); err != nil {
		return err
	}
	if err := root.Mkdir(path, mode.Perm()); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return root.Chmod(path, mode)
}

// setUpVolume returns a volume, setting it up on first use.
func (w *Worker) setUpVolume(ctx context.Context, spec *corev1.Volume) (v *volume, err error) {
	w.volumes.mu.Lock()
	defer w.volumes.mu.Unlock()
	if v := w.volumes.byName[spec.Name]; v != nil {
		return v, nil
	}
	v = w.newVolume(spec)
	adopted := slices.Contains(w.volumes.adopted, spec.Name)
	switch {
	case v.projection != nil:
		err = w.writeProjection(ctx, v)
	case spec.EmptyDir != nil && spec.EmptyDir.Medium == corev1.StorageMediumMemory:
		v.dir, err = w.createMemoryVolume(ctx, spec)
	case spec.EmptyDir != nil && adopted && isDir(v.dir):
	case spec.EmptyDir != nil:
		err = createVolumeDir(v.dir, 0o777)
	case spec.PersistentVolumeClaim != nil && w.o.Claim != nil:
		v.readOnly = spec.PersistentVolumeClaim.ReadOnly
		v.dir, err = w.o.Claim(ctx, spec.PersistentVolumeClaim.ClaimName)
	default:
		err = errors.New("this node does not support the volume's type")
	}
	if err == nil && !v.readOnly && !adopted {
		err = applyFSGroup(ctx, v.dir, w.pod.Spec.SecurityContext, 0o660)
	}
	if err != nil {
		return nil, err
	}
	w.volumes.byName[spec.Name] = v
	return v, nil
}

func (w *Worker) newVolume(spec *corev1.Volume) *volume {
	projection := asProjection(spec)
	return &volume{dir: filepath.Join(w.dir(), "volumes", spec.Name), projection: projection, readOnly: projection != nil, tokens: map[string]token{}}
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// createVolumeDir creates dir below parents that other users of the host cannot enter.
func createVolumeDir(dir string, mode fs.FileMode) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.Chmod(dir, mode)
}

func (w *Worker) createMemoryVolume(ctx context.Context, spec *corev1.Volume) (string, error) {
	if w.engine == nil {
		return "", fmt.Errorf("medium Memory is %w", runtime.ErrUnsupported)
	}
	var size int64
	if limit := spec.EmptyDir.SizeLimit; limit != nil {
		size = limit.Value()
	}
	return w.engine.CreateMemoryVolume(ctx, string(w.pod.UID), spec.Name, size)
}
