package localvolume

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// Host is what a Copier needs of the agent. All fields are required.
type Host struct {
	// ListPods returns the pods that may have containers.
	ListPods func(context.Context) ([]*corev1.Pod, error)
	Pause    func(context.Context, *corev1.Pod) (resume func() error, _ error)
	// Exec takes the container ID of a pod's status.
	Exec func(ctx context.Context, containerID string, argv []string, stdout, stderr io.Writer) (int, error)
	// Measure returns the disk space below directories.
	Measure func(ctx context.Context, dirs ...string) int64
	// ReadSpareBytes returns how much fits on a directory's file system without evictions.
	ReadSpareBytes func(dir string) (int64, error)
}

// Copier sends and receives volumes for the API server. It never overwrites data.
type Copier struct {
	*Manager
	host Host
	// sending admits one backup at a time, so that no pod is paused twice.
	sending chan struct{}
	// settleTime is the setting of its spools.
	settleTime time.Duration
	// awaited has the names of the volumes to which a running replacement may still move data.
	awaited sync.Map
}

// NewCopier must be called at most once.
func (m *Manager) NewCopier(h Host) *Copier {
	return &Copier{Manager: m, host: h, sending: make(chan struct{}, 1), settleTime: defaultSettleTime}
}

// Register adds the routes below /volumes. The caller authorizes their requests.
func (c *Copier) Register(mux *http.ServeMux) {
	mux.HandleFunc("GET /volumes", c.serveSend)
	for pattern, serve := range map[string]func(http.ResponseWriter, *http.Request, *corev1.PersistentVolume) error{
		"GET /volumes/{name}":         c.serveState,
		"PUT /volumes/{name}":         c.serveReceive,
		"PUT /volumes/{name}/replace": c.serveReplace,
		"DELETE /volumes/{name}":      c.serveDeleteStale,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			v, err := c.getVolume(r.Context(), r.PathValue("name"))
			if err == nil {
				err = serve(w, r, v)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			}
		})
	}
}

// Wait returns once no pod is paused, and keeps further backups from starting.
func (c *Copier) Wait() { c.sending <- struct{}{} }

func (m *Manager) getVolume(ctx context.Context, name string) (*corev1.PersistentVolume, error) {
	return controller.Get[corev1.PersistentVolume](ctx, m.env.Client, api.PersistentVolume.Key("", name))
}

func (c *Copier) serveState(w http.ResponseWriter, r *http.Request, v *corev1.PersistentVolume) error {
	if err := atomicfile.MkdirAll(c.dir, atomicfile.Options{Mode: 0o700}); err != nil {
		return err
	}
	_, isAwaited := c.awaited.Load(v.Name) // This comes first, so that data cannot arrive unnoticed.
	dir := filepath.Join(c.dir, v.Name)
	exists, err := hasEntry(dir)
	spare, spareErr := c.host.ReadSpareBytes(c.dir)
	if err := errors.Join(err, spareErr); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(api.VolumeState{
		Exists: exists, Bytes: c.host.Measure(r.Context(), dir), FreeBytes: max(0, spare), CanReplace: true, IsAwaited: isAwaited,
	})
}

func hasEntry(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// serveDeleteStale deletes the copy of a volume that is on another node.
func (c *Copier) serveDeleteStale(_ http.ResponseWriter, r *http.Request, v *corev1.PersistentVolume) error {
	c.receiving.Lock() // A transfer that is still ending could leave a copy.
	defer c.receiving.Unlock()
	v, err := c.getVolume(r.Context(), v.Name)
	if err != nil {
		return err
	}
	if volume.NodeName(v) == c.node || !slices.Contains(volume.ListStale(v), c.node) {
		return fmt.Errorf("the copy of volume %s on node %s is not stale", v.Name, c.node)
	}
	return c.removeVolume(v)
}
