package localvolume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/section"
)

var errPodStarted = errors.New("a pod started, which ended a transfer without a pause")

// sendWhileUnused sends volumes without a spool for as long as they have no writers, and
// returns the remaining volumes. A pod that starts does not wait, but voids the current section.
func (c *Copier) sendWhileUnused(ctx context.Context, out response, group []*corev1.PersistentVolume) []*corev1.PersistentVolume {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for _, v := range group {
		c.onMount.Store(v.Name, func() { cancel(errPodStarted) })
		defer c.onMount.Delete(v.Name)
	}

	pods, err := c.host.ListPods(ctx)
	if err != nil || len(listWriters(group, pods)) > 0 {
		return group
	}

	for i, v := range group {
		if c.sendDirectly(ctx, out, v) {
			c.forgetPause(v.Name)
		} else if ctx.Err() != nil {
			return group[i:]
		}
	}
	return nil
}

// sendForMove sends volumes that must have no writers, and keeps pods from mounting them.
func (c *Copier) sendForMove(ctx context.Context, out response, group []*corev1.PersistentVolume) {
	defer c.blockMounts(group)()
	defer out.shortenTimeout()()

	pods, err := c.host.ListPods(ctx)
	if err == nil {
		err = c.checkUnused(group, pods)
	}
	if err != nil {
		sendFailure(out, group, err)
		return
	}

	for _, v := range group {
		c.sendDirectly(ctx, out, v)
	}
}

func (c *Copier) checkUnused(volumes []*corev1.PersistentVolume, pods []*corev1.Pod) error {
	if len(listWriters(volumes, pods)) > 0 {
		return fmt.Errorf("a pod still uses it on node %s", c.node)
	}
	return nil
}

// sendDirectly reports whether it has read the whole volume before ctx ended, and sent it.
func (c *Copier) sendDirectly(ctx context.Context, out response, v *corev1.PersistentVolume) bool {
	return writeSection(out.Writer, section.Header{Name: v.Name}, func(w io.Writer) (section.Trailer, error) {
		summary, err := packTree(ctx, w, filepath.Join(c.dir, v.Name))
		return newTrailer(summary, ""), cmp.Or(context.Cause(ctx), err)
	})
}
