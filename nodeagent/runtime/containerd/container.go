//go:build linux

package containerd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/logger"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// container is a started container. exit is set before done closes.
type container struct {
	record
	// id is the name in containerd, and record.ID the caller's. It is random:
	// containerd limits names, and one stays taken after an interrupted start.
	id, dir string
	pod     *pod
	labels  map[string]string
	process *specs.Process
	output  *logger.Output
	// streams is nil, and connected open, until a recovered container is adopted.
	streams   atomic.Pointer[runtime.Streams]
	connected chan struct{}
	done      chan struct{}
	exit      runtime.Exit
	// stopMonitor and releaseImage may be nil.
	stopMonitor, releaseImage func()
}

func (p *pod) newContainer(id string) *container {
	return &container{id: id, pod: p, dir: filepath.Join(p.containerDir(), id), connected: make(chan struct{}), done: make(chan struct{})}
}

func (c *container) cgroup() cgroup.Group { return c.pod.cgroup.Child("container-" + c.id) }

func (c *container) logJob() logger.Job { return logger.Job{Dir: c.dir, Log: c.Log, Layer: c.Layer} }

func (c *container) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// release frees what this process holds of the container.
func (c *container) release() {
	if c.stopMonitor != nil {
		c.stopMonitor()
	}
	if c.output != nil {
		c.output.Close()
	}
	if c.releaseImage != nil {
		c.releaseImage()
	}
}

func (r *Runtime) findContainer(id string) (*container, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.containers[id]; c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("container %s: %w", id, runtime.ErrNotFound)
}

func (r *Runtime) sortedContainers() []*container {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.containers), func(a, b *container) int { return cmp.Compare(a.ID, b.ID) })
}

// monitor registers a container, copies its streams and records its exit.
func (r *Runtime) monitor(c *container) {
	ctx, cancel := context.WithCancel(context.Background())
	c.stopMonitor = cancel
	drained := make(chan struct{})
	r.monitors.Go(func() {
		defer close(drained)
		c.output.Copy(ctx, outputWriter{c, false}, outputWriter{c, true})
	})
	r.monitors.Go(func() {
		select {
		case <-c.connected:
			r.daemon.forwardInput(ctx, processID{container: c.id}, c.dir, *c.streams.Load())
		case <-ctx.Done():
		}
	})
	r.monitors.Go(func() {
		if exit, err := r.awaitExit(ctx, c); err == nil {
			awaitDrain(drained)
			c.exit = exit
			close(c.done)
		}
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.containers[c.ID] = c
}

// awaitExit fails only if ctx ends: no error of the daemon counts as an exit.
func (r *Runtime) awaitExit(ctx context.Context, c *container) (runtime.Exit, error) {
	const killed = 128 + int(unix.SIGKILL)
	for {
		result, err := r.daemon.waitProcess(ctx, processID{container: c.id})
		switch {
		case err == nil:
			exit := runtime.Exit{Code: int(result.ExitStatus), At: result.ExitedAt.AsTime()}
			if exit.Code == killed {
				exit.Signal = int(unix.SIGKILL)
			}
			// Unlike containerd's OOM event, the counter cannot be missed during a restart.
			stats, _ := c.cgroup().ReadStats()
			exit.OOMKilled = exit.Code != 0 && stats.OOMKills > 0
			exit.PeakMemory = int64(stats.PeakMemory)
			return exit, nil
		case ignoreNotFound(err) == nil:
			return runtime.Exit{Code: killed, At: time.Now(), Message: "containerd lost the container's task; its exit code is unknown"}, nil
		case !pause(ctx):
			return runtime.Exit{}, context.Cause(ctx)
		}
	}
}

// Wait blocks until the container has ended and its log is complete.
func (r *Runtime) Wait(ctx context.Context, id string) (runtime.Exit, error) {
	c, err := r.findContainer(id)
	if err != nil {
		return runtime.Exit{}, err
	}
	select {
	case <-c.done:
		return c.exit, nil
	case <-ctx.Done():
		return runtime.Exit{}, context.Cause(ctx)
	}
}

// Signal sends a signal to the container's first process.
func (r *Runtime) Signal(id string, signal int) error {
	c, err := r.findContainer(id)
	if err != nil || c.hasEnded() {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	return r.daemon.signalProcess(ctx, processID{container: c.id}, unix.Signal(signal))
}

// StopContainer sends the stop signal and kills after the grace period.
func (r *Runtime) StopContainer(ctx context.Context, id string, s runtime.StopConfig) error {
	c, err := r.findContainer(id)
	if err != nil {
		return err
	}
	sig, err := setup.ParseSignal(cmp.Or(s.Signal, c.StopSignal))
	for wait := s.Grace; err == nil && !c.hasEnded(); wait = 0 {
		if wait <= 0 {
			sig, wait = unix.SIGKILL, time.Second
		}
		if err := r.daemon.signalProcess(ctx, processID{container: c.id}, sig); err != nil && ctx.Err() == nil {
			r.o.Logger.Warn("signal container", "container", id, "error", err.Error())
		}
		select {
		case <-c.done:
		case <-time.After(wait):
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("stop container %s: %w", id, err)
	}
	return nil
}

// RemoveContainer kills the container if it runs, and frees it.
func (r *Runtime) RemoveContainer(ctx context.Context, id string) error {
	c, err := r.findContainer(id)
	if err != nil {
		return nil
	}
	c.pod.mu.Lock()
	defer c.pod.mu.Unlock()
	return r.removeContainer(ctx, c)
}

// removeContainer is called with the pod's mu held.
func (r *Runtime) removeContainer(ctx context.Context, c *container) error {
	if current, _ := r.findContainer(c.ID); current != c {
		return nil
	}
	if err := r.StopContainer(ctx, c.ID, runtime.StopConfig{}); err != nil {
		return err
	}
	if err := r.daemon.deleteContainer(ctx, c.id); err != nil {
		return fmt.Errorf("remove container %s: %w", c.ID, err)
	}
	r.mu.Lock()
	delete(r.containers, c.ID)
	r.mu.Unlock()
	c.release()
	return os.RemoveAll(c.dir)
}

// ListContainers returns running and ended containers, ordered by ID.
func (r *Runtime) ListContainers(context.Context) (list []runtime.ContainerStatus, err error) {
	for _, c := range r.sortedContainers() {
		status := runtime.ContainerStatus{ID: c.ID, SandboxID: c.Sandbox, Image: c.Image, Labels: maps.Clone(c.labels), Started: c.Started}
		if c.hasEnded() {
			status.Exit = new(c.exit)
		}
		list = append(list, status)
	}
	return list, nil
}
