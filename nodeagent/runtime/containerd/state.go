//go:build linux

package containerd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	tasktypes "github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	stateDir     = "containerd"
	settingsFile = "settings.json"
	// stateVersion covers the directory's layout, record and the logger's FIFOs.
	stateVersion = 1
	// recordLabel holds a container's record in containerd.
	recordLabel = "writ.dev/record"
)

// settings are the options that cannot change while there are pods.
type settings struct {
	Version              int
	Socket, CgroupParent string
}

// record is what a later runtime must know of a container.
type record struct {
	ID, Sandbox       string
	Image             runtime.ImageInfo
	Layer, StopSignal string
	Started           time.Time
	Log               *runtime.LogConfig
}

// readState leaves v unchanged if the file does not exist.
func readState[T any](file string, v *T) error {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("state file %s is corrupt: %w; delete it and start again with the same flags, which keeps running pods", file, err)
	}
	return nil
}

func writeState[T any](file string, v T) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if old, _ := os.ReadFile(file); bytes.Equal(old, data) {
		return nil // A restart must succeed on a full disk.
	}
	return atomicfile.WriteFile(file, data, atomicfile.Options{Mode: 0o666})
}

func (r *Runtime) lockDir() error {
	dir, err := filepath.Abs(r.o.Dir)
	if err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(filepath.Join(dir, stateDir, "pods"), atomicfile.Options{Mode: 0o700}); err != nil {
		return err
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return err
	}
	r.dir = filepath.Join(dir, stateDir)
	if r.lock, err = os.Open(r.dir); err != nil {
		return err
	}
	// A child that is being forked briefly holds the lock of a closed runtime.
	for range 10 {
		if err = unix.Flock(int(r.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return nil
		}
		time.Sleep(retryPause)
	}
	return fmt.Errorf("lock %s: %w; stop the other agent that uses it, or choose another --dir", r.dir, err)
}

func (r *Runtime) currentSettings() settings {
	return settings{stateVersion, r.o.Socket, r.o.CgroupParent}
}

func (r *Runtime) saveSettings() error {
	return writeState(filepath.Join(r.dir, settingsFile), r.currentSettings())
}

func (r *Runtime) checkSettings() error {
	saved := r.currentSettings()
	err := readState(filepath.Join(r.dir, settingsFile), &saved)
	switch {
	case err != nil || saved == r.currentSettings() || !HasPods(r.o.Dir):
		return err
	case saved.Version != stateVersion:
		return fmt.Errorf("%s has format %d, and this version of writ reads %d; use the version that wrote it", r.dir, saved.Version, stateVersion)
	}
	return fmt.Errorf("the pods in %s were started with --containerd-socket %s --cgroup-parent %s; keep these values until the node is drained",
		r.o.Dir, saved.Socket, saved.CgroupParent)
}

// recoverPods loads sandboxes and containers. It removes only what does not run:
// the remains of a reboot, or of an interrupted start or removal.
func (r *Runtime) recoverPods(ctx context.Context) error {
	entries, err := os.ReadDir(filepath.Join(r.dir, "pods"))
	if err != nil {
		return err
	}
	var stale []*pod
	for _, e := range entries {
		p := r.newPod(e.Name())
		if !isMountPoint(p.namespacePath("net")) {
			stale = append(stale, p)
		} else if err := r.loadPod(p); err != nil {
			return err
		}
	}
	list, err := r.daemon.ContainerService().List(ctx)
	if err != nil {
		return err
	}
	for _, stored := range list {
		if err := r.recoverContainer(ctx, stored); err != nil {
			return fmt.Errorf("container %s: %w", stored.ID, err)
		}
	}
	for _, p := range stale {
		err = errors.Join(err, p.remove(ctx))
	}
	return err
}

func (r *Runtime) recoverContainer(ctx context.Context, stored containers.Container) error {
	status, err := r.daemon.readStatus(ctx, stored.ID)
	if err != nil {
		return err
	}
	var saved record
	var spec specs.Spec
	err = errors.Join(json.Unmarshal([]byte(stored.Labels[recordLabel]), &saved), json.Unmarshal(stored.Spec.GetValue(), &spec))
	p := r.pods[saved.Sandbox]
	remove := fmt.Sprintf("`ctr -a %s -n %s task rm -f %s`", shellword.Quote(r.o.Socket), r.daemon.DefaultNamespace(), stored.ID)
	switch {
	case status == tasktypes.Status_UNKNOWN, status == tasktypes.Status_CREATED, status == tasktypes.Status_STOPPED && p == nil:
		return r.daemon.deleteContainer(ctx, stored.ID)
	case err != nil:
		return fmt.Errorf("its record in containerd is corrupt: %w; stop it with %s", err, remove)
	case p == nil:
		return fmt.Errorf("it runs, but its namespaces are not mounted in %s; run writ in containerd's mount namespace, or stop it with %s", r.dir, remove)
	}
	c := p.newContainer(stored.ID)
	c.record, c.process, c.labels = saved, spec.Process, stored.Labels
	delete(c.labels, recordLabel)
	if c.output, err = r.logger.Open(c.logJob()); err != nil {
		return err
	}
	if c.releaseImage, err = image.HoldLayer(ctx, saved.Layer); err != nil {
		r.o.Logger.Warn("protect image from removal", "container", c.id, "error", err.Error())
	}
	r.monitor(c)
	if status == tasktypes.Status_STOPPED {
		_, err := r.Wait(ctx, c.ID) // so that it is listed as ended
		return err
	}
	return nil
}
