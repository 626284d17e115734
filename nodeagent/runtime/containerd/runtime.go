//go:build linux

package containerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/cgroup"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/logger"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

var _ runtime.Durable = (*Runtime)(nil)

const (
	// operationTimeout bounds work that must not be cancelled halfway.
	operationTimeout = 2 * time.Minute
	// drainTimeout bounds the wait for the last output of an ended process.
	drainTimeout = 10 * time.Second
)

// Init must be the first call in main: the program also serves as the log writer.
func Init() { logger.Init() }

type images = setup.Images

// Runtime runs pods on containerd. Make one with New.
type Runtime struct {
	images
	o        Options
	dir      string
	lock     *os.File
	daemon   *daemon
	cgroup   cgroup.Group
	logger   *logger.Client
	defaults hostDefaults
	// monitors are the goroutines that wait for containers.
	monitors sync.WaitGroup

	mu         sync.Mutex // guards the maps
	pods       map[string]*pod
	containers map[string]*container
}

// New connects to the daemon and recovers the pods of Options.Dir. An error
// leaves running pods untouched.
func New(ctx context.Context, o Options) (*Runtime, error) {
	if o.Dir == "" || o.Images == nil {
		return nil, errors.New("create containerd runtime: Dir and Images must be set")
	}
	return open(ctx, o)
}

func open(ctx context.Context, o Options) (_ *Runtime, err error) {
	o.CgroupParent, o.PodPidsLimit = cmp.Or(o.CgroupParent, DefaultCgroupParent), cmp.Or(o.PodPidsLimit, DefaultPodPidsLimit)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Socket, err = filepath.Abs(strings.TrimPrefix(cmp.Or(o.Socket, DefaultSocket), "unix://")); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	pid, err := findDaemon(o.Socket)
	if err != nil {
		return nil, err
	}
	parent, err := cgroup.Resolve(o.CgroupParent, pid)
	if err != nil {
		return nil, err
	}
	r := &Runtime{Store: o.Images, o: o, logger: &logger.Client{Log: o.Logger}, pods: map[string]*pod{}, containers: map[string]*container{}}
	defer func() {
		if err != nil {
			r.Close()
		}
	}()
	if r.defaults, err = readHostDefaults(pid); err != nil {
		return nil, err
	}
	if err := r.lockDir(); err != nil {
		return nil, err
	}
	if err := r.checkSettings(); err != nil {
		return nil, err
	}
	if r.daemon, err = connect(ctx, o.Socket, filepath.Dir(r.dir)); err != nil {
		return nil, err
	}
	r.cgroup = parent.Child(r.daemon.DefaultNamespace())
	r.logger.Cgroup = r.cgroup.Child("logger")
	if err := r.saveSettings(); err != nil {
		return nil, err
	}
	if err := r.recoverPods(ctx); err != nil {
		return nil, fmt.Errorf("recover pods: %w", err)
	}
	return r, nil
}

// Version returns the daemon's version when the runtime connected.
func (r *Runtime) Version() string { return "containerd://" + r.daemon.version }

// Ping returns an error if the daemon does not answer.
func (r *Runtime) Ping(ctx context.Context) error {
	_, err := r.daemon.Version(ctx)
	return err
}

// UserRemedy is empty: containers can run as any user.
func (r *Runtime) UserRemedy() string { return "" }

// Close disconnects and releases Options.Dir. Pods keep running.
func (r *Runtime) Close() error {
	r.mu.Lock()
	pods, all := r.pods, r.containers
	r.pods, r.containers = map[string]*pod{}, map[string]*container{}
	r.mu.Unlock()
	for _, c := range all {
		c.release()
	}
	r.monitors.Wait()
	for _, p := range pods {
		p.netNS.Close()
	}
	r.logger.Close()
	// These fail only if they are closed already.
	if r.daemon != nil {
		_ = r.daemon.Close()
	}
	_ = r.lock.Close()
	return nil
}

// Purge kills and removes everything that a closed or killed runtime left in dir,
// in containerd and in the cgroup tree. It does nothing if there was none.
func Purge(ctx context.Context, dir string) error {
	var saved settings
	if err := readState(filepath.Join(dir, stateDir, settingsFile), &saved); err != nil || saved.Socket == "" {
		return err
	}
	r, err := open(ctx, Options{Dir: dir, Socket: saved.Socket, CgroupParent: saved.CgroupParent})
	if err != nil {
		return err
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	for _, id := range slices.Collect(maps.Keys(r.pods)) {
		err = errors.Join(err, r.RemoveSandbox(ctx, id))
	}
	if err != nil {
		return err
	}
	r.logger.Close()
	r.cgroup.Child(detachedGroup).Kill()
	if err := errors.Join(r.cgroup.Remove(ctx), r.daemon.removeNamespace(ctx)); err != nil {
		return err
	}
	return os.RemoveAll(r.dir)
}

// HasPods reports whether a runtime has left pods in dir.
func HasPods(dir string) bool {
	entries, _ := os.ReadDir(filepath.Join(dir, stateDir, "pods"))
	return len(entries) > 0
}
