// Package localvolume manages the directories of a node's persistent volumes.
//
// A directory is created at the first mount, and that is recorded on the
// PersistentVolume before any pod can write to it. From then on a missing
// directory is an error. Data is deleted only for a volume that is Released
// with the policy Delete, or that has moved to another node, never because an
// object is absent.
package localvolume

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

const (
	component         = "local-volume"
	diskCheckInterval = 15 * time.Second
)

// Manager manages the persistent volumes of one node.
type Manager struct {
	env       controller.Env
	node, dir string
	// recordDir has a file for each volume, or is empty if none are kept.
	recordDir string
	// recording serializes the writes of those files.
	recording sync.Mutex
	// receiving serializes the uses of the staging directory.
	receiving sync.Mutex
	// paused has the names of the volumes that no further pod may mount for now.
	paused sync.Map
	// onMount has a func() for each volume that a backup reads while it has no writers.
	onMount sync.Map
	// pauses has a pauseState for each volume that this process has paused.
	pauses sync.Map
}

// New returns a Manager that keeps volumes in dir, which it creates on first
// use. log may be nil.
func New(client api.Client, node, dir string, log *slog.Logger) *Manager {
	return &Manager{env: controller.Env{Client: client, Logger: log}, node: node, dir: dir}
}

// Run reclaims released volumes and reports a full disk until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	m.recoverSwaps()
	m.removeStaging()
	c, err := controller.New(controller.Options{
		Name: component, Env: m.env, Watches: []controller.Watch{{Kind: api.PersistentVolume}}, Reconciler: controller.Func(m.reconcile),
	})
	if err != nil {
		return err
	}
	return c.Run(ctx)
}

// ClaimDir returns the absolute host directory of a claim's volume. Its errors
// are meant for the pod's status, and the call may be retried.
func (m *Manager) ClaimDir(ctx context.Context, namespace, name string) (string, error) {
	for {
		claim, err := controller.Get[corev1.PersistentVolumeClaim](ctx, m.env.Client, api.PersistentVolumeClaim.Key(namespace, name))
		if err != nil {
			return "", err
		}
		v, err := m.findVolume(ctx, claim)
		if err != nil {
			return "", err
		}
		dir, err := filepath.Abs(filepath.Join(m.dir, v.Name))
		if err != nil {
			return "", err
		}
		isNew := v.Annotations[volume.StateAnnotation] == ""
		if err := prepareDir(dir, isNew); err != nil {
			return "", fmt.Errorf("PersistentVolume %q: %w", v.Name, err)
		}
		if isNew {
			err = m.setState(ctx, v, volume.StateCreated)
		}
		if err == nil {
			m.saveRecord(v, claim)
			return dir, nil
		}
		if !apierrors.IsConflict(err) {
			return "", err
		}
	}
}

func (m *Manager) findVolume(ctx context.Context, c *corev1.PersistentVolumeClaim) (v *corev1.PersistentVolume, err error) {
	if err := api.CheckClaimHold(&c.ObjectMeta); err != nil {
		return nil, err
	}

	if c.Spec.VolumeName != "" {
		if v, err = controller.Get[corev1.PersistentVolume](ctx, m.env.Client, api.PersistentVolume.Key("", c.Spec.VolumeName)); err != nil {
			return nil, err
		}
	}
	if !volume.IsBound(v, c) {
		return nil, fmt.Errorf("PersistentVolumeClaim %q is not bound; see its events", c.Name)
	}
	if node := volume.NodeName(v); node != m.node {
		return nil, fmt.Errorf("PersistentVolume %q is on node %q; recreate the pod with that nodeName, or with none", v.Name, node)
	}
	if target := volume.MoveTarget(v); target != "" && target != m.node {
		return nil, fmt.Errorf("PersistentVolume %q is moving to node %q", v.Name, target)
	}
	if err := m.admitMount(v.Name); err != nil {
		return nil, err
	}
	return v, nil
}

func (m *Manager) setState(ctx context.Context, v *corev1.PersistentVolume, state string) error {
	v = v.DeepCopy()
	metav1.SetMetaDataAnnotation(&v.ObjectMeta, volume.StateAnnotation, state)
	o, err := api.Encode(api.PersistentVolume, v)
	if err != nil {
		return err
	}
	if _, err := m.env.Client.Update(ctx, o); err != nil {
		return fmt.Errorf("mark PersistentVolume %q as %s: %w", v.Name, state, err)
	}
	return nil
}

func (m *Manager) reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := m.env.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	v, err := api.Decode[corev1.PersistentVolume](o)
	if err != nil || volume.NodeName(v) != m.node || v.Annotations[volume.StateAnnotation] == volume.StateDeleted {
		return controller.Result{}, err
	}
	dir := filepath.Join(m.dir, v.Name)
	if !volume.ShouldDelete(v) {
		m.saveRecord(v, nil)
		if v.Spec.ClaimRef != nil && isDiskFull(dir) {
			err = m.reportFullDisk(ctx, v.Spec.ClaimRef, dir)
		}
		return controller.Result{RequeueAfter: diskCheckInterval}, err
	}
	if err := m.removeVolume(v); err != nil {
		m.env.Record(ctx, component, o, corev1.EventTypeWarning, "VolumeFailedDelete", err.Error())
		return controller.Result{}, err
	}
	return controller.Result{}, m.setState(ctx, v, volume.StateDeleted)
}

// reportFullDisk records an Event on each pod that uses the claim.
func (m *Manager) reportFullDisk(ctx context.Context, claim *corev1.ObjectReference, dir string) error {
	pods, err := m.env.Client.List(ctx, api.Pod, api.ListOptions{Namespace: claim.Namespace, FieldSelector: "spec.nodeName=" + m.node})
	if err != nil {
		return err
	}
	for _, o := range pods.Items {
		if p, err := api.Decode[corev1.Pod](o); err == nil && slices.Contains(volume.ClaimNames(&p.Spec), claim.Name) {
			m.env.Record(ctx, component, o, corev1.EventTypeWarning, "VolumeDiskFull",
				fmt.Sprintf("the disk of claim %s/%s is full; free space on the file system of %s on node %s", claim.Namespace, claim.Name, dir, m.node))
		}
	}
	return nil
}
