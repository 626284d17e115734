//go:build linux

package containerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// pod is a sandbox. It is complete once its network namespace is pinned.
type pod struct {
	id, dir, hostname string
	cgroup            cgroup.Group
	netNS             *os.File
	// mu serializes changes: the shared shim starts with the first task and ends
	// with the last.
	mu sync.Mutex
	// failed is the container of a failed start, until it has been deleted.
	failed *container
}

func (r *Runtime) newPod(id string) *pod {
	return &pod{id: id, dir: filepath.Join(r.dir, "pods", id), cgroup: r.cgroup.Child("pod-" + id)}
}

func (p *pod) containerDir() string { return filepath.Join(p.dir, "containers") }

// mountPath is in the directory that holds all of the pod's mounts on the host.
func (p *pod) mountPath(name string) string { return filepath.Join(p.dir, "mounts", name) }

func (p *pod) namespacePath(kind string) string { return p.mountPath("ns-" + kind) }

func (r *Runtime) findPod(id string) (*pod, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.pods[id]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("sandbox %s: %w", id, runtime.ErrNotFound)
}

// lockPod returns a pod with its mu held.
func (r *Runtime) lockPod(id string) (*pod, error) {
	for {
		p, err := r.findPod(id)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		if current, _ := r.findPod(id); current == p {
			return p, nil
		}
		p.mu.Unlock()
	}
}

// CreateSandbox makes a pod's cgroup and namespaces.
func (r *Runtime) CreateSandbox(ctx context.Context, c runtime.SandboxConfig) (int, error) {
	if !setup.IsValidID(c.ID) {
		return -1, fmt.Errorf("create sandbox: %q is not a valid ID", c.ID)
	}
	p := r.newPod(c.ID)
	if err := os.Mkdir(p.dir, 0o700); err != nil {
		return -1, fmt.Errorf("create sandbox %s: %w", c.ID, err)
	}
	err := p.create(c, r.o.PodPidsLimit)
	if err == nil {
		err = r.loadPod(p)
	}
	if err != nil {
		return -1, fmt.Errorf("create sandbox %s: %w", c.ID, errors.Join(err, p.remove(ctx)))
	}
	return int(p.netNS.Fd()), nil
}

func (p *pod) create(c runtime.SandboxConfig, pids int64) error {
	options := cmp.Or(c.Options, &runtime.SandboxOptions{})
	limits := convertResources(options.Resources)
	if pids > 0 {
		limits.Pids = &specs.LinuxPids{Limit: &pids}
	}
	err := errors.Join(p.cgroup.Create(limits), setup.WriteEtcFiles(p.dir, c), setup.MountMemory(p.mountPath("shm"), setup.ShmSize, 0o1777))
	if err != nil {
		return err
	}
	return runOnThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("create namespaces: %w", err)
		}
		if err := errors.Join(unix.Sethostname([]byte(c.Hostname)), setup.SetSysctls(options.Sysctls)); err != nil {
			return err
		}
		for _, kind := range []string{"ipc", "uts", "net"} {
			if err := bindMount("/proc/thread-self/ns/"+kind, p.namespacePath(kind)); err != nil {
				return err
			}
		}
		return nil
	})
}

func runOnThread(f func() error) error {
	result := make(chan error)
	setup.OnThread(func() { result <- f() })
	return <-result
}

// loadPod reads a complete sandbox and registers it.
func (r *Runtime) loadPod(p *pod) error {
	err := runOnThread(func() (err error) {
		if err = p.enterNamespace("uts"); err == nil {
			p.hostname, err = os.Hostname()
		}
		return err
	})
	if err := errors.Join(err, p.cgroup.Thaw()); err != nil {
		return err
	}
	if p.netNS, err = os.Open(p.namespacePath("net")); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pods[p.id] = p
	return nil
}

// PauseSandbox freezes the pod's cgroup, which needs no answer from containerd.
func (r *Runtime) PauseSandbox(ctx context.Context, id string) (resume func() error, _ error) {
	p, err := r.findPod(id)
	if err != nil {
		return nil, err
	}
	if err := p.cgroup.Freeze(ctx); err != nil {
		return nil, errors.Join(err, p.cgroup.Thaw())
	}
	return p.cgroup.Thaw, nil
}

// enterNamespace must be called through runOnThread.
func (p *pod) enterNamespace(kind string) error {
	f, err := os.Open(p.namespacePath(kind))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), 0); err != nil {
		return fmt.Errorf("enter namespace %s: %w", f.Name(), err)
	}
	return nil
}

// AdoptSandbox returns the network namespace of an existing sandbox.
func (r *Runtime) AdoptSandbox(_ context.Context, id string) (int, error) {
	p, err := r.findPod(id)
	if err != nil {
		return -1, err
	}
	return int(p.netNS.Fd()), nil
}

// RemoveSandbox kills what runs in a sandbox and frees it. After an error the
// sandbox is still listed, and the call can be repeated.
func (r *Runtime) RemoveSandbox(ctx context.Context, id string) error {
	p, err := r.lockPod(id)
	if err != nil {
		return nil
	}
	defer p.mu.Unlock()
	err = r.deleteFailed(ctx, p)
	for _, c := range r.sortedContainers() {
		if c.pod == p {
			err = errors.Join(err, r.removeContainer(ctx, c))
		}
	}
	if err == nil {
		err = p.remove(ctx)
	}
	if err != nil {
		return fmt.Errorf("remove sandbox %s: %w", id, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pods, id)
	return nil
}

// remove frees a pod without containers. Files are deleted only once nothing is
// mounted among them, because a mount may lead into a persistent volume.
func (p *pod) remove(ctx context.Context) error {
	p.netNS.Close()
	if err := errors.Join(p.unmountAll("ns-net"), p.unmountAll(""), p.cgroup.Remove(ctx)); err != nil {
		return err
	}
	return os.RemoveAll(p.dir)
}

// ListSandboxes returns the sandboxes, ordered by ID.
func (r *Runtime) ListSandboxes(context.Context) (list []runtime.SandboxStatus, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.pods)) {
		p := r.pods[id]
		list = append(list, runtime.SandboxStatus{ID: id, NetNSPath: p.namespacePath("net")})
	}
	return list, nil
}

// Dial connects to a TCP port on the loopback address inside a sandbox.
func (r *Runtime) Dial(ctx context.Context, id string, port uint16) (net.Conn, error) {
	p, err := r.findPod(id)
	if err != nil {
		return nil, err
	}
	var fd int
	err = runOnThread(func() (err error) {
		if err = p.enterNamespace("net"); err == nil {
			fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create socket: %w", err)
	}
	return setup.DialLoopback(ctx, fd, port)
}
