package localvolume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// A replacement has these steps. Only the agent's memory keeps pods from starting, so
// they start again however the request ends.
//
//  1. Receive the data into the staging directory, while the pods run.
//  2. Keep further pods from mounting the volume, delete its pods, and wait for their end.
//  3. Rename the staging directory to stagedPrefix+NAME, which marks it as complete.
//  4. Rename the volume's directory to the kept volume's directory.
//  5. Rename the staged directory to the volume's directory.
//
// If the agent dies after step 3, recoverSwaps undoes or finishes the replacement.

const (
	stagedPrefix = ".replacing-"
	// stopTimeout bounds the wait for the pods' grace periods.
	stopTimeout = 10 * time.Minute
	stopPoll    = 50 * time.Millisecond
)

// serveReplace replaces a volume's data by a stream of one section. The present data
// goes to the empty volume that the parameter "keep" names.
func (c *Copier) serveReplace(w http.ResponseWriter, r *http.Request, v *corev1.PersistentVolume) error {
	ctx, kept := r.Context(), r.URL.Query().Get("keep")
	if _, isBusy := c.awaited.LoadOrStore(kept, true); isBusy {
		return fmt.Errorf("another replacement uses volume %s", kept)
	}
	defer c.awaited.Delete(kept)

	c.receiving.Lock()
	defer c.receiving.Unlock()

	if _, err := c.checkSwap(ctx, v.Name, kept); err != nil {
		return err
	}

	staging := filepath.Join(c.dir, stagingName)
	defer os.RemoveAll(staging)

	err := stageVolume(deadlineReader{r.Body, http.NewResponseController(w)}, staging)
	if err == nil {
		err = c.swapVolume(ctx, v.Name, kept)
	}
	return c.explainFullDisk(err)
}

// stageVolume unpacks a stream durably, so that the pods need not wait for the disk.
func stageVolume(stream io.Reader, dir string) error {
	if err := receiveIntoNewDir(stream, dir); err != nil {
		return err
	}

	// net/http notices a closed connection only after the end of the body.
	if _, err := io.Copy(io.Discard, stream); err != nil {
		return fmt.Errorf("the transfer was interrupted: %w", err)
	}
	return atomicfile.SyncTree(dir)
}

// checkSwap returns the volume if it has data here, and the kept volume can take that data.
func (c *Copier) checkSwap(ctx context.Context, name, keptName string) (*corev1.PersistentVolume, error) {
	v, err := c.getVolume(ctx, name)
	if err != nil {
		return nil, err
	}
	kept, err := c.getVolume(ctx, keptName)
	if err != nil {
		return nil, err
	}

	switch {
	case volume.NodeName(v) != c.node || volume.MoveTarget(v) != "":
		return nil, fmt.Errorf("volume %s has moved or is moving to another node; try again afterwards", name)
	case v.Annotations[volume.StateAnnotation] != volume.StateCreated || v.Status.Phase == corev1.VolumeReleased:
		return nil, fmt.Errorf("volume %s is not in use by a claim; try again", name)
	case volume.NodeName(kept) != c.node || kept.Annotations[volume.AwaitsAnnotation] != name:
		return nil, fmt.Errorf("volume %s was not created to keep the data of volume %s", keptName, name)
	case kept.DeletionTimestamp != nil || kept.Status.Phase == corev1.VolumeReleased:
		return nil, errors.New("the claim for the present data was deleted; try again")
	}
	return v, nil
}

// swapVolume puts the staging directory in the place of a volume, while no container uses it.
func (c *Copier) swapVolume(ctx context.Context, name, kept string) error {
	select {
	case c.sending <- struct{}{}: // No backup runs meanwhile.
		defer func() { <-c.sending }()
	case <-ctx.Done():
		return ctx.Err()
	}

	v, err := c.checkSwap(ctx, name, kept)
	if err != nil {
		return err
	}

	defer c.blockMounts([]*corev1.PersistentVolume{v})()

	if err := c.stopUsers(ctx, v); err != nil {
		return err
	}
	if _, err := c.checkSwap(ctx, name, kept); err != nil {
		return err
	}
	return c.renameDirs(name, kept)
}

// stopUsers deletes the pods that may have mounted a paused volume, and waits until they
// have ended. Their successors cannot mount it.
func (c *Copier) stopUsers(ctx context.Context, v *corev1.PersistentVolume) error {
	pods, err := c.host.ListPods(ctx)
	if err != nil {
		return err
	}
	users := slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return !volume.IsUsedBy(v, p) })
	if err := volume.CheckRestartable(users); err != nil {
		return err
	}

	for _, p := range users {
		if p.DeletionTimestamp != nil {
			continue // A second deletion by its node would report that it has stopped.
		}

		err := c.env.Client.Delete(ctx, api.Pod.Key(p.Namespace, p.Name), string(p.UID))
		if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return fmt.Errorf("delete pod %s/%s: %w", p.Namespace, p.Name, err)
		}
	}

	deadline := time.After(stopTimeout)
	for {
		active, err := c.host.ListPods(ctx)
		if err != nil {
			return err
		}
		users = slices.DeleteFunc(users, func(user *corev1.Pod) bool {
			return !slices.ContainsFunc(active, func(p *corev1.Pod) bool { return p.UID == user.UID })
		})
		if len(users) == 0 {
			return nil
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline:
			return fmt.Errorf("pod %s/%s has not stopped after %s; stop its workload first", users[0].Namespace, users[0].Name, stopTimeout)
		case <-time.After(stopPoll):
		}
	}
}

// renameDirs does steps 3 to 5. After a failure, it does what a restarted agent would do.
func (m *Manager) renameDirs(name, kept string) error {
	dir, staged := filepath.Join(m.dir, name), filepath.Join(m.dir, stagedPrefix+name)
	if exists, err := hasEntry(dir); err != nil || !exists {
		return errors.Join(err, fmt.Errorf("%s has disappeared from node %s; try again", dir, m.node))
	}

	err := atomicfile.Rename(filepath.Join(m.dir, stagingName), staged)
	if err == nil {
		err = atomicfile.Rename(dir, filepath.Join(m.dir, kept)) // os.Rename does not replace a directory.
	}
	return errors.Join(err, m.settleStaged(name))
}

// settleStaged makes a complete staged copy the volume's directory if that is gone, and
// otherwise deletes the copy.
func (m *Manager) settleStaged(name string) error {
	dir, staged := filepath.Join(m.dir, name), filepath.Join(m.dir, stagedPrefix+name)
	exists, err := hasEntry(dir)
	if err != nil {
		return err
	}
	if !exists {
		return atomicfile.Rename(staged, dir)
	}

	// The rename keeps a partly deleted copy from counting as complete.
	staging := filepath.Join(m.dir, stagingName)
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	if err := atomicfile.Rename(staged, staging); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(staging)
}

// recoverSwaps ends the replacements during which an earlier agent died.
func (m *Manager) recoverSwaps() {
	m.receiving.Lock()
	defer m.receiving.Unlock()

	entries, _ := os.ReadDir(m.dir) // The health report shows a directory that cannot be listed.
	for _, entry := range entries {
		name, isStaged := strings.CutPrefix(entry.Name(), stagedPrefix)
		if !isStaged {
			continue
		}
		if err := m.settleStaged(name); err != nil {
			m.env.WithDefaults().Logger.Error("finish the replacement of a volume's data", "volume", name, "error", err.Error())
		}
	}
}
