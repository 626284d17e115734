package localvolume

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/section"
)

// pauseDirName is the directory among the records that has the latest pause of each volume.
const pauseDirName = ".pauses"

// pause is a time during which no pod writes to a group of volumes.
type pause struct {
	manager *Manager
	group   []*corev1.PersistentVolume
	cause   api.PauseCause
	start   time.Time
	// resumers has a function for each paused pod.
	resumers    []func()
	allowMounts func()
}

// pauseState is the current or latest pause of a volume.
type pauseState struct {
	api.BackupPause
	start time.Time
}

// blockMounts keeps further pods from mounting the volumes.
func (m *Manager) blockMounts(group []*corev1.PersistentVolume) (allow func()) {
	for _, v := range group {
		m.paused.Store(v.Name, true)
	}
	return func() {
		for _, v := range group {
			m.paused.Delete(v.Name)
		}
	}
}

// admitMount must succeed before a pod mounts a volume.
func (m *Manager) admitMount(name string) error {
	if _, paused := m.paused.Load(name); paused {
		return fmt.Errorf("PersistentVolume %q is being backed up, copied or restored; the pod starts afterwards", name)
	}

	if notify, ok := m.onMount.Load(name); ok {
		notify.(func())()
	}
	return nil
}

// pauseWriters pauses all pods that can write to the volumes, or none.
func (c *Copier) pauseWriters(ctx context.Context, group []*corev1.PersistentVolume, cause api.PauseCause) (*pause, error) {
	p := &pause{manager: c.Manager, group: group, cause: cause, start: time.Now(), allowMounts: c.blockMounts(group)}
	pods, err := c.host.ListPods(ctx)
	if err != nil {
		p.release()
		return nil, err
	}

	for _, pod := range listWriters(group, pods) {
		resume, err := c.host.Pause(ctx, pod)
		if err != nil {
			p.release()
			return nil, fmt.Errorf("pause pod %s/%s: %w", pod.Namespace, pod.Name, err)
		}

		p.resumers = append(p.resumers, func() {
			if err := resume(); err != nil {
				c.env.WithDefaults().Logger.Error("resume pod", "pod", pod.Namespace+"/"+pod.Name, "error", err.Error())
			}
		})
	}

	if len(p.resumers) > 0 {
		for _, v := range group {
			c.pauses.Store(v.Name, pauseState{Cause: cause, Ongoing: true, start: p.start})
		}
	}
	return p, nil
}

func (p *pause) release() {
	for _, resume := range slices.Backward(p.resumers) {
		resume()
	}
	p.allowMounts()
}

// resume ends the pause, records it and returns its length.
func (p *pause) resume() time.Duration {
	p.release()
	length := time.Since(p.start)

	for _, v := range p.group {
		if len(p.resumers) == 0 {
			p.manager.forgetPause(v.Name)
		} else {
			p.manager.savePause(v.Name, api.BackupPause{Millis: length.Milliseconds(), Cause: p.cause})
		}
	}
	return length
}

// annotate adds the pause to a trailer, unless there was no pod to pause.
func (p *pause) annotate(t section.Trailer, length time.Duration) section.Trailer {
	if len(p.resumers) > 0 {
		t.PausedMillis, t.Pause = max(1, length.Milliseconds()), p.group[0].Name
	}
	return t
}

// ReadPauses returns the current or latest backup pause of each named volume that has one.
func (m *Manager) ReadPauses(names []string) map[string]api.BackupPause {
	pauses := map[string]api.BackupPause{}
	for _, name := range names {
		if pause, ok := m.readPause(name); ok {
			pauses[name] = pause
		}
	}
	return pauses
}

func (m *Manager) readPause(name string) (pause api.BackupPause, ok bool) {
	if value, ok := m.pauses.Load(name); ok {
		state := value.(pauseState)
		if state.Ongoing {
			state.Millis = time.Since(state.start).Milliseconds()
		}
		return state.BackupPause, true
	}

	if m.recordDir == "" {
		return pause, false
	}
	data, err := os.ReadFile(filepath.Join(m.recordDir, pauseDirName, name))
	ok = err == nil && json.Unmarshal(data, &pause) == nil
	return pause, ok
}

// savePause also writes a file, so that a restart of the agent does not hide a long pause.
func (m *Manager) savePause(name string, pause api.BackupPause) {
	m.pauses.Store(name, pauseState{BackupPause: pause})
	if m.recordDir == "" {
		return
	}

	dir := filepath.Join(m.recordDir, pauseDirName)
	data, _ := json.Marshal(pause) // cannot fail for this type
	err := errors.Join(
		atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o700}),
		atomicfile.WriteFile(filepath.Join(dir, name), data, atomicfile.Options{Mode: 0o600}),
	)
	if err != nil {
		m.env.WithDefaults().Logger.Warn("record the pause of a volume", "volume", name, "error", err.Error())
	}
}

// forgetPause is for a volume that is gone, or that was backed up without a pause.
func (m *Manager) forgetPause(name string) {
	m.pauses.Delete(name)
	if m.recordDir != "" {
		_ = os.Remove(filepath.Join(m.recordDir, pauseDirName, name)) // Most volumes have no file.
	}
}
